//! Entries: a key, its value and the version that decides which value remains.

use std::fmt;
use std::sync::Arc;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use crate::id::NodeId;

/// Maximum length of a key in bytes.
pub const MAX_KEY_BYTES: usize = 256;
/// Maximum length of a value in bytes, as JSON without white space.
pub const MAX_VALUE_BYTES: usize = 16 << 10;
/// The greatest clock of a version: the greatest number that every JSON parser keeps exactly.
pub const CLOCK_MAX: u64 = (1 << 53) - 1;
/// How long a deleted key is remembered, in milliseconds: 7 days.
pub const TOMBSTONE_MS: u64 = 7 * 24 * 3600 * 1000;

/// Why a key, value or version is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    /// The key is empty or too long.
    #[error("a key has 1 to {MAX_KEY_BYTES} bytes")]
    Key,
    /// The value is too long.
    #[error("a value has at most {MAX_VALUE_BYTES} bytes")]
    ValueLength,
    /// The value is not JSON.
    #[error("the value is not JSON")]
    Value,
    /// The clock is too great.
    #[error("a clock is at most {CLOCK_MAX}")]
    Clock,
}

/// The name of an entry: any text of 1 to [`MAX_KEY_BYTES`] bytes. Clones share it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(Arc<str>);

impl Key {
    /// Checks the length.
    pub fn new(text: &str) -> Result<Self, Invalid> {
        if text.is_empty() || text.len() > MAX_KEY_BYTES {
            return Err(Invalid::Key);
        }
        Ok(Key(text.into()))
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Key {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(&self.0)
    }
}

impl Serialize for Key {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Key::new(&String::deserialize(from)?).map_err(D::Error::custom)
    }
}

/// A value: JSON in one line, with its numbers as they were written. Clones share it. JSON's `null` means no value, and is read as `None`
/// in an `Option<Value>`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Value(Arc<str>);

impl Value {
    /// Checks that the text is JSON, and drops the white space between its parts.
    pub fn new(json: &str) -> Result<Self, Invalid> {
        let checked: &RawValue = serde_json::from_str(json).map_err(|_| Invalid::Value)?;
        let compact = without_white_space(checked.get());
        if compact.len() > MAX_VALUE_BYTES {
            return Err(Invalid::ValueLength);
        }
        Ok(Value(compact.into()))
    }

    /// The JSON.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Drops white space outside of strings from valid JSON.
fn without_white_space(json: &str) -> String {
    let (mut in_string, mut escaped) = (false, false);
    let stays = |char: &char| {
        if in_string {
            in_string = escaped || *char != '"';
            escaped = !escaped && *char == '\\';
            return true;
        }
        in_string = *char == '"';
        !char.is_ascii_whitespace()
    };
    json.chars().filter(stays).collect()
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let checked: &RawValue =
            serde_json::from_str(&self.0).map_err(<S::Error as serde::ser::Error>::custom)?;
        checked.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Value::new(Box::<RawValue>::deserialize(from)?.get()).map_err(D::Error::custom)
    }
}

/// The version of an entry, `[clock, "node"]` in JSON. The greater one wins, on every node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "(Clock, NodeId)", into = "(u64, NodeId)")]
pub struct Version {
    /// Greater than that of the version replaced, and at least the writer's wall clock in milliseconds since 1970.
    pub clock: u64,
    /// The writer.
    pub node: NodeId,
}

/// A clock that was checked while it was read.
#[derive(Deserialize)]
#[serde(try_from = "u64")]
struct Clock(u64);

impl TryFrom<u64> for Clock {
    type Error = Invalid;

    fn try_from(clock: u64) -> Result<Self, Invalid> {
        if clock > CLOCK_MAX { Err(Invalid::Clock) } else { Ok(Clock(clock)) }
    }
}

impl From<(Clock, NodeId)> for Version {
    fn from((Clock(clock), node): (Clock, NodeId)) -> Self {
        Version { clock, node }
    }
}

impl From<Version> for (u64, NodeId) {
    fn from(version: Version) -> Self {
        (version.clock, version.node)
    }
}

/// An entry as it is sent and stored on disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// Its name.
    pub key: Key,
    /// Its value; none if it was deleted. JSON without this field is refused, so that nothing is deleted by mistake.
    #[serde(deserialize_with = "Option::deserialize")]
    pub value: Option<Value>,
    /// Its version.
    pub version: Version,
    /// The version that it replaces; none if there was no entry.
    pub base: Option<Version>,
    /// How long the entry lasts after its commit, in milliseconds; none if it never expires. A deleted entry is remembered for
    /// [`TOMBSTONE_MS`] at most.
    #[serde(default)]
    pub ttl_ms: Option<u64>,
    /// How long ago it was committed, in milliseconds, as the sender has counted.
    #[serde(default)]
    pub age_ms: u64,
}

impl Entry {
    /// The remaining lifetime in milliseconds: none if the entry never expires, 0 if it has expired.
    pub fn left_ms(&self) -> Option<u64> {
        let ttl_ms = match self.value {
            Some(_) => self.ttl_ms?,
            None => self.ttl_ms.map_or(TOMBSTONE_MS, |ttl_ms| ttl_ms.min(TOMBSTONE_MS)),
        };
        Some(ttl_ms.saturating_sub(self.age_ms))
    }

    /// Returns a copy of the entry that is `by_ms` older.
    pub fn later(&self, by_ms: u64) -> Entry {
        Entry { age_ms: self.age_ms.saturating_add(by_ms), ..self.clone() }
    }

    /// An upper bound on the entry's length as JSON.
    pub fn json_bytes_max(&self) -> usize {
        // A character of a key may need an escape of six bytes. Names of fields, versions and numbers take less than 300.
        300 + 6 * self.key.as_str().len() + self.value.as_ref().map_or(0, |value| value.as_str().len())
    }

    /// The sort key that decides which of two entries of a key remains: the greater one. The version nearly always decides alone. But a
    /// node whose clock was set back while it was off may give a new value a version that it has used before and forgotten.
    pub fn rank(&self) -> (Version, &Option<Value>, Option<u64>) {
        (self.version, &self.value, self.ttl_ms)
    }
}

/// The condition of a write: `"if"` in JSON, where null means that there must be no value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum If {
    /// No condition: the field is missing.
    #[default]
    Any,
    /// The key must have no value.
    Absent,
    /// The key must have this version.
    Is(Version),
}

impl<'de> Deserialize<'de> for If {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Option::<Version>::deserialize(from)?.map_or(If::Absent, If::Is))
    }
}

impl Serialize for If {
    /// For a field that is left out if it is [`If::Any`].
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            If::Is(version) => version.serialize(to),
            If::Any | If::Absent => to.serialize_none(),
        }
    }
}
