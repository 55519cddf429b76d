//! Records of clusters, as they are stored in a registry that anybody may write to.

use bytes::Bytes;
use gossamer_registry::{Record, RegistryKey, fuzz};

/// The input is a record. It is tried as it is, and with a valid seal.
pub fn run(bytes: &[u8]) {
    let key = RegistryKey::of_secret("a secret that clusters share").unwrap();
    assert!(Record::open(&Bytes::copy_from_slice(bytes), &key).is_err(), "nobody can guess the seal");
    let Ok(record) = Record::open(&fuzz::sealed(bytes, &key), &key) else { return };
    assert!(record.queues.iter().all(|queue| queue.chars().all(|letter| letter.is_ascii_graphic())));
    let again = record.seal(&key);
    assert_eq!((&again.name, again.epoch), (&record.name, record.epoch));
    assert_eq!(Record::open(&again.bytes, &key), Ok(record));
}
