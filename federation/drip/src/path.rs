//! Keys in paths and queries: percent-encoded, as in RFC 3986.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'/');

/// Percent-encodes a text for use in a path. Slashes are kept.
pub fn encoded(text: &str) -> String {
    utf8_percent_encode(text, ENCODED).to_string()
}

/// Decodes a percent-encoded part of a path or query.
pub fn decoded(part: &str) -> Result<String, String> {
    // The library would keep such a % as it is.
    if part.split('%').skip(1).any(|after| after.bytes().take_while(u8::is_ascii_hexdigit).count() < 2) {
        return Err(format!("{part:?}: after a % come two hexadecimal digits"));
    }
    percent_decode_str(part).decode_utf8().map(String::from).map_err(|_| format!("{part:?} is not UTF-8"))
}

/// The value of a parameter in a query; empty if it is missing.
pub fn parameter(query: &str, name: &str) -> Result<String, String> {
    let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    pairs.find(|(key, _)| *key == name).map_or_else(|| Ok(String::new()), |(_, value)| decoded(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every text survives a round trip, and invalid encodings are refused.
    #[test]
    fn there_and_back() {
        for text in ["", "cluster/beta", "a b?c#d%e&f=g+h", "é\n\u{1F600}"] {
            assert_eq!(decoded(&encoded(text)).as_deref(), Ok(text));
            let query = format!("x=1&after={}&prefix=2", encoded(text));
            assert_eq!(parameter(&query, "after").as_deref(), Ok(text));
        }
        assert_eq!(parameter("prefix=a", "after").as_deref(), Ok(""));
        for damaged in ["%", "%4", "%+4", "%zz", "%ff"] {
            assert!(decoded(damaged).is_err(), "{damaged}");
        }
    }
}
