//! The names that are not synced, and when each is tried again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::{IGNORE_FILE, Name, Trouble, Unsynced, sets};

/// A name that has changed under this many attempts in a row is left alone for a while.
const MAX_ATTEMPTS: u32 = 4;
/// The pause after a first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
const MAX_DOUBLINGS: u32 = 8;
/// How often it is checked whether a save has been finished or given up, or a database closed.
const WAIT_PAUSE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct RetryTable {
    /// With the time of the next attempt. Those without one wait for a change, or for the next refresh.
    listed: BTreeMap<Name, (Trouble, Option<Duration>)>,
    schedule: BTreeSet<(Duration, Name)>,
    failures: BTreeMap<Name, u32>,
    /// Names in the store that never get a row.
    pub(super) refused: BTreeMap<String, Trouble>,
}

impl RetryTable {
    pub(super) fn has(&self, name: &Name) -> bool {
        self.listed.contains_key(name)
    }

    /// Whether a step has failed, and is going to be tried again.
    pub(super) fn is_retried(&self, name: &Name) -> bool {
        self.listed.get(name).is_some_and(|(_, due)| due.is_some())
    }

    /// Counts an attempt that has found a side changed, and says whether another one may follow at once.
    pub(super) fn may_repeat(&mut self, name: &Name) -> bool {
        let failures = self.failures.entry(name.clone()).or_default();
        *failures += 1;
        *failures < MAX_ATTEMPTS
    }

    pub(super) fn forget_failures(&mut self, name: &Name) {
        self.failures.remove(name);
    }

    pub(super) fn insert(&mut self, name: &Name, trouble: Trouble, now: Duration) {
        self.remove(name);
        let pause = match trouble {
            Trouble::Unsupported(_) | Trouble::Twin | Trouble::Denied(_) | Trouble::SideFile => None,
            Trouble::Held(_) | Trouble::IgnoreFile(_) | Trouble::Link(_) => None,
            Trouble::Unfinished | Trouble::Database { .. } => Some(WAIT_PAUSE),
            Trouble::Repository(_) | Trouble::NoTransactions => Some(WAIT_PAUSE),
            Trouble::Restless | Trouble::Failed(_) => {
                let failures = self.failures.entry(name.clone()).or_default();
                let earlier = if trouble == Trouble::Restless {
                    failures.saturating_sub(MAX_ATTEMPTS)
                } else {
                    *failures
                };
                *failures += u32::from(trouble != Trouble::Restless);
                Some(FIRST_PAUSE * (1 << earlier.min(MAX_DOUBLINGS)))
            }
        };
        let due = pause.map(|pause| now + pause);
        self.schedule.extend(due.map(|due| (due, name.clone())));
        self.listed.insert(name.clone(), (trouble, due));
    }

    pub(super) fn remove(&mut self, name: &Name) {
        if let Some((_, Some(due))) = self.listed.remove(name) {
            self.schedule.remove(&(due, name.clone()));
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.schedule.first().map(|(due, _)| *due)
    }

    pub(super) fn take_due(&mut self, now: Duration) -> Vec<Name> {
        let due = self.schedule.iter().take_while(|(due, _)| *due <= now);
        let names: Vec<Name> = due.map(|(_, name)| name.clone()).collect();
        names.iter().for_each(|name| self.remove(name));
        names
    }

    pub(super) fn take_where(&mut self, is_taken: impl Fn(&Trouble) -> bool) -> Vec<Name> {
        let taken = self.listed.iter().filter(|(_, (trouble, _))| is_taken(trouble));
        let names: Vec<Name> = taken.map(|(name, _)| name.clone()).collect();
        names.iter().for_each(|name| self.remove(name));
        names
    }

    /// Takes out the names that may have waited for a change of this one, because they are in one set with it.
    pub(super) fn take_members(&mut self, changed: &Name) -> Vec<Name> {
        if self.listed.is_empty() {
            return Vec::new();
        }
        let members: Vec<Name> = sets::list_members(changed).filter(|member| self.has(member)).collect();
        members.iter().for_each(|member| self.remove(member));
        members
    }

    pub(super) fn list(&self) -> Vec<Unsynced> {
        let listed = self.listed.iter().filter_map(|(name, (trouble, _))| match trouble {
            Trouble::SideFile => None,
            Trouble::IgnoreFile(_) => Some((IGNORE_FILE, trouble)),
            Trouble::Database { name, .. } => Some((name.as_str(), trouble)),
            _ => Some((name.as_str(), trouble)),
        });
        let refused = self.refused.iter().map(|(name, trouble)| (name.as_str(), trouble));
        let all: BTreeMap<&str, &Trouble> = listed.chain(refused).collect();
        all.into_iter()
            .map(|(name, trouble)| Unsynced { name: name.to_owned(), trouble: trouble.clone() })
            .collect()
    }
}
