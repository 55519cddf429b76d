//! Performs one operation or transaction of a client, and translates its answer into what the client can know.

use gossamer_client::{Client, GetError, Kind, PutError, PutOptions, Silent, Stored, TransactionError};

use crate::{Call, Condition, Return, Value, content};

/// Records what happens during a run.
pub trait Record {
    /// Notes that a put was acknowledged.
    fn stored(&self, stored: &Stored);
    /// Whether a client may be told now that a disk is full.
    fn is_full(&self) -> bool;
    /// Whether the cluster may have replaced its token before the clients were given the new one.
    fn is_token_stale(&self) -> bool {
        false
    }
    /// Whether the cluster may be at a level without transactions.
    fn may_lack_transactions(&self) -> bool {
        false
    }
    /// Notes a violation.
    fn note_violation(&self, what: String);
}

/// Performs an operation; returns what the client knows of its outcome.
pub async fn perform<R: Record>(client: &Client, record: &R, name: &str, call: &Call) -> Return {
    match call {
        Call::Put { value, condition } => put(client, record, name, *value, *condition).await,
        Call::Get => get(client, record, name).await,
        Call::Delete => match client.delete(name, None).await {
            Ok(version) => Return::Removed(version),
            Err(error) => failed(record, error.kind(), &error),
        },
        Call::Require(_) => transact(client, record, &[(name, call.clone())]).await.remove(0),
    }
}

/// Performs puts, deletes and conditions as one transaction; returns what the client knows of the outcome of each.
pub async fn transact<R: Record>(client: &Client, record: &R, parts: &[(&str, Call)]) -> Vec<Return> {
    let mut transaction = client.transaction();
    for (name, call) in parts {
        match *call {
            Call::Put { value, condition } => transaction.put_bytes(
                name,
                content::of(value),
                PutOptions { condition: convert(condition), attributes: None },
            ),
            Call::Delete => transaction.delete(name, None),
            Call::Require(condition) => {
                transaction.require(name, convert(condition).expect("it requires something"))
            }
            Call::Get => unreachable!("a transaction reads nothing"),
        };
    }
    let result = transaction.commit(&Silent).await;
    result.iter().flat_map(|committed| &committed.stored).for_each(|stored| record.stored(stored));
    let outcome = |(name, call): &(&str, Call)| match (&result, call) {
        (Ok(committed), Call::Put { .. }) => Return::Written(committed.version),
        (Ok(_), _) => Return::Committed,
        (Err(TransactionError::Condition { name: cause, .. }), _) if cause != name => Return::Failed,
        (Err(TransactionError::Condition { .. }), Call::Delete) => Return::Nothing,
        (Err(TransactionError::Condition { .. }), _) => Return::ConditionFailed,
        (Err(TransactionError::NoSpace { .. }), _) if record.is_full() => Return::Failed,
        (Err(TransactionError::Unsupported { .. }), _) if record.may_lack_transactions() => Return::Failed,
        (Err(error), _) => failed(record, error.kind(), error),
    };
    parts.iter().map(outcome).collect()
}

fn convert(condition: Condition) -> Option<gossamer_client::Condition> {
    match condition {
        Condition::None => None,
        Condition::IfAbsent => Some(gossamer_client::Condition::IfAbsent),
        Condition::IfVersion(version) => Some(gossamer_client::Condition::IfVersion(version)),
    }
}

async fn put<R: Record>(
    client: &Client,
    record: &R,
    name: &str,
    value: Value,
    condition: Condition,
) -> Return {
    let options = PutOptions { condition: convert(condition), ..PutOptions::default() };
    match client.put_bytes(name, content::of(value), options).await {
        Ok(stored) => {
            record.stored(&stored);
            Return::Written(stored.version)
        }
        Err(PutError::Condition { .. }) => Return::ConditionFailed,
        Err(PutError::NoSpace { .. }) if record.is_full() => Return::Failed,
        Err(error) => failed(record, error.kind(), &error),
    }
}

async fn get<R: Record>(client: &Client, record: &R, name: &str) -> Return {
    match client.get_bytes(name, content::MAX_BYTES as u64).await {
        Ok((info, bytes)) => match content::value(&bytes) {
            Some(value) => Return::Found { version: info.version, value },
            None => {
                record.note_violation(format!("{name} version {} has bytes that nobody wrote", info.version));
                Return::Failed
            }
        },
        // The file was replaced during each attempt to read it, so the client has seen nothing.
        Err(GetError::Replaced(_)) => Return::Failed,
        Err(error) => failed(record, error.kind(), &error),
    }
}

fn failed(record: &impl Record, kind: Kind, error: &dyn std::error::Error) -> Return {
    tracing::info!(?kind, %error, "failed");
    match kind {
        Kind::NotFound => Return::Nothing,
        Kind::Unavailable => Return::Failed,
        Kind::Unknown => Return::Unknown,
        Kind::Refused if record.is_token_stale() => Return::Unknown,
        // No other fault gets a client refused, and none breaks the source of an upload.
        Kind::Failed | Kind::Usage | Kind::Condition | Kind::Refused => {
            record.note_violation(format!("an error that no fault explains: {error}"));
            Return::Unknown
        }
    }
}
