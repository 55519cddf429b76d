//! `PutMany`: performs several puts at the same time, and answers them together.
//!
//! # Invariant
//! The task is given back only if none of its puts was proposed.

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_proto::limits::{PUT_TOGETHER, PUT_TOGETHER_BYTES};
use gossamer_proto::v1::{self, Code, Failure, outcome, put_outcome};
use prost::Message;

use crate::steal::answer::{Answer, definite};

/// Checks the limits of the task, and runs `perform` for each put.
pub(super) async fn put_many<F: Future<Output = Answer>>(
    many: v1::PutMany,
    perform: impl Fn(v1::Put) -> F,
) -> Answer {
    let puts = match puts(many.puts) {
        Ok(puts) => puts,
        Err(why) => return definite(Code::Invalid, why),
    };
    let answers = join_all(puts.into_iter().map(perform)).await;
    if let Some(first) = answers.first()
        && answers.iter().all(|answer| matches!(answer, Answer::Refused(_)))
    {
        return first.clone();
    }
    let outcomes = answers.into_iter().map(|answer| v1::PutOutcome { kind: Some(outcome_of(answer)) });
    Answer::Done(outcome::Kind::PutOutcomes(v1::PutOutcomes { outcomes: outcomes.collect() }))
}

fn puts(encoded: Bytes) -> Result<Vec<v1::Put>, String> {
    if encoded.len() > PUT_TOGETHER_BYTES {
        return Err(format!("{} bytes; at most {PUT_TOGETHER_BYTES} are stored together", encoded.len()));
    }
    let v1::Puts { puts } = v1::Puts::decode(encoded).map_err(|error| error.to_string())?;
    if puts.len() > PUT_TOGETHER {
        return Err(format!("{} files; at most {PUT_TOGETHER} are stored together", puts.len()));
    }
    Ok(puts)
}

fn outcome_of(answer: Answer) -> put_outcome::Kind {
    match answer {
        Answer::Done(outcome::Kind::Written(written)) => put_outcome::Kind::Written(written),
        Answer::Done(outcome::Kind::Failure(failure)) | Answer::Refused(failure) => {
            put_outcome::Kind::Failure(failure)
        }
        Answer::Done(_) => put_outcome::Kind::Failure(Failure::new(Code::Internal, "a put wrote no file")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::steal::answer::unavailable;

    async fn answer(names: &[&str]) -> Answer {
        let put = |name: &&str| v1::Put { name: (*name).to_owned(), ..Default::default() };
        let perform = async |put: v1::Put| match &put.name[..] {
            "refused" => unavailable("this node does not lead"),
            "exists" => definite(Code::Condition, "it exists"),
            _ => Answer::Done(outcome::Kind::Written(v1::Written::default())),
        };
        let puts = v1::Puts { puts: names.iter().map(put).collect() }.encode_to_vec().into();
        put_many(v1::PutMany { puts }, perform).await
    }

    /// Each put has its own outcome. Only a task of which nothing was proposed goes back to the queue, and one beyond the limits fails.
    #[tokio::test]
    async fn outcomes() {
        let Answer::Done(outcome::Kind::PutOutcomes(many)) = answer(&["refused", "new", "exists"]).await
        else {
            panic!("no outcomes")
        };
        let code = |outcome: v1::PutOutcome| match outcome.kind.unwrap() {
            put_outcome::Kind::Written(_) => None,
            put_outcome::Kind::Failure(failure) => Some(failure.code()),
        };
        let codes: Vec<_> = many.outcomes.into_iter().map(code).collect();
        assert_eq!(codes, [Some(Code::Unavailable), None, Some(Code::Condition)]);
        assert_eq!(answer(&["refused", "refused"]).await, unavailable("this node does not lead"));
        for too_much in [&["new"; PUT_TOGETHER + 1][..], &[&"x".repeat(PUT_TOGETHER_BYTES)]] {
            let Answer::Done(outcome::Kind::Failure(failure)) = answer(too_much).await else {
                panic!("accepted")
            };
            assert_eq!(failure.code(), Code::Invalid);
        }
    }
}
