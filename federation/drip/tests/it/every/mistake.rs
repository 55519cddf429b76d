//! Plausible protocol bugs, injected around a correct member, which the search has to find.

use gossamer_drip::member::{Action, Event, Message, Timer};

use super::mesh::{Mesh, index};

/// A mistake that all members make.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Mistake {
    /// Answers yes to a vote that the same peer has asked about before.
    YesWhenRepeated,
    /// A lost peer that has not answered counts as yes.
    YesForTheLost,
    /// Answers no to each vote on a key for which the node has a vote of its own running.
    NoToEachOther,
}

impl Mistake {
    /// Handles an event in the wrong way. Returns false if the event still has to be handled normally.
    pub(super) fn handle(self, mesh: &mut Mesh, node: usize, event: &Event) -> bool {
        match (self, event) {
            (Mistake::YesWhenRepeated, Event::Received { from, message: Message::Voting { flood, .. } }) => {
                let is_repeated = !mesh.asked.insert((index(*from), node, *flood));
                if is_repeated {
                    mesh.send(node, index(*from), Message::Answer { flood: *flood, yes: true });
                }
                is_repeated
            }
            (Mistake::YesForTheLost, Event::Lost(peer)) => {
                let asked = mesh.asked.iter().filter(|(from, to, _)| (*from, *to) == (node, index(*peer)));
                for flood in asked.map(|(_, _, flood)| *flood).collect::<Vec<_>>() {
                    let message = Message::Answer { flood, yes: true };
                    mesh.handle(node, Event::Received { from: *peer, message });
                }
                // The loss itself is handled as always.
                false
            }
            (Mistake::NoToEachOther, Event::Received { from, message: Message::Voting { flood, .. } }) => {
                let gives_up =
                    |action: &Action| matches!(action, Action::Wake { timer: Timer::Retry(_), .. });
                let has_own = mesh.try_out(node, event).iter().any(gives_up);
                if has_own {
                    mesh.send(node, index(*from), Message::Answer { flood: *flood, yes: false });
                }
                has_own
            }
            _ => false,
        }
    }

    /// Records which peer was asked for a vote, if this mistake needs to know.
    pub(super) fn sent(self, mesh: &mut Mesh, node: usize, to: usize, message: &Message) {
        if let (Mistake::YesForTheLost, Message::Voting { flood, .. }) = (self, message) {
            mesh.asked.insert((node, to, *flood));
        }
    }
}
