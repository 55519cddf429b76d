//! What to tell the user when a signal interrupts a command.

use crate::args::{Command, History, PeopleCommand};

pub(super) const PARTLY_DONE: &str =
    "interrupted; what was in progress may still finish; run the same command again for the rest";

pub(super) fn message(command: &Command) -> &'static str {
    match command {
        Command::Put(put) if !put.tree.recursive && put.paths.len() + usize::from(put.to.is_some()) < 3 => {
            "interrupted; probably nothing was stored; run the same command again to resume"
        }
        Command::Put(_) | Command::Sync(_) => "interrupted; run the same command again to resume",
        Command::Pair(_) => "interrupted; the next run resumes from here",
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
            "interrupted; the folder may be only partly restored; repeat the command, with the log index above in place of a time"
        }
        Command::History(History::Undo(_)) => {
            "interrupted; files may still be restored, see `gossamer ls --versions`"
        }
        Command::Bench(_) => "interrupted; `gossamer rm -r bench/` removes what was stored",
        Command::Rm(_) => "interrupted; the files may still be removed, see `gossamer ls`",
        Command::Recover(_) => "interrupted; the cluster may still be recovered, see `gossamer status`",
        Command::Config(_) => "interrupted; the setting may still be changed, see `gossamer config`",
        Command::Key(_) => "interrupted; the key may still be changed, see `gossamer key ls`",
        Command::OfPeople(PeopleCommand::Group(_)) => {
            "interrupted; the group may still be changed, see `gossamer group ls`"
        }
        Command::OfPeople(PeopleCommand::Admin(_)) => {
            "interrupted; the person may still be changed, see `gossamer admin ls`"
        }
        Command::OfPeople(PeopleCommand::Provider(_)) => {
            "interrupted; the provider may still be changed, see `gossamer provider show`"
        }
        Command::Alert(_) => "interrupted; alerts may still be changed, see `gossamer alert ls`",
        Command::Hook(_) => "interrupted; the hook may still be changed, see `gossamer hook ls`",
        Command::Mirror(_) => "interrupted; the mirror may still be changed, see `gossamer mirror ls`",
        #[cfg(feature = "servers")]
        Command::OfServers(command) => super::server_command::describe_interruption(command),
        _ => "interrupted",
    }
}
