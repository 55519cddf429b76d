//! Numbers that name nodes, runs and states: hexadecimal digits in JSON and headers.

use std::fmt;
use std::str::FromStr;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The text is not a number of the expected length in lower-case hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not {0} hexadecimal digits in lower case")]
pub struct NotHexadecimal(usize);

macro_rules! hexadecimal {
    ($(#[$doc:meta])* $name:ident, $number:ty, $digits:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub $number);

        impl fmt::Display for $name {
            fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(to, concat!("{:0", $digits, "x}"), self.0)
            }
        }

        impl FromStr for $name {
            type Err = NotHexadecimal;

            fn from_str(text: &str) -> Result<Self, NotHexadecimal> {
                let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
                if text.len() != $digits || !text.bytes().all(is_digit) {
                    return Err(NotHexadecimal($digits));
                }
                <$number>::from_str_radix(text, 16).map($name).map_err(|_| NotHexadecimal($digits))
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                String::deserialize(from)?.parse().map_err(D::Error::custom)
            }
        }
    };
}

hexadecimal! {
    /// The id of a node, chosen at random when its folder is created.
    NodeId, u128, 32
}

hexadecimal! {
    /// One run of a node: a random number that is chosen at each start.
    Run, u128, 32
}

hexadecimal! {
    /// A digest of a set of entries: equal for equal entries, whatever order they came in.
    Digest, u64, 16
}
