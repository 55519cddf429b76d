//! What to tell the user when a signal interrupts a command.

use crate::args::{BackupAction, Command, History, Node, NodeAction};

pub(super) fn message(command: &Command) -> &'static str {
    const PARTLY_DONE: &str =
        "interrupted; what was in progress may still finish; run the same command again for the rest";
    match command {
        Command::Put(put) if !put.tree.recursive && put.paths.len() + usize::from(put.to.is_some()) < 3 => {
            "interrupted; probably nothing was stored; run the same command again to resume"
        }
        Command::Put(_) | Command::Sync(_) | Command::Import(_) | Command::Rescue(_) => {
            "interrupted; run the same command again to resume"
        }
        Command::Get(_) => {
            "interrupted; run the same command again to resume (the beginning of a large file is kept in a hidden .part file)"
        }
        Command::Cp { .. } | Command::Mv(_) | Command::History(History::Purge(_)) => PARTLY_DONE,
        Command::Rm(rm) if rm.recursive => PARTLY_DONE,
        // For a single file, a second `undo` would take back the first.
        Command::History(History::Undo(undo))
            if undo.since.is_some() || undo.names.iter().all(|name| name.ends_with('/')) =>
        {
            PARTLY_DONE
        }
        Command::History(History::Rollback(_)) => {
            "interrupted; the folder may be a mixture; repeat the command, with the log index above in place of a time"
        }
        Command::History(History::Undo(_)) => {
            "interrupted; files may still be brought back, see `gossamer ls --versions`"
        }
        Command::Backup(action) => match **action {
            BackupAction::Run { .. } => "interrupted; the backup goes on, see `gossamer backup ls`",
            BackupAction::Get(_) | BackupAction::Restore(_) => {
                "interrupted; run the same command again to resume"
            }
            BackupAction::Put(_) => {
                "interrupted; the folder may be a mixture; run the same command again for the rest"
            }
            BackupAction::Refill(_) => PARTLY_DONE,
            _ => "interrupted",
        },
        Command::Bench(_) => "interrupted; `gossamer rm -r bench/` removes what was stored",
        Command::Rm(_) => "interrupted; the files may still be removed, see `gossamer ls`",
        Command::Recover(_) => "interrupted; the cluster may still be recovered, see `gossamer status`",
        Command::Node(Node { action: Some(NodeAction::Drain(_)), .. }) => {
            "interrupted; the cluster goes on with it, see `gossamer nodes`"
        }
        Command::Node(_) => "interrupted; the node may still be removed, see `gossamer nodes`",
        Command::Config(_) => "interrupted; the setting may still be changed, see `gossamer config`",
        Command::Disk(_) => "interrupted; the node goes on with the change, see `gossamer disk list`",
        Command::Key(_) => "interrupted; the key may still be changed, see `gossamer key ls`",
        Command::Hook(_) => "interrupted; the hook may still be changed, see `gossamer hook ls`",
        Command::Mirror(_) => "interrupted; the mirror may still be changed, see `gossamer mirror ls`",
        Command::Token(_) | Command::Queue(_) => {
            "interrupted; the token may still be replaced, see `gossamer token`"
        }
        _ => "interrupted",
    }
}
