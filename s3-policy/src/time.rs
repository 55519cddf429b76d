//! Conditions on the time of a request. They compare whole seconds.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use gossamer_proto::input::date;
use gossamer_proto::input::typed::digits;

use super::PolicyError::{self, Malformed, Unsupported};

const CURRENT_TIME: &str = "aws:CurrentTime";
const EPOCH_TIME: &str = "aws:EpochTime";

/// Compares the time of a request with those that a policy names.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct TimeTest {
    /// How the former may relate to one of the latter.
    accepted: &'static [Ordering],
    unix_seconds: Vec<u64>,
}

impl TimeTest {
    /// Whether a condition key stands for the time.
    pub(super) fn has_key(key: &str) -> bool {
        [CURRENT_TIME, EPOCH_TIME].iter().any(|known| key.eq_ignore_ascii_case(known))
    }

    /// The caller negates the test of `…NotEquals`.
    pub(super) fn new(operator: &str, key: &str, values: &[String]) -> Result<TimeTest, PolicyError> {
        let is_epoch = key.eq_ignore_ascii_case(EPOCH_TIME);
        let of_numbers = operator.strip_prefix("Numeric").filter(|_| is_epoch);
        let accepted: &[Ordering] = match operator.strip_prefix("Date").or(of_numbers) {
            Some("Equals" | "NotEquals") => &[Equal],
            Some("LessThan") => &[Less],
            Some("LessThanEquals") => &[Less, Equal],
            Some("GreaterThan") => &[Greater],
            Some("GreaterThanEquals") => &[Greater, Equal],
            _ => return Err(Unsupported(format!("the condition {operator} on {key}"))),
        };
        // For `aws:CurrentTime`, a number such as 2030 would be meant as a year.
        let read = |value: &String| {
            let number = if is_epoch { digits(value) } else { None };
            number.or_else(|| read_date(value)).ok_or_else(|| {
                Malformed(format!("{operator} requires a time like 2030-01-31T12:00:00Z, not {value}"))
            })
        };
        let unix_seconds = values.iter().map(read).collect::<Result<_, _>>()?;
        Ok(TimeTest { accepted, unix_seconds })
    }

    pub(super) fn passes(&self, now_ms: u64) -> bool {
        let now = now_ms / 1000;
        self.unix_seconds.iter().any(|named| self.accepted.contains(&now.cmp(named)))
    }
}

/// Returns Unix time in seconds. A day stands for its beginning in UTC.
fn read_date(text: &str) -> Option<u64> {
    let unix_ms = date::read_iso8601(text).or_else(|| date::read_iso8601(&format!("{text}T00:00Z")))?;
    Some(unix_ms / 1000)
}
