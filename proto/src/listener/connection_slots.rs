//! Limits long-lived connections. Each takes one slot, a [`Seat`], and one address cannot have all slots.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A limited number of slots. Clones share them.
#[derive(Clone)]
pub struct Seats {
    all: usize,
    per_address: usize,
    /// How many connections each address has.
    taken: Arc<Mutex<BTreeMap<IpAddr, usize>>>,
}

/// The slot of one connection. It is free again when this is dropped.
pub struct Seat {
    seats: Seats,
    from: IpAddr,
}

impl Seats {
    /// Makes `all` slots, of which one address may have `per_address`.
    pub fn new(all: usize, per_address: usize) -> Self {
        Seats { all, per_address, taken: Arc::default() }
    }

    /// Takes a slot for a connection from this address, if one is free.
    pub fn take(&self, from: IpAddr) -> Option<Seat> {
        let mut taken = self.taken();
        let count = taken.get(&from).copied().unwrap_or_default();
        if count >= self.per_address || taken.values().sum::<usize>() >= self.all {
            return None;
        }
        taken.insert(from, count + 1);
        drop(taken);
        Some(Seat { seats: self.clone(), from })
    }

    fn taken(&self) -> MutexGuard<'_, BTreeMap<IpAddr, usize>> {
        // A poisoned lock is harmless: every change leaves the value valid.
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        let mut taken = self.seats.taken();
        match taken.get_mut(&self.from) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(taken.remove(&self.from)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// However many connections one address wants, another one gets in. A slot that was freed can be taken again.
    #[test]
    fn shared_out() {
        let (seats, [busy, other]) = (Seats::new(8, 6), [1, 2].map(|host| IpAddr::from([10, 0, 0, host])));
        let mut taken: Vec<Seat> = std::iter::from_fn(|| seats.take(busy)).collect();
        assert_eq!(taken.len(), 6);
        assert!(seats.take(other).is_some());
        taken.pop();
        assert!(seats.take(busy).is_some());
        drop(taken);
        assert!(seats.taken().is_empty());
    }
}
