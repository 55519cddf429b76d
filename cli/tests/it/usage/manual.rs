//! Completions, manual pages, and help without colours.

use super::run;
use crate::program::{finish, gossamer};
use std::path::Path;
use std::process::Stdio;

/// Each shell gets a completion script that knows the commands; the script for bash passes its syntax check.
#[test]
fn completions() {
    for shell in ["bash", "zsh", "fish"] {
        let script = run(&["completions", shell]).ok().text();
        for command in ["doctor", "remove"] {
            assert!(script.contains(command), "{command} is not in the script for {shell}");
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("gossamer");
    std::fs::write(&path, run(&["completions", "bash"]).ok().stdout).unwrap();
    let checked = std::process::Command::new("bash").arg("-n").arg(&path).output().unwrap();
    assert!(checked.status.success() && checked.stderr.is_empty(), "{checked:?}");
}

/// The main page is printed on standard output. With a folder, which is created if necessary, there is a
/// page for each command.
#[test]
fn pages() {
    assert!(run(&["man"]).ok().text().contains(".TH gossamer 1"));
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("share/man1");
    let said = run(&["man", folder.to_str().unwrap()]).ok().text();
    let pages = std::fs::read_dir(&folder).unwrap().count();
    assert!(said.starts_with(&format!("{pages} pages")), "{said}");
    assert!(folder.join("gossamer-node-remove.1").exists());
    let file = dir.path().join("file");
    std::fs::write(&file, "").unwrap();
    run(&["man", file.to_str().unwrap()]).fails(1, "file");
}

/// Help has colours where they are wanted, and never with NO_COLOR.
#[test]
fn no_color() {
    let help = |settings: &[(&str, &str)]| {
        let mut command = gossamer();
        command.arg("--help").env_remove("NO_COLOR").envs(settings.iter().copied());
        finish(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
            .ok()
    };
    let escape = |ran: crate::program::CommandResult| ran.stdout.contains(&0x1b);
    assert!(escape(help(&[("CLICOLOR_FORCE", "1")])));
    assert!(!escape(help(&[("CLICOLOR_FORCE", "1"), ("NO_COLOR", "1")])));
    assert!(!escape(help(&[])), "a pipe is no terminal");
}

/// No example in the help or the docs overwrites a file that could not be made again. A shell empties the target of `>` even if the command
/// then fails.
#[test]
fn examples_can_be_repeated() {
    let pages = tempfile::tempdir().unwrap();
    run(&["man", pages.path().to_str().unwrap()]).ok();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let sections = std::fs::read_dir(root.join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let folders = sections.filter(|path| path.is_dir()).chain([pages.path().to_owned(), root]);
    let files = folders.map(|folder| std::fs::read_dir(folder).unwrap());
    let mut examples = Vec::new();
    for file in files.flatten().map(|entry| entry.unwrap().path()) {
        let (begin, end) = match file.extension().and_then(|extension| extension.to_str()) {
            Some("1") => (".nf\n", ".fi\n"),
            Some("md") => ("```sh\n", "```"),
            _ => continue,
        };
        let text = std::fs::read_to_string(file).unwrap().replace("\\\n", "");
        let blocks = text.split(begin).skip(1).filter_map(|rest| rest.split(end).next());
        let quoted = text.split('`').filter(|piece| piece.starts_with("gossamer ") && !piece.contains('\n'));
        examples.extend(blocks.flat_map(str::lines).chain(quoted).map(str::to_owned));
    }
    assert!(examples.len() > 500, "{}", examples.len());
    examples.retain(|line| {
        let target = line.split_once(" > ").and_then(|(_, rest)| rest.split_whitespace().next());
        let overwrites = target
            .is_some_and(|file| !file.ends_with(".new") && !file.starts_with(char::is_numeric))
            || ["| tee ", "mkfs", "keyout", "dd if="].iter().any(|word| line.contains(word));
        overwrites
            && !["test -e ", "set -C", "gossamer completions "].iter().any(|guard| line.contains(guard))
    });
    assert!(examples.is_empty(), "{examples:#?}");
}
