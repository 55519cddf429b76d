//! Typed times: what is accepted lies in the past and can be typed as it is shown, and no name of a snapshot ever becomes a time.

use gossamer_client::history::time::{TimeError, TimeZone, looks_like_time, read, shown};

const NOW_MS: u64 = 1_798_556_400_000;

/// The input is what follows `--at`.
pub fn run(bytes: &[u8]) {
    let (text, zone) =
        (String::from_utf8_lossy(bytes), TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap());
    let time = read(&text, NOW_MS, &zone);
    assert_eq!(looks_like_time(&text), time != Err(TimeError::NoTime));
    if let Ok(unix_ms) = time {
        assert!(unix_ms <= NOW_MS);
        assert_eq!(read(&shown(unix_ms, &zone), NOW_MS, &TimeZone::UTC), Ok(unix_ms - unix_ms % 1000));
    }
}
