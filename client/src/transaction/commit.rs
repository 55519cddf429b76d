//! Commits a transaction: checks its limits, stages its puts, and sends one request until the cluster has all chunks.

use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::history::bucket_of;
use gossamer_proto::level;
use gossamer_proto::limits::TRANSACTION_BYTES;
use gossamer_proto::v1::{self, Code, Failure, Written, command::Kind, outcome, task};
use prost::Message;

use super::{Committed, Invalid, PlannedPut, Transaction, TransactionError};
use crate::put::{MAX_RESEND_ROUNDS, Put, SEALED_BYTES_PER_SECOND, Staging};
use crate::retry::RetryBudget;
use crate::{AskError, Client, Progress, PutError, Source, Stored};

impl Transaction<'_> {
    /// Uploads the content, and applies all parts at one log index. When this returns, they are on the disks of a majority.
    ///
    /// After an error nothing has changed, except for [`Kind::Unknown`](crate::Kind::Unknown): then all of it or nothing has.
    pub async fn commit(self, progress: &dyn Progress) -> Result<Committed, TransactionError> {
        let Transaction { client, puts: planned, rest: mut transaction, invalid_name } = self;
        invalid_name.map_or(Ok(()), Err)?;
        let mut puts = Vec::new();
        let mut sources = Vec::new();
        for PlannedPut { name, options, revision, source } in planned {
            puts.push(Put { revision, ..client.new_put(name, options, progress) });
            sources.push(source);
        }
        let lengths: Vec<Option<u64>> = sources.iter().map(|source| source.length()).collect();
        let first_put = transaction.changes.len();
        for (put, length) in puts.iter().zip(&lengths) {
            put.check_length(*length).map_err(TransactionError::Content)?;
            transaction.changes.push(v1::Command {
                operation: None,
                kind: Some(Kind::Commit(put.estimate_commit(*length))),
            });
        }
        transaction.check(&level::newest().names)?;
        let free_bytes = measure_room(&transaction)?;
        let first_name = transaction.names().chain(transaction.read_names()).next();
        let bucket = format!("{}/", bucket_of(first_name.unwrap_or_default()));
        check_level(client).await?;

        progress.total(lengths.iter().copied().sum());
        let upload_id = Bytes::copy_from_slice(&client.0.world.random.id());
        let mut staging = Staging::new(upload_id.clone(), &lengths, free_bytes);
        let mut stored: Vec<Stored> = Vec::with_capacity(puts.len());
        for ((put, source), change) in
            puts.iter().zip(&mut sources).zip(&mut transaction.changes[first_put..])
        {
            let source: &mut dyn Source = &mut **source;
            let staged = staging.stage(put, source).await;
            let (kind, result) = staged.map_err(|error| TransactionError::of_upload(error, &put.name))?;
            change.kind = Some(kind);
            stored.push(result);
        }
        measure_room(&transaction)?;

        // The request carries the small files.
        client.0.bandwidth.up.wait_turn(transaction.encoded_len()).await;
        let doing = format!("commit a transaction in {bucket}");
        let mut budget = client.budget(progress, doing.clone());
        let size: u64 = stored.iter().map(|stored| stored.size).sum();
        budget.extend(Duration::from_secs(size / SEALED_BYTES_PER_SECOND));
        let request =
            v1::Transact { operation: None, upload_id, transaction: transaction.encode_to_vec().into() };
        let written = match send(client, request, &mut staging, &mut budget).await {
            Ok(written) => written,
            Err(Stop::Request(error)) => return Err(TransactionError::of_request(error, &bucket)),
            Err(Stop::Upload(error)) if budget.uncertain => return Err(report_doubt(error, doing)),
            Err(Stop::Upload(error)) => return Err(TransactionError::of_upload(error, &bucket)),
        };
        for stored in &mut stored {
            stored.version = written.version;
            stored.modified_ms = written.modified_ms;
            stored.version_id = written.version_id.map(Into::into);
        }
        Ok(Committed { version: written.version, stored })
    }
}

/// Returns the bytes that a request has left.
fn measure_room(transaction: &v1::Transaction) -> Result<usize, Invalid> {
    let bytes = transaction.encoded_len();
    TRANSACTION_BYTES.checked_sub(bytes).ok_or(Invalid::TooLarge(bytes))
}

async fn check_level(client: &Client) -> Result<(), TransactionError> {
    if client.level() < level::TRANSACTIONS {
        // Every answer names the level, and everybody may read no files.
        let mut budget = client.budget(&*client.0.progress, "begin a transaction".to_owned());
        budget.only_asks = true;
        let nothing = task::Kind::ReadMany(v1::ReadMany::default());
        client.ask(nothing, &mut budget).await.map_err(TransactionError::Ask)?;
    }
    match client.level() {
        level::TRANSACTIONS.. => Ok(()),
        level => Err(TransactionError::Unsupported { level }),
    }
}

/// What has failed after the content was staged.
enum Stop {
    Request(AskError),
    /// Chunks could not be sent again.
    Upload(PutError),
}

/// Sends the request, and again after the chunks that the cluster turns out to lack.
async fn send(
    client: &Client,
    mut request: v1::Transact,
    staging: &mut Staging<'_>,
    budget: &mut RetryBudget<'_>,
) -> Result<Written, Stop> {
    for _ in 0..=MAX_RESEND_ROUNDS {
        // The cluster forgets operations after a while. A new name is safe only if no copy of the request can still be on its way.
        if request.operation.is_none() || !budget.uncertain {
            request.operation = Some(client.operation(budget).await.map_err(Stop::Request)?);
        }
        let answer =
            client.ask(task::Kind::Transact(request.clone()), budget).await.map_err(Stop::Request)?;
        let missing = match answer.kind {
            outcome::Kind::Written(written) => return Ok(written),
            outcome::Kind::Missing(missing) => Hash::list(&missing.hashes).ok(),
            _ => None,
        };
        let nonsense = || Stop::Upload(PutError::Ask(budget.nonsense("it was not applied and did not fail")));
        staging.send_again(missing.ok_or_else(nonsense)?).await.map_err(Stop::Upload)?;
        budget.note_progress();
        budget.wait(&Failure::new(Code::Unavailable, "chunks were missing")).await.map_err(Stop::Request)?;
    }
    Err(Stop::Request(budget.exhausted("the cluster keeps losing what it is sent")))
}

/// An upload knows nothing of the request, so its error may claim that nothing has changed.
fn report_doubt(error: PutError, doing: String) -> TransactionError {
    let last = match error.in_doubt(doing.clone()) {
        PutError::Ask(AskError::Unknown { last, .. } | AskError::Unavailable { last, .. }) => last,
        other => other.to_string(),
    };
    TransactionError::Ask(AskError::Unknown { doing, last })
}
