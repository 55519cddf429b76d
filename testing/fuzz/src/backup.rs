//! The files of a backup, and what users give to reach one: whatever is accepted is written back with the same meaning.

use bytes::Bytes;
use gossamer_backup::Key;
use gossamer_backup::format::pack::{Index, PackId};
use gossamer_backup::format::{BackupId, Manifest, Owner, page};
use gossamer_backup::target::{Credentials, S3Address};

/// The input is read as each of them, after decryption.
pub fn run(bytes: &[u8]) {
    assert!(Index::decode(bytes).is_none_or(|index| index.encode() == bytes));
    let mut scanned = Index::default();
    let _ = scanned.scan(bytes);
    assert_eq!(Index::decode(&scanned.encode()), Some(scanned));
    if let Some(rows) = page::rows(Bytes::copy_from_slice(bytes)) {
        let mut written = Vec::new();
        for row in &rows {
            page::append(&mut written, row);
        }
        assert_eq!(written, bytes);
    }
    assert!(Owner::decode(bytes).is_none_or(|owner| Owner::decode(&owner.encode()) == Some(owner)));
    if let Ok(manifest) = Manifest::decode("", bytes) {
        assert!(
            Manifest::decode("", &manifest.encode()).is_ok_and(|again| again.encode() == manifest.encode())
        );
    }

    let text = String::from_utf8_lossy(bytes);
    assert!(BackupId::parse(&text).is_none_or(|id| id.to_string() == text));
    assert!(PackId::parse(&text).is_none_or(|id| id.to_string() == text));
    assert!(
        S3Address::parse(&text)
            .ok()
            .is_none_or(|address| S3Address::parse(&address.to_string()) == Ok(address))
    );
    assert!(Key::find(&text).ok().is_none_or(|key| Key::find(&String::from(key)).is_ok()));
    assert_eq!(Credentials::parse(&text).err(), Credentials::parse(&text.replace('\n', "\r\n")).err());
}
