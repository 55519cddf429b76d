//! A download over an older copy fetches only the chunks that differ.

use std::fs;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::path::Path;

use bytes::Bytes;
use gossamer_client::{FileSink, Progress, PutOptions, Silent};
use gossamer_proto::hash::Hash;
use gossamer_proto::patch::{self, SizedChunk};
use gossamer_world::World;

use crate::fake::Fake;
use crate::writes::content;

const MIB: usize = 1 << 20;

/// Returns the bytes that the nodes have sent.
async fn get(fake: &Fake, target: &Path, expected: &[u8], progress: &dyn Progress) -> usize {
    fake.state().sent_bytes = 0;
    let client = fake.client();
    // With a limit, no second node is asked for a chunk that is late.
    client.limit_rate(u64::MAX.try_into().ok());
    let mut sink = FileSink::new(&World::real(), target).unwrap();
    client.get("a", &mut sink, progress).await.unwrap();
    assert!(fs::read(target).unwrap() == expected);
    fake.state().sent_bytes
}

async fn put(fake: &Fake, content: &[u8]) {
    fake.client().put_bytes("a", Bytes::copy_from_slice(content), PutOptions::default()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_appends_and_cuts_cost_their_chunks() {
    let (fake, folder) = (Fake::start().await, tempfile::tempdir().unwrap());
    let target = folder.path().join("a");
    let mut file = content(12 * MIB + 100).to_vec();
    file[4 * MIB..10 * MIB].fill(0);
    fs::write(&target, &file).unwrap();
    fs::set_permissions(&target, fs::Permissions::from_mode(0o600)).unwrap();

    file[MIB] ^= 1;
    file.extend(b"one more line");
    put(&fake, &file).await;
    assert_eq!(get(&fake, &target, &file, &Silent).await, MIB + 113);
    let there = fs::metadata(&target).unwrap();
    assert!(there.blocks() * 512 < 7 * MIB as u64, "reused zeros become holes");
    assert_eq!(there.mode() & 0o777, 0o600);

    file.truncate(2 * MIB + 5);
    put(&fake, &file).await;
    assert_eq!(get(&fake, &target, &file, &Silent).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn patches_are_laid_over_reused_chunks() {
    let (fake, folder) = (Fake::start().await, tempfile::tempdir().unwrap());
    let target = folder.path().join("a");
    let mut file = content(3 * MIB + 100).to_vec();
    put(&fake, &file).await;
    fs::write(&target, &file).unwrap();
    let mut add_patch = |offset: usize| {
        file.resize(file.len().max(offset + 4), 0);
        file[offset..offset + 4].copy_from_slice(b"edit");
        let encoded = patch::encode([(&(offset as u64), &Bytes::from("edit"))]);
        let mut state = fake.state();
        let record = state.files.values_mut().next().unwrap();
        record.add_patch(SizedChunk::of(&encoded), file.len() as u64, Hash::join(&[Hash::of(&file)]));
        state.chunks.insert(Hash::of(&encoded), encoded);
        file.clone()
    };
    assert_eq!(get(&fake, &target, &add_patch(3 * MIB + 100), &Silent).await, 16);
    assert_eq!(get(&fake, &target, &add_patch(MIB), &Silent).await, 32);
    // The local chunk has the former patch, so it no longer matches its hash.
    assert_eq!(get(&fake, &target, &add_patch(0), &Silent).await, 48 + MIB);
}

/// Damages every chunk of a file as soon as a download makes progress.
struct Meddler(fs::File);

impl Progress for Meddler {
    fn total(&self, _bytes: Option<u64>) {}
    fn moved(&self, _bytes: u64) {
        (0..24).for_each(|chunk| self.0.write_all_at(b"damage", chunk * MIB as u64).unwrap());
    }
    fn waiting(&self, _for_what: &str) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_changes_meanwhile_gives_no_wrong_byte() {
    let (fake, folder) = (Fake::start().await, tempfile::tempdir().unwrap());
    let (target, file) = (folder.path().join("a"), content(24 * MIB));
    put(&fake, &file).await;
    fs::write(&target, &file).unwrap();
    let meddler = Meddler(fs::OpenOptions::new().write(true).open(&target).unwrap());
    let fetched = get(&fake, &target, &file, &meddler).await;
    assert!((MIB..24 * MIB).contains(&fetched), "{fetched}");
}
