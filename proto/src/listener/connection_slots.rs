//! Limits long-lived connections. Each takes one slot, a [`ConnectionSlot`], and one address cannot have all slots.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A limited number of slots. Clones share them.
#[derive(Clone)]
pub struct ConnectionSlots {
    all: usize,
    per_address: usize,
    /// How many connections each address has.
    taken: Arc<Mutex<BTreeMap<IpAddr, usize>>>,
}

/// The slot of one connection. It is free again when this is dropped.
pub struct ConnectionSlot {
    slots: ConnectionSlots,
    from: IpAddr,
}

impl ConnectionSlots {
    /// Makes `all` slots, of which one address may have `per_address`.
    pub fn new(all: usize, per_address: usize) -> Self {
        ConnectionSlots { all, per_address, taken: Arc::default() }
    }

    /// Takes a slot for a connection from this address, if one is free.
    pub fn take(&self, from: IpAddr) -> Option<ConnectionSlot> {
        let mut taken = self.taken();
        let count = taken.get(&from).copied().unwrap_or_default();
        if count >= self.per_address || taken.values().sum::<usize>() >= self.all {
            return None;
        }
        taken.insert(from, count + 1);
        drop(taken);
        Some(ConnectionSlot { slots: self.clone(), from })
    }

    fn taken(&self) -> MutexGuard<'_, BTreeMap<IpAddr, usize>> {
        // A poisoned lock is harmless: every change leaves the value valid.
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut taken = self.slots.taken();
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
        let (slots, [busy, other]) =
            (ConnectionSlots::new(8, 6), [1, 2].map(|host| IpAddr::from([10, 0, 0, host])));
        let mut taken: Vec<ConnectionSlot> = std::iter::from_fn(|| slots.take(busy)).collect();
        assert_eq!(taken.len(), 6);
        assert!(slots.take(other).is_some());
        taken.pop();
        assert!(slots.take(busy).is_some());
        drop(taken);
        assert!(slots.taken().is_empty());
    }
}
