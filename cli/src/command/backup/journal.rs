//! The files that SQLite keeps beside a database. It applies a journal to whichever database has the matching name, so one from another
//! moment damages it.
//!
//! # What it does not guarantee
//! - Journals are known by their names, and only those of SQLite.

/// A write-ahead log, and a rollback journal.
const JOURNAL_ENDINGS: [&str; 2] = ["-wal", "-journal"];
/// The index of a write-ahead log, which SQLite rebuilds.
const INDEX_ENDING: &str = "-shm";

/// Returns the database of which this would be a journal.
pub(super) fn database_of(name: &str) -> Option<&str> {
    JOURNAL_ENDINGS.iter().find_map(|ending| name.strip_suffix(ending))
}

/// Returns the names that the journals of a database would have.
pub(super) fn journals_of(database: &str) -> [String; 2] {
    JOURNAL_ENDINGS.map(|ending| format!("{database}{ending}"))
}

/// Returns the database to which a file belongs, or else the name itself.
pub(super) fn owner_of(name: &str) -> &str {
    database_of(name).or_else(|| name.strip_suffix(INDEX_ENDING)).unwrap_or(name)
}

/// Whether `name` is that of the database, or of a file that belongs to it.
pub(super) fn is_part_of(name: &str, database: &str) -> bool {
    name == database || owner_of(name) == database
}
