//! `gossamer --help`, which groups the commands by task. clap has only one heading for all of them.

use clap::error::{ContextKind, ErrorKind};
use clap::{Command, Error};

/// Each heading with its commands.
const TASKS: [(&str, &str); 9] = [
    ("Get started", "up demo dev login logout connect"),
    (
        "Work with files",
        "put get sync pair cat ls du find stat mkdir cp mv rm uploads mount mounts share volumes",
    ),
    ("Restore files", "undo rollback snapshot backup bucket purge recover rescue"),
    ("Manage access", "access key group admin invite provider link session token trust audit"),
    ("Follow changes and messages", "watch hook mirror sub pub chat relay"),
    ("Check the cluster", "status alert doctor verify nodes tree clusters ping discover bench"),
    ("Configure the cluster", "config quota disk node queue drip"),
    ("Replace MinIO", "server import"),
    ("Set up the shell", "completions man"),
];

/// Replaces the list of commands in the help of the program.
pub(super) fn grouped(program: Command) -> Command {
    let (header, literal) = (program.get_styles().get_header(), program.get_styles().get_literal());
    let width = program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in TASKS {
        let commands: Vec<_> = names.split(' ').filter_map(|name| program.find_subcommand(name)).collect();
        if !commands.is_empty() {
            template += &format!("\n{header}{task}:{header:#}\n");
        }
        for command in commands {
            let (name, about) = (command.get_name(), command.get_about().unwrap_or_default());
            template += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    program.help_template(template)
}

/// Replaces the error for a command that only the program with its servers has.
pub(super) fn explain_absent(error: Error) -> Error {
    let Some(name) = error.get(ContextKind::InvalidSubcommand).map(ToString::to_string) else { return error };
    let is_listed = TASKS.iter().flat_map(|(_, names)| names.split(' ')).any(|listed| listed == name);
    if !is_listed || <super::Command as clap::Subcommand>::has_subcommand(&name) {
        return error;
    }
    let why = format!(
        "`gossamer {name}` needs Linux, and the program with its servers. This one is only a client\n"
    );
    Error::raw(ErrorKind::InvalidSubcommand, why)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::args::Arguments;

    #[test]
    fn each_command_is_listed_once() {
        let mut program = grouped(Arguments::command());
        for line in program.render_help().to_string().lines() {
            assert!(line.chars().count() <= crate::show::width::COLUMNS, "{line}");
        }
        let shown = program.get_subcommands().filter(|command| !command.is_hide_set());
        let mut commands: Vec<_> = shown.map(Command::get_name).collect();
        let mut listed: Vec<_> = TASKS.iter().flat_map(|(_, names)| names.split(' ')).collect();
        commands.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, commands);
    }
}
