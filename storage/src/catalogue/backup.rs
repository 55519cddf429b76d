//! Which rows a backup has, and how they become the catalogue of a restored cluster.
//!
//! # Invariants
//! - A kind of row that is not named here is saved and restored unchanged.
//! - A restored catalogue offers no moment before the backup, except snapshots, and executes no operation that was sent before it.

use bytes::Bytes;
use gossamer_records::{level, v1};
use prost::Message;

use super::digest::Digest;
use super::rows::timeline::Timeline;
use super::rows::{bucket, client_key, file, globals, message, old, token, versioned};
use super::{AppliedState, Catalogue};
use crate::kv::backend::BackendError;
use crate::position::Position;

/// A key and its value.
pub type Row = (Bytes, Bytes);

/// The state that an export has seen.
#[derive(Clone, Copy, Debug)]
pub struct Exported {
    /// The last applied entry.
    pub at: Position,
    /// The level of the rows.
    pub level: u32,
}

/// A current or old record in a backup.
#[derive(Clone, Debug)]
pub struct SavedRecord {
    /// The name of its file.
    pub name: String,
    /// The record.
    pub record: v1::FileRecord,
    /// Otherwise it is an S3 version, or part of a snapshot.
    pub is_current: bool,
}

impl SavedRecord {
    /// Returns the record in a row, if it has one.
    pub fn of((key, value): Row) -> Result<Option<Self>, BackendError> {
        let (name, record, is_current) = match key.first() {
            Some(&file::KIND) => (file::name(&key)?, file::decode(value)?, true),
            Some(&old::KIND) => (versioned::parts(&key)?.0, old::decode(value)?.record, false),
            _ => return Ok(None),
        };
        Ok(Some(SavedRecord { name: name.to_owned(), record, is_current }))
    }
}

impl Catalogue {
    /// Passes on the rows for a backup, in order and as of one entry.
    pub fn export<E: From<BackendError>>(
        &self,
        mut save: impl FnMut(Row) -> Result<(), E>,
    ) -> Result<Exported, E> {
        let (mut frozen, mut digest) = (self.freeze()?, Digest::default());
        for row in &mut frozen {
            let row = row?;
            digest.add(&row.0, &row.1);
            if is_saved(&row)? {
                save(row)?;
            }
        }
        if digest.to_bytes() != frozen.digest() {
            return Err(BackendError::Row("they do not match their digest".to_owned()).into());
        }
        Ok(Exported { at: frozen.applied().at.unwrap_or_default(), level: frozen.level() })
    }

    /// Replaces all rows by those that were exported at the moment `saved`. The log continues after `at`, without any member.
    pub fn import<E: From<BackendError>>(
        &self,
        saved: v1::Moment,
        at: Position,
        rows: impl Iterator<Item = Result<Row, E>>,
    ) -> Result<(), E> {
        let rows = rows.map(|row| Ok(restored(row?, saved)?));
        self.replace_checked(AppliedState { at: Some(at), ..AppliedState::default() }, None, rows)
    }
}

fn is_saved((key, value): &Row) -> Result<bool, BackendError> {
    Ok(match key[..] {
        // Undo: its queues, the timeline, and the counters of bursts.
        [b'e', b'u', ..] | [b'd' | b'y', ..] => false,
        [old::KIND, ..] => old::decode(value.clone())?.retainer != old::Retainer::Undo,
        // The machines, with their keys and backup jobs.
        [b'k' | b'm' | b'q' | b'r' | b's' | b't', ..] => false,
        // Shared references, which count the records of undo, too.
        [b'g', b's', ..] => false,
        // The placement names those machines.
        [b'a', b'p'] => false,
        // Refresh tokens, which are outdated within the hour, and which a rehearsal must not redeem.
        [b'g', b'r', ..] => false,
        // Remembered operations.
        [b'o', ..] => false,
        _ => true,
    })
}

/// Makes a row agree with the absence of those that were not saved.
fn restored((key, value): Row, saved: v1::Moment) -> Result<Row, BackendError> {
    let index = saved.index;
    let without_undo = |all: Option<v1::Retained>| all.map(|all| v1::Retained { undo: None, ..all });
    let value = match key[..] {
        _ if key == globals::KEY => {
            let all = globals::decode(Some(value))?;
            let timeline = Timeline {
                horizon: index,
                last: index,
                has_untimed_changes: true,
                restored: if all.level() >= level::ROLLBACK { index } else { 0 },
                ..Timeline::default()
            };
            globals::Globals {
                floor: index,
                opened_at: index,
                operations: 0,
                partnership: None,
                oldest_generation: all.generation,
                timeline: Some(timeline),
                retained: without_undo(all.retained),
                ..all
            }
            .encode_to_vec()
        }
        _ if key == token::KEY => {
            let mut token = token::decode(Some(value))?;
            token.queue_servers.clear();
            token.original_keys.clear();
            token.encode_to_vec()
        }
        [file::KIND, ..] => file::unshared(file::decode(value)?).encode_to_vec(),
        [old::KIND, ..] => {
            let old = old::decode(value)?;
            old::Old { record: file::unshared(old.record), ..old }.encode().into()
        }
        [bucket::KIND, ..] => {
            let mut bucket: v1::BucketHistory = message(value, "a bucket")?;
            (bucket.horizon, bucket.horizon_ms) = (index, saved.unix_ms);
            bucket.set_shortening(v1::Shortening::None);
            bucket.retained = without_undo(bucket.retained);
            bucket.encode_to_vec()
        }
        [client_key::KIND, ..] => {
            let (_, mut record) = client_key::decode(&key, value.clone())?;
            let Some(binding) = &mut record.binding else { return Ok((key, value)) };
            binding.has_refresh_token = false;
            if binding.suspension() == v1::Suspension::None {
                binding.set_suspension(v1::Suspension::Unconfirmed);
            }
            record.encode_to_vec()
        }
        [client_key::LOGINS_KIND, ..] => {
            // Login sessions and invitations may have been ended or spent since.
            let (_, mut logins) = client_key::decode_logins(&key, &value)?;
            logins.children.retain(|child| child.kind() == v1::ChildKind::S3 || child.protocol().is_some());
            logins.encode_to_vec()
        }
        [b'x', ..] => {
            // The reader of a temporary snapshot is gone. The leader passes its records on to older snapshots, or drops them.
            let mut snapshot: v1::FolderSnapshot = message(value, "a snapshot")?;
            snapshot.is_removed |= snapshot.name.is_empty();
            snapshot.encode_to_vec()
        }
        _ => return Ok((key, value)),
    };
    Ok((key, value.into()))
}
