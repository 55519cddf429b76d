//! Searches every order of events for three nodes that write the same key, on the real [`Member`].
//!
//! A state consists of all members and all messages in transit. Each step delivers a message, begins a write or a vote, or injects a fault.
//! Steps lead to the same state in many orders, but each state is examined only once. These rules keep the number of states small:
//! - A vote that failed is repeated when no message is in transit. Earlier repeats are limited by the budget of the case.
//! - A message that has the same effect whenever it arrives is delivered at once.
//! - Nodes forget an answered vote as soon as no message asks for it any more.
//! - There are no heartbeats until the end. Then all links work again, and the nodes sync their entries.

mod mesh;
mod mistake;

use std::collections::HashSet;

use mesh::{Budget, Mesh, hash};
use mistake::Mistake;

/// The scenario of one search.
#[derive(Clone, Copy)]
struct Case {
    links: &'static [(usize, usize)],
    writers: &'static [usize],
    budget: Budget,
    /// Whether two values may be committed on one version.
    may_fork: bool,
    mistake: Option<Mistake>,
}

const TRIANGLE: &[(usize, usize)] = &[(0, 1), (0, 2), (1, 2)];
const LINE: &[(usize, usize)] = &[(0, 1), (1, 2)];
const NO_FAULTS: Budget = Budget { early: 0, copies: 0, cuts: 0, crashes: 0 };
const TWO_WRITERS: Case = Case {
    links: TRIANGLE,
    writers: &[0, 1],
    budget: Budget { early: 1, ..NO_FAULTS },
    may_fork: false,
    mistake: None,
};

/// Visits all states. Returns how many there are, or what goes wrong in one of them.
fn search(case: Case) -> Result<usize, String> {
    let start = Mesh::start(&case);
    // With ten million states, a hash collision happens once in four hundred thousand searches.
    let mut seen = HashSet::from([hash(&start)]);
    let mut next = vec![start];
    while let Some(mesh) = next.pop() {
        let steps = mesh.steps(&case)?;
        if steps.is_empty() {
            mesh.check_end(&case)?;
        }
        next.extend(steps.into_iter().filter(|mesh| seen.insert(hash(mesh))));
    }
    Ok(seen.len())
}

/// Asserts that nothing goes wrong in any state, and that there are more than a thousand states.
fn holds(case: Case) {
    let states = search(case).unwrap();
    assert!(states > 1000, "only {states} states");
}

#[test]
fn two_writers() {
    holds(TWO_WRITERS);
}

#[test]
fn three_writers() {
    holds(Case { writers: &[0, 1, 2], budget: NO_FAULTS, ..TWO_WRITERS });
}

#[test]
fn a_copied_message_and_a_lost_link() {
    holds(Case { budget: Budget { copies: 1, cuts: 1, ..NO_FAULTS }, ..TWO_WRITERS });
}

#[test]
fn a_crash() {
    holds(Case { budget: Budget { crashes: 1, ..NO_FAULTS }, may_fork: true, ..TWO_WRITERS });
}

#[test]
fn a_split_and_a_crash() {
    holds(Case {
        links: LINE,
        budget: Budget { cuts: 1, crashes: 1, ..NO_FAULTS },
        may_fork: true,
        ..TWO_WRITERS
    });
}

/// A node that has not found out the answer yet must not say yes when it is asked again.
#[test]
fn yes_to_a_repeated_question_is_a_mistake() {
    let budget = Budget { copies: 1, ..NO_FAULTS };
    let found = search(Case { budget, mistake: Some(Mistake::YesWhenRepeated), ..TWO_WRITERS });
    assert!(found.is_err_and(|error| error.contains("two values")));
}

#[test]
fn yes_for_a_lost_peer_is_a_mistake() {
    let budget = Budget { cuts: 1, ..NO_FAULTS };
    let found = search(Case { budget, mistake: Some(Mistake::YesForTheLost), ..TWO_WRITERS });
    assert!(found.is_err_and(|error| error.contains("two values")));
}

/// Two writers that both say no to each other could do so for ever.
#[test]
fn no_to_each_other_is_a_mistake() {
    let found = search(Case { mistake: Some(Mistake::NoToEachOther), ..TWO_WRITERS });
    assert!(found.is_err_and(|error| error.contains("nobody has written")));
}
