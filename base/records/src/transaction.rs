//! Transactions: puts, deletions and conditions in one bucket that apply together or not at all (ADR 138).
//!
//! The client, the leader and apply all check a transaction with [`check`](v1::Transaction::check).
//!
//! # Invariants
//! - A name occurs once among the changes and the conditions on names. So their order makes no difference.
//! - A request is measured before it is decoded, because an empty change takes a hundred times its bytes in memory.

use std::collections::BTreeSet;

use bytes::Bytes;
use prost::Message;

use crate::history::bucket_of;
use crate::level::parts as split_fields;
use crate::limits::{TRANSACTION_BYTES, TRANSACTION_FOLDERS, TRANSACTION_PARTS};
use crate::name::{self, NameError};
use crate::v1::{self, RevisionKind, command::Kind};

/// The numbers of `changes` and `folders` in `Transaction`, and that of `exceptions` in `FolderCondition`.
const CHANGES_FIELD: u32 = 1;
const FOLDERS_FIELD: u32 = 3;
const EXCEPTIONS_FIELD: u32 = 2;
/// Stands for bytes that are no field. They hide the rest of their message, which the decoder might read all the same.
const DAMAGED_FIELD: u32 = 0;
/// The numbers of `put`, `commit` and `remove` in `Command`. None of these messages has a list.
const CHANGE_FIELDS: [u32; 3] = [2, 3, 4];

/// Why a transaction can never apply.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    /// It has no part.
    #[error("it has no parts")]
    Empty,
    /// It has so many parts.
    #[error("it has {0} parts; at most {TRANSACTION_PARTS} are allowed")]
    TooManyParts(usize),
    /// It has so many conditions on folders.
    #[error("it has conditions on {0} folders; at most {TRANSACTION_FOLDERS} are allowed")]
    TooManyFolders(usize),
    /// Its request has so many bytes.
    #[error("its names and lists of chunks take {0} bytes; at most {TRANSACTION_BYTES} are allowed")]
    TooLarge(usize),
    /// A name is invalid.
    #[error(transparent)]
    Name(#[from] NameError),
    /// Two parts have this name.
    #[error("it names {0} twice")]
    Repeated(String),
    /// This name is not in the bucket of the first part.
    #[error("{0} is in another bucket than its other parts")]
    OtherBucket(String),
    /// A condition on a folder has this name.
    #[error("{0} is not the name of a folder, which ends with a slash")]
    NotFolder(String),
    /// This exception is not below the folder of its condition.
    #[error("the exception {0:?} is not below its folder")]
    Exception(String),
    /// A change is of another kind.
    #[error("it can only store whole files and delete them")]
    Change,
    /// The request is damaged.
    #[error("it cannot be read")]
    Unreadable,
}

impl v1::Transaction {
    /// Decodes the transaction of a client, unless it exceeds a limit.
    pub fn decode_within_limits(encoded: Bytes) -> Result<Self, Invalid> {
        if encoded.len() > TRANSACTION_BYTES {
            return Err(Invalid::TooLarge(encoded.len()));
        }
        let mut parts = 0;
        for field in split_fields(&encoded) {
            let inner = || split_fields(field.content.unwrap_or_default()).map(|inner| inner.number());
            if field.number() == DAMAGED_FIELD || inner().any(|number| number == DAMAGED_FIELD) {
                return Err(Invalid::Unreadable);
            }
            if field.number() == CHANGES_FIELD && !inner().all(|number| CHANGE_FIELDS.contains(&number)) {
                return Err(Invalid::Change);
            }
            parts += 1;
            if field.number() == FOLDERS_FIELD {
                parts += inner().filter(|number| *number == EXCEPTIONS_FIELD).count();
            }
        }
        if parts > TRANSACTION_PARTS {
            return Err(Invalid::TooManyParts(parts));
        }
        Self::decode(encoded).map_err(|_| Invalid::Unreadable)
    }

    /// Returns the number of changes, conditions and exceptions.
    pub fn count_parts(&self) -> usize {
        let of_folders: usize = self.folders.iter().map(|folder| 1 + folder.exceptions.len()).sum();
        self.changes.len() + self.conditions.len() + of_folders
    }

    /// Returns the names of the changes, and those of the conditions on names.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let changed = self.changes.iter().flat_map(v1::Command::affected_names);
        changed.chain(self.conditions.iter().map(|condition| condition.name.as_str()))
    }

    /// Returns the names and folders of the conditions, which the requester has to be allowed to read.
    pub fn read_names(&self) -> impl Iterator<Item = &str> {
        let names = self.conditions.iter().map(|condition| condition.name.as_str());
        names.chain(self.folders.iter().map(|condition| condition.folder.as_str()))
    }

    /// Checks what does not depend on the state of the cluster or on the content of a put.
    pub fn check(&self, rules: &name::Rules) -> Result<(), Invalid> {
        if self.count_parts() > TRANSACTION_PARTS {
            return Err(Invalid::TooManyParts(self.count_parts()));
        }
        if self.folders.len() > TRANSACTION_FOLDERS {
            return Err(Invalid::TooManyFolders(self.folders.len()));
        }
        if !self.changes.iter().all(is_plain_change) {
            return Err(Invalid::Change);
        }
        let mut seen = BTreeSet::new();
        for name in self.names() {
            rules.check_entry(name)?;
            if !seen.insert(name) {
                return Err(Invalid::Repeated(name.to_owned()));
            }
        }
        self.folders.iter().try_for_each(|condition| check_folder(rules, condition))?;
        let mut all = self.names().chain(self.read_names());
        let bucket = bucket_of(all.next().ok_or(Invalid::Empty)?);
        match all.find(|name| bucket_of(name) != bucket) {
            Some(other) => Err(Invalid::OtherBucket(other.to_owned())),
            None => Ok(()),
        }
    }
}

/// Whether a command stores a whole file or removes one. A change in place would reach the other hard links of its file, too.
fn is_plain_change(change: &v1::Command) -> bool {
    let revision = match &change.kind {
        Some(Kind::Put(v1::PutSmall { revision, .. }) | Kind::Commit(v1::Commit { revision, .. })) => {
            revision
        }
        Some(Kind::Remove(_)) => &None,
        _ => return false,
    };
    change.operation.is_none()
        && revision
            .as_ref()
            .is_none_or(|revision| revision.kind() == RevisionKind::New && revision.hard_link.is_empty())
}

fn check_folder(rules: &name::Rules, condition: &v1::FolderCondition) -> Result<(), Invalid> {
    let v1::FolderCondition { folder, exceptions } = condition;
    if !name::is_folder(folder) {
        return Err(Invalid::NotFolder(folder.clone()));
    }
    rules.check_scope(folder)?;
    let is_below = |exception: &str| exception.strip_prefix(folder).is_some_and(|rest| !rest.is_empty());
    match exceptions.iter().find(|exception| !is_below(exception)) {
        Some(outside) => Err(Invalid::Exception(outside.clone())),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level;

    fn change(kind: Kind) -> v1::Command {
        v1::Command { operation: None, kind: Some(kind) }
    }

    fn remove(name: &str) -> v1::Command {
        change(Kind::Remove(v1::Remove { name: name.to_owned(), ..Default::default() }))
    }

    fn folder(folder: &str, exceptions: &[&str]) -> v1::FolderCondition {
        let exceptions = exceptions.iter().map(|exception| (*exception).to_owned()).collect();
        v1::FolderCondition { folder: folder.to_owned(), exceptions }
    }

    fn valid() -> v1::Transaction {
        let put = v1::PutSmall { name: "try/a".to_owned(), ..Default::default() };
        let commit = v1::Commit { name: "try/b".to_owned(), ..Default::default() };
        v1::Transaction {
            changes: vec![change(Kind::Put(put)), change(Kind::Commit(commit)), remove("try/c/")],
            conditions: vec![v1::NameCondition { name: "try/d".to_owned(), condition: None }],
            folders: vec![folder("try/", &["try/e/"])],
        }
    }

    fn read(transaction: &v1::Transaction) -> Result<v1::Transaction, Invalid> {
        v1::Transaction::decode_within_limits(transaction.encode_to_vec().into())
    }

    #[test]
    fn each_mistake_has_its_error() {
        let check = |alter: fn(&mut v1::Transaction)| {
            let mut transaction = valid();
            alter(&mut transaction);
            transaction.check(&level::newest().names)
        };
        assert_eq!(check(|_| {}), Ok(()));
        assert_eq!(check(|it| *it = v1::Transaction::default()), Err(Invalid::Empty));
        assert_eq!(check(|it| it.changes.push(remove("try/d"))), Err(Invalid::Repeated("try/d".into())));
        assert_eq!(check(|it| it.changes.push(remove("two/a"))), Err(Invalid::OtherBucket("two/a".into())));
        assert_eq!(
            check(|it| it.folders.push(folder("two/", &[]))),
            Err(Invalid::OtherBucket("two/".into()))
        );
        assert_eq!(
            check(|it| it.folders.push(folder("try/f", &[]))),
            Err(Invalid::NotFolder("try/f".into()))
        );
        assert_eq!(
            check(|it| it.folders.push(folder("try/f/", &["try/"]))),
            Err(Invalid::Exception("try/".into()))
        );
        assert_eq!(check(|it| it.folders.resize(65, folder("try/", &[]))), Err(Invalid::TooManyFolders(65)));
        assert_eq!(check(|it| it.changes.push(change(Kind::Transaction(valid())))), Err(Invalid::Change));
        assert_eq!(
            check(|it| it.changes[0].operation = Some(v1::Operation::default())),
            Err(Invalid::Change)
        );
        let internal = check(|it| it.changes.push(remove(&name::internal::settings("try"))));
        assert!(matches!(internal, Err(Invalid::Name(_))));
    }

    #[test]
    fn limits_are_checked_before_decoding() {
        let mut full = valid();
        full.folders[0].exceptions.resize(TRANSACTION_PARTS - 5, String::new());
        assert_eq!(read(&full).map(|read| read.count_parts()), Ok(TRANSACTION_PARTS));
        full.changes.push(v1::Command::default());
        assert_eq!(read(&full), Err(Invalid::TooManyParts(TRANSACTION_PARTS + 1)));
        let nested = v1::Transaction { changes: vec![change(Kind::Transaction(full))], ..valid() };
        assert_eq!(read(&nested), Err(Invalid::Change));
        let long = v1::Transaction { changes: vec![remove(&"n".repeat(TRANSACTION_BYTES))], ..valid() };
        assert_eq!(read(&long), Err(Invalid::TooLarge(long.encoded_len())));
    }

    /// Whatever is accepted of a request with any one byte changed has no other kind of change.
    #[test]
    fn damaged_requests() {
        let whole = valid().encode_to_vec();
        for (at, byte) in (0..whole.len()).flat_map(|at| (0..=u8::MAX).map(move |byte| (at, byte))) {
            let mut damaged = whole.clone();
            damaged[at] = byte;
            let Ok(read) = v1::Transaction::decode_within_limits(damaged.into()) else { continue };
            let is_known = |change: &v1::Command| {
                matches!(change.kind, None | Some(Kind::Put(_) | Kind::Commit(_) | Kind::Remove(_)))
            };
            assert!(read.changes.iter().all(is_known), "byte {at} as {byte}");
        }
    }
}
