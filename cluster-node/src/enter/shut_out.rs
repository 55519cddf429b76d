//! Detects that this member was removed when it cannot ask about that: the token was replaced after its removal, so queue servers refuse
//! its connections.
//!
//! # Invariants
//! - A member that the cluster still needs is never stopped. The other members know it until it has left, and so does every machine that
//!   has applied the log since its admission. Some machines may have been switched off since before that admission, but that cannot be true
//!   of most of them for long: a majority of the machines would elect a leader, and learn of the member at once.

use super::{EnterReply, removed};

/// What a member knows without asking a queue server.
pub(super) struct OwnKnowledge {
    pub(super) node: u64,
    /// Its log says that it was removed.
    pub(super) is_removed: bool,
    /// It has looked for a leader for long enough.
    pub(super) is_leaderless: bool,
}

/// Returns why the member has to stop, or `None` if it may go on. `asked` is the number of queue servers that were asked, and `replies` are
/// their answers.
pub(super) fn why(replies: &[EnterReply], asked: usize, own: &OwnKnowledge) -> Option<String> {
    let (mut expelled, mut is_refused) = (Vec::new(), false);
    for reply in replies {
        match reply {
            EnterReply::In(_) => return None,
            EnterReply::Expelled(why) => expelled.push(why),
            EnterReply::Stranger(_) => is_refused = true,
            _ => {}
        }
    }
    // A queue server that runs without a node replies with `Stranger` once it has another token, so that reply counts, too.
    if own.is_removed && (!expelled.is_empty() || is_refused && own.is_leaderless) {
        return Some(removed(own.node));
    }
    let by_most = expelled.len() * 2 >= asked && own.is_leaderless;
    expelled.first().filter(|_| by_most).map(|why| (*why).clone())
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::EnterAnswer;

    use super::*;

    /// A member stops if its log says that it was removed and others refuse it, or if most others refuse it for long. It goes on as long as
    /// one of them lets it in.
    #[test]
    fn who_stops() {
        let expelled = || EnterReply::Expelled("unknown".to_owned());
        let (own, other) =
            (|| EnterReply::Wait("a leader".to_owned()), || EnterReply::Stranger(String::new()));
        let stops = |replies: &[EnterReply], is_removed, is_leaderless| {
            why(replies, 3, &OwnKnowledge { node: 7, is_removed, is_leaderless })
        };
        for (replies, removed, [by_log, by_time]) in [
            (vec![own(), expelled()], true, [true, true]),
            (vec![own(), other()], true, [false, true]),
            (vec![own(), expelled()], false, [false, false]),
            (vec![own(), expelled(), expelled()], false, [false, true]),
            (vec![own(), other(), other()], false, [false, false]),
            (vec![expelled(), expelled(), EnterReply::In(EnterAnswer::default())], true, [false, false]),
        ] {
            let found = [false, true].map(|is_leaderless| stops(&replies, removed, is_leaderless).is_some());
            assert_eq!(found, [by_log, by_time], "{removed}, {}", replies.len());
        }
        assert!(stops(&[expelled()], true, false).unwrap().starts_with("node 7 was removed"));
    }
}
