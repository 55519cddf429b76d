//! Remembers a few addresses for some time, to list them in descriptions.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// Maximum number of addresses that are remembered. The oldest is dropped first.
pub(crate) const MAX_ADDRESSES: usize = 16;

/// Recently seen addresses.
pub(crate) struct RecentAddresses {
    remembered: Duration,
    seen: Mutex<Vec<(String, Instant)>>,
}

impl RecentAddresses {
    /// Each address is `remembered` for this long after it was last seen.
    pub(crate) fn new(remembered: Duration) -> Self {
        RecentAddresses { remembered, seen: Mutex::default() }
    }

    pub(crate) fn saw(&self, addr: String, now: Instant) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        seen.retain(|(other, _)| *other != addr);
        if seen.len() == MAX_ADDRESSES {
            seen.remove(0);
        }
        seen.push((addr, now));
    }

    pub(crate) fn addresses(&self, now: Instant) -> Vec<String> {
        let seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let lately = seen.iter().filter(|(_, at)| now.saturating_duration_since(*at) < self.remembered);
        lately.map(|(addr, _)| addr.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each address is listed once, until it has not been seen for too long, or too many others came after it.
    #[test]
    fn bounded_in_time_and_number() {
        let (remembered, now) = (Duration::from_secs(10), Instant::now());
        let recent = RecentAddresses::new(remembered);
        for (addr, at) in [("a", now), ("b", now), ("a", now + remembered / 2)] {
            recent.saw(addr.to_owned(), at);
        }
        assert_eq!(recent.addresses(now + remembered / 2), ["b", "a"]);
        assert_eq!(recent.addresses(now + remembered), ["a"]);
        let others: Vec<String> = (0..MAX_ADDRESSES).map(|number| number.to_string()).collect();
        others.iter().for_each(|addr| recent.saw(addr.clone(), now + remembered));
        assert_eq!(recent.addresses(now + remembered), others);
    }
}
