//! Translates messages that were written for the command line, so that they lead to the screens of the web UI instead (ADR 156).
//!
//! # Invariant
//! A message without one of the listed phrases stays as it is. So a command remains wherever the web UI cannot do the job.

/// A phrase, and what takes its place. A `*` in the phrase stands for any text without a backtick.
pub(crate) type Translation = (&'static str, &'static str);

/// A phrase comes before the shorter ones that it contains.
const COMMANDS: &[Translation] = &[
    // Files
    ("; `gossamer ls` lists the existing files", ""),
    ("check it with `gossamer stat` before", "check it before"),
    ("; `gossamer stat` shows what is there now", ""),
    ("`gossamer undo` restores", "“Deleted files” restores"),
    // Health
    ("; see `gossamer status`", "; see the Cluster screen"),
    ("`gossamer status` says", "the Cluster screen says"),
    ("run `gossamer status` with the token to see its name", "see its name under Shares"),
    // Machines
    (
        "run `gossamer up` on a new machine, then `gossamer node remove *`",
        "add a new machine, then remove this one",
    ),
    ("run `gossamer up` on one more", "add one more"),
    ("run `gossamer up` on two other", "add two other"),
    ("run `gossamer node remove *`", "remove it under Machines"),
    ("drained before `gossamer node remove`", "drained before it is removed"),
    ("`gossamer node remove *`", "remove it under Machines"),
    ("`gossamer node drain *` first", "drain it first"),
    ("add another with `gossamer disk add`", "add another under Machines"),
    ("run `gossamer disk list` there", "see its disks under Machines"),
    ("`gossamer disk add *` tries it again", "“Try again” under Machines uses it again"),
    ("`gossamer disk remove --lost *` there", "give it up under Machines"),
    // Alerts
    ("smtps:// with --to", "smtps:// for mail"),
    ("give the user with --user, which asks for the password", "fill in User and Password"),
    // Storage
    ("write off for none", "leave the field empty for none"),
    ("discard it with `gossamer purge`", "purge it under Storage"),
    ("remove files and `gossamer purge`", "remove files and purge them under Storage"),
    ("raise it with `gossamer quota set`", "raise it under Storage"),
    ("have it raised with `gossamer quota set`", "have it raised"),
    ("`gossamer quota ls` shows", "the Storage screen shows"),
    ("`gossamer quota rm` removes one", "remove one under Storage"),
    ("`gossamer snapshot rm` removes one", "remove one first"),
    (" with `gossamer snapshot rm`", ""),
    (" (`gossamer snapshot ls`)", ""),
    ("with `gossamer snapshot schedule`", "under Storage"),
    ("`gossamer bucket * --keep 3d` turns it on", "it can be turned on under Storage"),
    // Backups
    ("add a backup with `gossamer backup add`", "add a backup"),
    ("run `gossamer backup add`, or ", "add a backup, or run "),
    ("`gossamer backup run *` shows", "the Backups screen shows"),
    ("run `gossamer backup run *`", "run it under Backups"),
    // Shares
    ("`gossamer share --list` shows", "the Shares screen shows"),
    ("with `gossamer connect smb`", "under Connect"),
    ("from `gossamer connect smb` or the web UI", "from Connect"),
    // People and alerts
    ("; `gossamer group ls` lists them", ""),
    ("; `gossamer alert ls` lists them", ""),
    ("`gossamer alert test *` tries", "“Test” under Alerts tries"),
    ("; `gossamer key add` creates one", ""),
    ("; `gossamer invite` makes one", "; invite them first"),
    (", which `gossamer invite * --reset` makes", ""),
    ("`gossamer invite NAME --own /` gives you one", "invite yourself under People"),
    ("`gossamer session end ID` ends one", "end one under Account"),
    ("see `gossamer session ls`", "end some under People"),
    ("run `gossamer key adopt LINK` with the token", "adopt it under People with the token"),
    // Settings
    ("`gossamer config set keep 3d` turns it on", "the setting `keep` turns it on"),
    ("`gossamer config set keep 0` turns", "setting `keep` to 0 turns"),
    ("run `gossamer config set voters 3`", "set `voters` to 3 under Settings"),
    ("run `gossamer config set mdns on`", "turn `mdns` on under Settings"),
    ("run `gossamer config set encrypted-disks off`", "turn `encrypted-disks` off under Settings"),
    ("with `gossamer config set`", "under Settings"),
];

/// Replaces the commands in a message, as far as the web UI can do their jobs.
pub fn replace_commands(message: &str) -> String {
    translate(message, COMMANDS)
}

pub(crate) fn translate(message: &str, translations: &[Translation]) -> String {
    let mut message = message.to_owned();
    for (phrase, replacement) in translations {
        message = match phrase.split_once('*') {
            Some((start, end)) => replace_between(&message, start, end, replacement),
            None => message.replace(phrase, replacement),
        };
    }
    message
}

/// Replaces each stretch from `start` to `end`, with these two, unless it has a backtick in between.
fn replace_between(message: &str, start: &str, end: &str, replacement: &str) -> String {
    let mut pieces = message.split(start);
    let mut replaced = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        match piece.split_once(end) {
            Some((between, rest)) if !between.contains('`') => replaced.extend([replacement, rest]),
            _ => replaced.extend([start, piece]),
        }
    }
    replaced
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::phrase_check::{list_unused, read_messages};

    /// A reworded message needs a new phrase, or the web UI would send people to a terminal.
    #[test]
    fn each_phrase_occurs_in_a_message() {
        let messages = read_messages(&[
            "base/records/src",
            "client/src",
            "cluster-node/src",
            "files/actions/src",
            "gateways/web/src",
            "machine/src",
            "proto/src",
            "storage/src",
        ]);
        assert_eq!(list_unused(messages, COMMANDS), [""; 0]);
    }

    #[test]
    fn only_commands_with_a_screen_are_replaced() {
        let off = "undo is off there; `gossamer bucket photos/ --keep 3d` turns it on";
        assert_eq!(replace_commands(off), "undo is off there; it can be turned on under Storage");
        for stays in [
            "run `gossamer rescue` there, then `gossamer up --new`",
            "`gossamer backup run usb` fails, and `dmesg` shows why",
        ] {
            assert_eq!(replace_commands(stays), stays);
        }
    }
}
