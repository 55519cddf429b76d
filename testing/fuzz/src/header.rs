//! Texts in the heads of HTTP requests: hosts, paths, queries, dates and ranges.

use gossamer_client::get::answer::wanted;
use gossamer_client::json::{YEAR_10000, read_time, time};
use gossamer_s3::fuzz::{bucket_in_host, is_operation_safe, is_text_kept};

/// The input is the text. Its first bytes also choose a time and a time zone.
pub fn run(bytes: &[u8]) {
    if let Ok(text) = std::str::from_utf8(bytes) {
        assert!(is_text_kept(text) && is_operation_safe(text));
        if let Some(bucket) = bucket_in_host(text, "s3.test") {
            assert!(text.to_ascii_lowercase().starts_with(&format!("{bucket}.s3.test")));
            assert!(
                !bucket.is_empty() && !bucket.contains(|letter: char| letter == '/' || letter.is_control())
            );
        }
        if let Some(unix_ms) = read_time(text) {
            assert_eq!(read_time(&time(unix_ms)), Some(unix_ms.min(YEAR_10000 * 1000 - 1)));
        }
        [0, 1, 1000, u64::MAX].into_iter().for_each(|size| range(text, size));
    }
    if let Some(first) = bytes.first_chunk::<8>() {
        zone(first[0] % 24, first[1] % 60, u64::from_be_bytes(*first) % (YEAR_10000 * 1000));
    }
}

/// Asserts that an accepted range lies within the file, and is the same after it is written and parsed again.
fn range(text: &str, size: u64) {
    let Ok(Some(range)) = wanted(text, size) else { return };
    assert!(range.start < range.end && range.end <= size, "{text:?}");
    assert!(text["bytes=".len()..].bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'), "{text:?}");
    assert_eq!(wanted(&format!("bytes={}-{}", range.start, range.end - 1), size), Ok(Some(range)));
}

/// Asserts that a time with a zone offset is converted to UTC correctly.
fn zone(hours: u8, minutes: u8, unix_ms: u64) {
    let (there, ahead_ms) = (time(unix_ms), (60 * u64::from(hours) + u64::from(minutes)) * 60_000);
    let there = there.trim_end_matches('Z');
    assert_eq!(read_time(&format!("{there}+{hours:02}:{minutes:02}")), unix_ms.checked_sub(ahead_ms));
    assert_eq!(read_time(&format!("{there}-{hours:02}:{minutes:02}")), Some(unix_ms + ahead_ms));
}
