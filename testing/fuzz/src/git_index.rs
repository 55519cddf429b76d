//! The index of a git repository in a paired folder: what git only caches does not change its digest.

use gossamer_pair::digest_index;

/// The times, device and inode of the first entry.
const CACHED: std::ops::Range<usize> = 12..36;

/// The input is the file. From a second signature on, it is the shared index.
pub fn run(input: &[u8]) {
    let second = input.windows(4).rposition(|word| word == b"DIRC").filter(|at| *at > 0);
    let bytes = &input[..second.unwrap_or(input.len())];
    let shared = second.map(|at| &input[at..]);
    let digest = digest_index(bytes, shared);
    let has_entries = bytes.get(8..12).is_some_and(|count| count != [0; 4]);
    let mut refreshed = bytes.to_vec();
    if let Some(cached) = refreshed.get_mut(CACHED).filter(|_| has_entries) {
        cached.iter_mut().for_each(|byte| *byte = !*byte);
    }
    assert_eq!(digest_index(&refreshed, shared), digest);
}
