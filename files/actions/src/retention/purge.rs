//! What a purge drops.

use gossamer_client::history::Usage;

use crate::Consequences;
use crate::text::size;

/// The consequences of purging `what`, of which undo holds `held`.
pub fn assess_purge(what: &str, held: Usage) -> Consequences {
    Consequences {
        lines: vec![
            "these deleted and replaced files can never be restored by undo".to_owned(),
            "current files, snapshots, S3 versions and backups stay".to_owned(),
        ],
        question: Some(format!("drop {} of {what} from undo", size::versions(held))),
    }
}
