//! When the user is told of names that are not synced. It is saved with the status, so a restart neither repeats nor delays a notification.
//!
//! # Invariants
//! - A name is told once, and once more after a day, however often it is tried.
//! - A new cause is told within a minute. Further names with a known cause are told at growing intervals.

use std::collections::{BTreeMap, HashSet};

use serde::{Deserialize, Serialize};

use super::status::Unsynced;

const SECOND_MS: u64 = 1000;
const HOUR_MS: u64 = 3600 * SECOND_MS;
/// A failure has been retried twice by then.
const FAILURE_GRACE_MS: u64 = 10 * SECOND_MS;
const WAIT_GRACE_MS: u64 = HOUR_MS;
const REMINDER_MS: u64 = 24 * HOUR_MS;
/// The least time between two notifications. For known causes it doubles each time, up to nearly six hours.
const MIN_INTERVAL_MS: u64 = 20 * SECOND_MS;
const MAX_DOUBLINGS: u32 = 10;

/// The names that are not synced, and what the user knows of them.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Notices {
    names: BTreeMap<String, Notice>,
    last_told_ms: u64,
    /// How many notifications in a row have had no new cause.
    repeats: u32,
}

#[derive(Clone, Serialize, Deserialize)]
struct Notice {
    waiting: bool,
    told: Told,
    /// When the name was first listed, or last told.
    since_ms: u64,
    /// `None` until this process has seen that the name is still not synced.
    #[serde(skip)]
    why: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Told {
    Never,
    Once,
    /// It is not told again.
    Done,
}

/// The content of one notification.
#[derive(Debug, PartialEq, Eq)]
pub struct Due {
    /// One of the names. It has a new cause, if any has.
    pub name: String,
    /// Why it is not synced.
    pub why: String,
    /// The number of other names.
    pub others: usize,
}

impl Notice {
    fn is_due(&self, now_ms: u64) -> bool {
        let delay_ms = match self.told {
            Told::Never if self.waiting => WAIT_GRACE_MS,
            Told::Never => FAILURE_GRACE_MS,
            Told::Once => REMINDER_MS,
            Told::Done => return false,
        };
        // The clock may have been set back.
        self.why.is_some() && now_ms.abs_diff(self.since_ms) >= delay_ms
    }

    /// The reason without what differs from file to file.
    fn find_cause(&self, name: &str) -> Option<String> {
        let why = self.why.as_ref()?.replace(name, "");
        let words = why.split(' ').filter(|word| word.chars().all(char::is_lowercase));
        Some(words.collect())
    }
}

impl Notices {
    /// Takes in some of the names that are not synced.
    pub fn add(&mut self, unsynced: &[Unsynced], now_ms: u64) {
        for left in unsynced {
            let new = Notice { waiting: left.waiting, told: Told::Never, since_ms: now_ms, why: None };
            let notice = self.names.entry(left.name.clone()).or_insert_with(|| new.clone());
            // A name that alternates between the two is not told again and again.
            if notice.waiting && !left.waiting {
                *notice = new;
            }
            if left.skipped && notice.told == Told::Once {
                notice.told = Told::Done;
            }
            notice.why = Some(left.why.clone());
        }
    }

    /// Takes in all of them.
    pub fn replace(&mut self, unsynced: &[Unsynced], now_ms: u64) {
        self.doubt_all();
        self.add(unsynced, now_ms);
        self.names.retain(|_, notice| notice.why.is_some());
    }

    /// Notes that a name has been synced.
    pub fn remove(&mut self, name: &str) {
        self.names.remove(name);
    }

    /// Holds back each name until it is listed again.
    pub fn doubt_all(&mut self) {
        self.names.values_mut().for_each(|notice| notice.why = None);
    }

    /// What the user has to be told now. It then counts as told.
    pub fn take_due(&mut self, now_ms: u64) -> Option<Due> {
        let quiet_ms = now_ms.abs_diff(self.last_told_ms);
        let due: Vec<_> = self.names.iter().filter(|(_, notice)| notice.is_due(now_ms)).collect();
        if due.is_empty() || quiet_ms < MIN_INTERVAL_MS {
            return None;
        }
        let told = self.names.iter().filter(|(_, notice)| notice.told != Told::Never);
        let known: HashSet<_> = told.map(|(name, notice)| notice.find_cause(name)).collect();
        let new = due.iter().find(|(name, notice)| !known.contains(&notice.find_cause(name)));
        if new.is_none() && quiet_ms < MIN_INTERVAL_MS << self.repeats.min(MAX_DOUBLINGS) {
            return None;
        }
        let (name, notice) = new.or_else(|| due.first())?;
        let taken = Due { name: (*name).clone(), why: notice.why.clone()?, others: due.len() - 1 };
        self.repeats = if new.is_some() { 0 } else { self.repeats.saturating_add(1) };
        self.last_told_ms = now_ms;
        for notice in self.names.values_mut().filter(|notice| notice.is_due(now_ms)) {
            notice.told = if notice.told == Told::Never { Told::Once } else { Told::Done };
            notice.since_ms = now_ms;
        }
        Some(taken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_S: u64 = 1_800_000_000;

    fn list(name: &str, why: &str, waiting: bool) -> Unsynced {
        Unsynced { name: name.to_owned(), why: why.to_owned(), waiting, ..Unsynced::default() }
    }

    /// Restarts at each step, and returns the seconds and names of the notifications.
    fn notify(seconds: u64, unsynced_at: impl Fn(u64) -> Vec<Unsynced>) -> Vec<(u64, String)> {
        let mut notices = Notices::default();
        let mut told = Vec::new();
        for second in (0..seconds).step_by(10) {
            let now_ms = (START_S + second) * SECOND_MS;
            notices = serde_json::from_value(serde_json::to_value(&notices).unwrap()).unwrap();
            assert_eq!(notices.take_due(now_ms), None, "what is saved may have been synced since");
            notices.replace(&unsynced_at(second), now_ms);
            told.extend(notices.take_due(now_ms).map(|due| (second, due.name)));
        }
        told
    }

    #[test]
    fn a_failure_is_told_at_once_and_a_wait_after_an_hour_and_each_only_twice() {
        let told = notify(3 * 86_400, |second| {
            let mut unsynced = vec![list("poster", "no room", false), list("books.db", "in use", true)];
            unsynced.extend((second % 3000 > 0).then(|| list("brief.db", "in use", true)));
            unsynced
        });
        let expected = [(10, "poster"), (3600, "books.db"), (86_410, "poster"), (90_000, "books.db")];
        assert_eq!(told, expected.map(|(second, name)| (second, name.to_owned())));
    }

    #[test]
    fn one_cause_is_told_ever_more_rarely_and_hides_no_other() {
        let told = notify(3600, |second| {
            let full = |number| list(&format!("photo{number}"), &format!("{number} MiB do not fit"), false);
            let denied = (second >= 3000).then(|| list("tax", "no right", false));
            (0..=second / 60).map(full).chain(denied).collect()
        });
        assert!(told.iter().filter(|(second, _)| *second < 3000).count() <= 8, "{told:?}");
        assert!(told.contains(&(3010, "tax".to_owned())), "{told:?}");
    }
}
