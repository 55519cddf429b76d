//! XML documents of S3 requests: a parsed document is unchanged after it is written and parsed again, and no key is read as a different
//! key.

use gossamer_s3::fuzz::{is_document_kept, key_in_document};

/// The input is a document, the answer of another store, and also a key.
pub fn run(bytes: &[u8]) {
    assert!(is_document_kept(bytes));
    gossamer_s3_client::fuzz(bytes);
    let key = String::from_utf8_lossy(bytes);
    assert!(key_in_document(&key).is_none_or(|read| read == key));
}
