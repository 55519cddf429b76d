//! When the pieces and whole copies of a chunk are enough to acknowledge its write, under a placement with parity (ADR 145).
//!
//! # Invariants
//! - A new chunk is acknowledged only if it stays readable without any one zone. Silence does not lower that. Zones that are too
//!   uneven for the code do not count: then it has to stay readable without any one machine.
//! - Each machine and each piece counts once.

use gossamer_records::placement::{Form, Forms, Quorum, Zone, are_zones_too_uneven};
use gossamer_records::v1::Placement;
use gossamer_world::known_bug::{KnownBug, is_back};

/// The forms of one chunk that nodes have confirmed, or are expected to.
#[derive(Clone)]
pub struct Stripe<'a> {
    quorum: &'a Quorum<'a>,
    ignores_zones: bool,
    held: Vec<(u64, Form)>,
}

impl<'a> Stripe<'a> {
    /// No node holds anything yet.
    pub fn new(placement: &Placement, quorum: &'a Quorum<'a>) -> Self {
        Stripe { quorum, ignores_zones: are_zones_too_uneven(placement), held: Vec::new() }
    }

    /// Notes that a node holds this form.
    pub fn add(&mut self, node: u64, form: Form) {
        self.held.push((node, form));
    }

    /// Whether a node is noted with this form, or with a whole copy.
    pub fn has(&self, node: u64, form: Form) -> bool {
        self.held.contains(&(node, form)) || self.held.contains(&(node, Form::Whole))
    }

    /// Whether the chunk stays readable after the loss of any one zone.
    pub fn survives_loss(&self) -> bool {
        let survives = |(lost, _): &(u64, Form)| {
            let zone = self.failure_zone(*lost);
            let others = self.held.iter().filter(|(node, _)| self.failure_zone(*node) != zone);
            others.map(|(_, form)| *form).collect::<Forms>().are_readable()
        };
        self.is_readable() && (self.held.iter().all(survives) || is_back(KnownBug::SealedWithoutSparePiece))
    }

    fn failure_zone(&self, node: u64) -> Zone<'a> {
        if self.ignores_zones { Zone::Alone(node) } else { self.quorum.failure_zone(node) }
    }

    /// Whether this is enough for a chunk that a record names already, while its other assignees do not confirm. They still have what
    /// they had, so it is as safe as before.
    pub fn suffices_for_named(&self) -> bool {
        self.is_readable() || (!self.held.is_empty() && is_back(KnownBug::DeduplicatedAgainstTornSet))
    }

    /// Returns the first of the `candidates` whose whole copies would let the chunk survive a loss: none, one or two. `None` if they are
    /// too few.
    pub fn choose_substitutes(&self, candidates: &[u64]) -> Option<Vec<u64>> {
        if self.survives_loss() {
            return Some(Vec::new());
        }
        let (first, others) = candidates.split_first()?;
        let is_enough = |nodes: &Vec<u64>| {
            let mut stripe = self.clone();
            nodes.iter().for_each(|node| stripe.add(*node, Form::Whole));
            stripe.survives_loss()
        };
        [vec![*first]].into_iter().chain(others.iter().map(|second| vec![*first, *second])).find(is_enough)
    }

    fn is_readable(&self) -> bool {
        self.held.iter().map(|(_, form)| *form).collect::<Forms>().are_readable()
    }
}

#[cfg(test)]
mod tests {
    use gossamer_records::placement::PieceId;
    use gossamer_records::v1::PlacedNode;

    use super::*;

    #[test]
    fn whole_copies_make_up_for_pieces_in_other_zones() {
        let node =
            |(id, zone): (u64, &str)| PlacedNode { id, space_bytes: 1, zone: zone.to_owned(), duty: 0 };
        let nodes = (0..).zip(["a", "a", "b", "c", "d"]).map(node).collect();
        let placement = Placement { copies: 3, data_pieces: 2, nodes, ..Placement::default() };
        let quorum = Quorum::new(&placement, &[]);
        let choose = |holders: &[u64], candidates: &[u64]| {
            let mut stripe = Stripe::new(&placement, &quorum);
            for node in holders {
                stripe.add(*node, Form::Piece(PieceId::new(2, *node as usize).unwrap()));
            }
            stripe.choose_substitutes(candidates)
        };
        assert_eq!(choose(&[0, 2, 3], &[]), Some(vec![]));
        assert_eq!(choose(&[0, 1, 2], &[]), None, "one zone has two of three pieces");
        assert_eq!(choose(&[2, 2, 3], &[2]), None, "a machine counts once");
        assert_eq!(choose(&[2, 3], &[4, 2]), Some(vec![4]));
        assert_eq!(choose(&[2, 3], &[2, 3, 4]), Some(vec![2, 3]));
        assert_eq!(choose(&[], &[0, 1, 2]), Some(vec![0, 2]));
    }
}
