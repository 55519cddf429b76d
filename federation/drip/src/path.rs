//! Keys in paths and queries: percent-encoded, as in RFC 3986.

use std::fmt::Write;

/// Percent-encodes a text for use in a path. Slashes are kept.
pub fn encoded(text: &str) -> String {
    text.bytes().fold(String::with_capacity(text.len()), |mut path, byte| {
        if byte.is_ascii_alphanumeric() || b"-._~/".contains(&byte) {
            path.push(char::from(byte));
        } else {
            write!(path, "%{byte:02X}").expect("a text takes everything");
        }
        path
    })
}

/// Decodes a percent-encoded part of a path or query.
pub fn decoded(part: &str) -> Result<String, String> {
    let mut bytes = Vec::with_capacity(part.len());
    let mut rest = part.as_bytes();
    while let [byte, after @ ..] = rest {
        rest = after;
        if *byte != b'%' {
            bytes.push(*byte);
            continue;
        }
        let digits = rest.get(..2).and_then(|digits| std::str::from_utf8(digits).ok());
        let digits = digits.filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
        let byte = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        bytes.push(byte.ok_or_else(|| format!("{part:?}: after a % come two hexadecimal digits"))?);
        rest = &rest[2..];
    }
    String::from_utf8(bytes).map_err(|_| format!("{part:?} is not UTF-8"))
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
