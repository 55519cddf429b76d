//! Parses the commands that scripts run once per file. Only the command that was typed is defined: defining all of them, with hundreds of
//! options and their help, would slow down every start.

use std::ffi::OsString;

use clap::{ArgMatches, Args};

use super::{Common, Cp, Get, Ls, Pub, Put, Rm, Stat};

/// Adds the arguments of a command to its definition.
type Augment = fn(clap::Command) -> clap::Command;

const COMMANDS: [(&str, Augment); 8] = [
    ("cp", Cp::augment_args),
    ("get", Get::augment_args),
    ("ls", Ls::augment_args),
    ("mv", Cp::augment_args),
    ("pub", Pub::augment_args),
    ("put", Put::augment_args),
    ("rm", Rm::augment_args),
    ("stat", Stat::augment_args),
];

/// Parses a valid command line that begins with one of [`COMMANDS`]. Returns `None` for any other line, which needs the definitions of all
/// commands: errors suggest other commands, and help shows texts that are not defined here.
pub(super) fn matches(typed: &[OsString]) -> Option<ArgMatches> {
    let first = typed.get(1)?;
    let (name, augment) = COMMANDS.into_iter().find(|(name, _)| first == name)?;
    let program = Common::augment_args(clap::Command::new("gossamer"));
    program.subcommand(augment(clap::Command::new(name))).try_get_matches_from(typed).ok()
}

#[cfg(test)]
mod tests {
    use clap::{FromArgMatches, Parser};

    use super::*;
    use crate::args::Arguments;

    /// Each of these commands is parsed as if all were defined. Help, errors and other commands are not parsed here.
    #[test]
    fn the_same() {
        let words = |line: &str| -> Vec<OsString> { line.split(' ').map(OsString::from).collect() };
        let options = [
            "-r a b/ --if-absent --queue h:1 --queue i:2",
            "a b -r --exclude *.tmp --checksum --to c",
            "--bytes -vv",
            "a b -n --token-file t",
            "a/b 21 --retain --insecure",
            "a --if-version 7 --timeout 2m -q --json -- b -c",
            "a b --yes",
            "a --timeout=1.5h",
        ];
        for ((command, _), options) in COMMANDS.into_iter().zip(options) {
            let typed = words(&format!("gossamer {command} {options}"));
            let alone = Arguments::from_arg_matches(&matches(&typed).expect(command)).unwrap();
            let among_all = Arguments::try_parse_from(&typed).unwrap();
            assert_eq!(format!("{alone:?}"), format!("{among_all:?}"));
        }
        for line in ["", "put", "put --help", "put a --no", "put a -q -v", "--json put a", "up", "pu a"] {
            assert!(matches(&words(&format!("gossamer {line}"))).is_none(), "{line}");
        }
    }
}
