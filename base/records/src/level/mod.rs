//! Levels: what log entries and catalogue rows may contain, and how nodes apply entries.
//!
//! Nodes of different releases are members of one cluster while it is upgraded. All of them must get the same rows from the same
//! entries. So a cluster has a level, which is a number in its catalogue, and every node applies an entry by the rules of the level at
//! that entry, even if its program knows later levels. A log entry raises the level, and nothing lowers it (ADR 26).
//!
//! # Layout
//! - [`LEVELS`]: the table; a feature that changes log entries, rows or the way entries are applied adds a [`Level`]
//! - [`view()`]: a batch as it looks to a program that knows no later level; [`FIELDS`]: every field of the stored messages
//! - [`Wish`]: an operator's decision about when the level is raised
//!
//! # Invariants
//! - Each field of a stored message is in the table exactly once.

mod table;
mod view;
mod wish;

use crate::limits::{HASHES_INLINE, INLINE_BYTES, NAME_BYTES};
use crate::{name, setting};
pub use table::LEVELS;
pub use view::{FIELDS, Field, allows, view};
pub(crate) use view::{Part, parts};
pub use wish::{KEY, Wish};

/// The level at which every log begins.
pub const FIRST: u32 = 1;

/// The lowest level at which clients are served. A cluster below it rises to it first (ADR 130). So lower levels concern only stored data.
pub const OLDEST_SERVED: u32 = 4;

/// The highest level that nodes of this program offer to their cluster.
pub const HIGHEST: u32 = LEVELS.len() as u32;

/// The first level at which the log has the keys of machines, and each new token.
pub const MACHINE_KEYS: u32 = 2;

/// The first level at which people and programs have keys of their own, and noted changes name the requester.
pub const CLIENT_KEYS: u32 = 2;

/// The first level at which keys have passwords and [child keys](crate::login).
pub const LOGINS: u32 = 3;

/// The first level at which a cluster has domains below which host names stand for buckets.
pub const S3_DOMAINS: u32 = 3;

/// The first level at which only owners make objects public, and the access control list `private` outlasts a write.
pub const CLOSED_ACLS: u32 = 5;

/// The first level at which a user can lift legal holds and bypass governance.
pub const USER_OVERRIDES: u32 = 5;

/// The first level at which a `Deny` in the stored policy of a user ignores a condition that cannot apply.
pub const STRICT_DENIALS: u32 = 5;

/// The first level at which policies have conditions on the time and on the user (ADR 168).
pub const TIME_AND_USER_CONDITIONS: u32 = 5;

/// The first level at which a cluster has names, a floating address and certificate authorities.
pub const ADDRESS: u32 = 3;

/// The first level at which the log has the keys of standalone queue servers, and says whether a token has leaked.
pub const LEAKS: u32 = 3;

/// The level that a program has to know for a data folder with chunk disks.
pub const CHUNK_DISKS: u32 = 3;

/// The first level at which replaced and deleted records are retained: for undo, snapshots and S3 versions.
pub const HISTORY: u32 = 3;

/// The first level at which there are [mounts](crate::mount) and [patches](crate::patch), and folders move in one step.
pub const MOUNTS: u32 = 3;

/// The first level at which an Expire removes many expired operations.
pub const QUICK_SWEEPS: u32 = 3;

/// The first level at which a [placement](crate::placement) can spare nodes the content of large files.
pub const PLACEMENT: u32 = 3;

/// The first level at which a folder can be rolled back, and apply notes where history has gaps.
pub const ROLLBACK: u32 = 4;

/// The first level at which snapshots are taken on a schedule.
pub const SCHEDULES: u32 = 4;

/// The first level at which mounts tell where a [save](crate::save) ends.
pub const SAVES: u32 = 4;

/// The first level at which the link to a file sleeps when the file leaves its name.
pub const SLEEPING_LINKS: u32 = 4;

/// The first level at which there are [guarded links](crate::link).
pub const GUARDED_LINKS: u32 = 4;

/// The first level at which keys have [passwords for programs](crate::password).
pub const PROGRAM_PASSWORDS: u32 = 4;

/// The first level at which a receiver of alerts can have an access token.
pub const ALERT_TOKENS: u32 = 5;

/// The first level at which a receiver of alerts can be edited (ADR 162).
pub const RECEIVER_EDITS: u32 = 5;

/// The first level at which the session of an exclusive mount says whether its program should run, and why it has ended.
pub const SUPERVISION: u32 = 5;

/// The first level at which a cluster whose backups have ended can be told that it is to have none.
pub const BACKUPS_OFF: u32 = 5;

/// The first level at which the only voter has a [partner](crate::partner).
pub const PARTNERS: u32 = 5;

/// The first level at which folders have stored times, and the top of a bucket has metadata.
pub const FOLDER_TIMES: u32 = 4;

/// The first level at which a folder that is too large for one entry moves in steps.
pub const STEPPED_MOVES: u32 = 4;

/// The first level at which a file can have [several names](crate::hard_link).
pub const HARD_LINKS: u32 = 4;

/// The first level at which a rename can depend on the version of its source.
pub const CONDITIONAL_RENAMES: u32 = 4;

/// The first level at which buckets are counted, and can have a [quota](crate::quota).
pub const QUOTAS: u32 = 4;

/// The first level at which guests have only what was granted, and the clients of relays need passwords (ADR 126).
pub const CLOSED_DEFAULTS: u32 = 5;

/// The first level at which keys and links depend on their makers, and the link to a folder sleeps when that is gone (ADR 126).
pub const MAKERS: u32 = 5;

/// The first level at which there are [groups](crate::group), and groups of [users](crate::user).
pub const GROUPS: u32 = 5;

/// The first level at which people can be administrators (ADR 150).
pub const ADMINISTRATORS: u32 = 5;

/// The first level at which keys have the day of their last use.
pub const LAST_USE: u32 = 5;

/// The first level at which the record of a moved file has its former name (ADR 159).
pub const FORMER_NAMES: u32 = 5;
/// The first level at which a key has the time when it was made.
pub const KEY_CREATION_TIMES: u32 = 5;

/// The first level at which people sign in at a [provider](crate::provider).
pub const PROVIDER: u32 = 5;

/// The first level at which mounts [reserve](crate::reservation) room before they accept a write.
pub const RESERVATIONS: u32 = 5;

/// The first level at which nodes write bundles of their extents, which older programs would leave outdated (ADR 137).
pub const BUNDLES: u32 = 5;

/// The first level at which the feed has tags and ACLs that change in place, and mirrors note that they keep S3 properties.
pub const MIRRORED_PROPERTIES: u32 = 5;

/// The first level at which a node can be a far replica (ADR 134).
pub const FAR_REPLICAS: u32 = 5;

/// The first level at which every upload can store a hash tree, and not only that of a mount (ADR 171).
pub const UPLOAD_TREES: u32 = 5;

/// The first level at which there are [transactions](crate::transaction).
pub const TRANSACTIONS: u32 = 5;

/// The first level at which the put of a new file can carry a hard link (ADR 172).
pub const CARRIED_LINKS: u32 = 5;

/// The first level at which a new cluster has thirty days of undo, which give way on filling disks (ADR 139).
pub const LONG_UNDO: u32 = 5;

/// The first level at which large files can be stored in [pieces](crate::placement::Form) (ADR 143).
pub const PARITY: u32 = 5;

/// What is new in a level, and the rules that are valid in it.
#[derive(Debug)]
pub struct Level {
    /// The level's number. There are no gaps.
    pub number: u32,
    /// The first release that knows the level.
    pub program: &'static str,
    /// New fields of messages in log entries and rows: the name of the message, and the numbers of its fields.
    pub fields: &'static [(&'static str, &'static [u32])],
    /// New kinds of remembered results: the first byte of the value in an operation's row.
    pub outcomes: &'static [u8],
    /// New kinds of replicated rows: the first byte of the key.
    pub rows: &'static [u8],
    /// How entries are applied.
    pub rules: Rules,
}

/// All values that determine the effect of an entry and that a release may change. Nodes take them from here when they apply an entry,
/// never from constants.
#[derive(Debug)]
pub struct Rules {
    /// Largest content in bytes that a command may carry inline.
    pub inline_bytes: usize,
    /// Maximum number of hashes in a commit.
    pub hashes_inline: u64,
    /// Minimum number of expired rows that every entry removes.
    pub sweep_rows: usize,
    /// Which names are valid.
    pub names: name::Rules,
    /// Which settings there are, and which values they may have.
    pub settings: setting::Rules,
}

/// Returns the name of the first release that knows `level`, for messages.
pub fn program(level: u32) -> String {
    let known = LEVELS.iter().find(|known| known.number == level);
    known.map_or_else(|| "a newer gossamer".to_owned(), |known| format!("gossamer {}", known.program))
}

/// Returns the rules by which an entry is applied at `level`.
pub fn rules(level: u32) -> &'static Rules {
    let known = LEVELS.iter().rev().find(|known| known.number <= level);
    known.map_or(&LEVELS[0].rules, |known| &known.rules)
}

/// Returns the rules of the highest level. Requests are checked by them before they get into the log.
pub const fn newest() -> &'static Rules {
    &LEVELS[LEVELS.len() - 1].rules
}

const _: () = assert!(FIRST < OLDEST_SERVED && OLDEST_SERVED <= HIGHEST);
const _: () = assert!(INLINE_BYTES == newest().inline_bytes && NAME_BYTES == newest().names.name_bytes);
const _: () = assert!(HASHES_INLINE as u64 == newest().hashes_inline);

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The table has every field that can be in an entry or a row, each exactly once, and no others. No result and no kind of row is
    /// defined twice.
    #[test]
    fn whole() {
        assert!(LEVELS.iter().map(|level| level.number).eq(FIRST..FIRST + LEVELS.len() as u32));
        assert!(LEVELS.iter().all(|level| level.rules.settings.level == level.number));
        let mut listed = Vec::new();
        for (message, numbers) in LEVELS.iter().flat_map(|level| level.fields) {
            listed.extend(numbers.iter().map(|number| (*message, *number)));
        }
        let stored = &view::messages_in("LogEntry") | &view::messages_in("FileRecord");
        let mut expected: Vec<_> = FIELDS.iter().map(|field| (field.message, field.number)).collect();
        expected.retain(|(message, _)| stored.contains(message));
        expected.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, expected);
        let unique = |bytes: Vec<u8>| bytes.iter().collect::<BTreeSet<_>>().len() == bytes.len();
        assert!(unique(LEVELS.iter().flat_map(|level| level.outcomes).copied().collect()));
        assert!(unique(LEVELS.iter().flat_map(|level| level.rows).copied().collect()));
    }
}
