//! Data from pipes and from commands. The end of the stream alone does not prove that it is complete.

use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process, test_kill_process};

use super::User;
use crate::cluster::wait;
use crate::content::{self, MIB};
use crate::program::finish;

/// A shell command in which `$G` is the program under test.
fn shell(user: &User, line: &str) -> Child {
    let mut shell = Command::new("bash");
    shell.args(["-c", line]).current_dir(user.path("")).env("G", env!("CARGO_BIN_EXE_gossamer"));
    shell.env("GOSSAMER_QUEUE", user.cluster.queue_addrs());
    shell.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// The output of a command is stored only if it exits with code 0. Nothing is stored if it writes something, little or much, and
/// then fails, closes its output long before it fails, is killed, or does not exist. The existing file stays.
#[test]
fn only_what_succeeds() {
    let user = User::new();
    let name = "commands/dump";
    user.feed(&["put", "-", name], b"the last good one").ok();
    for (command, why) in [
        (&["sh", "-c", "echo half; exit 3"][..], "sh failed (exit status: 3)"),
        (&["sh", "-c", "head -c 3000000 /dev/zero; exit 1"], "exit status: 1"),
        (&["sh", "-c", "echo all of it; exec >&-; sleep 0.3; exit 4"], "exit status: 4"),
        (&["sh", "-c", "echo half; kill -9 $$"], "SIGKILL"),
        (&["false"], "false failed"),
        (&["true"], "was empty"),
        (&["no-such-program", "x"], "no-such-program cannot be started"),
        (&["/"], "cannot be started"),
    ] {
        let ran = user.run(&[&["put", name, "--"], command].concat()).fails(1, why);
        assert!(ran.stderr.contains(name), "{}", ran.stderr);
        assert_eq!(user.run(&["cat", name]).ok().text(), "the last good one", "{command:?}");
    }
    let large = content::bytes(7_000, 5 * MIB);
    std::fs::write(user.path("large"), &large).unwrap();
    for command in [&["cat", "large"][..], &["sh", "-c", "cat large -- /dev/null"]] {
        let put = user.run(&[&["put", "--json", name, "--"], command].concat()).ok().json();
        assert_eq!((&put[0]["name"], put[0]["size"].as_u64()), (&name.into(), Some(5 * MIB as u64)));
        assert!(user.run(&["cat", name]).ok().stdout == large);
    }
    // The command gets the standard input of `put`, and its error messages are passed on.
    let ran = user.feed(&["put", name, "--", "sh", "-c", "tr a-z A-Z; echo careful >&2"], b"small").ok();
    assert!(ran.stderr.contains("careful"), "{}", ran.stderr);
    assert_eq!(user.run(&["cat", name]).ok().text(), "SMALL");
    user.run(&["put", "--if-absent", name, "--", "echo", "x"]).fails(4, name);
    user.run(&["put", "-r", name, "--", "echo", "x"]).fails(2, "-r");
    user.run(&["put", "-n", name, "--", "touch", "touched"]).ok();
    assert!(!user.path("touched").exists(), "a dry run starts nothing");
}

/// `--` still ends the options, so that names may begin with a dash.
#[test]
fn dashes() {
    let user = User::new();
    std::fs::write(user.path("-file"), "dash").unwrap();
    std::fs::write(user.path("file"), "plain").unwrap();
    assert_eq!(user.run(&["put", "--", "-file"]).ok().text(), "files/-file\n");
    assert_eq!(user.run(&["put", "--", "-file", "dashes/a"]).ok().text(), "dashes/a\n");
    assert_eq!(user.run(&["put", "file", "--", "-name"]).ok().text(), "files/-name\n");
    user.run(&["put", "--to", "dashes/b/", "file", "--", "-file"]).ok();
    assert_eq!(user.feed(&["put", "-", "--", "dashes/c"], b"piped").ok().text(), "dashes/c\n");
    user.feed(&["put", "file", "-", "dashes/"], b"piped").fails(2, "standard input needs a name");
    for (name, content) in
        [("-name", "plain"), ("dashes/a", "dash"), ("dashes/b/-file", "dash"), ("dashes/c", "piped")]
    {
        assert_eq!(user.run(&["cat", "--", name]).ok().text(), content, "{name}");
    }
    // A folder can have the name that otherwise means standard input.
    std::fs::create_dir(user.path("-")).unwrap();
    std::fs::write(user.path("-/file"), "within").unwrap();
    user.run(&["put", "-r", "-", "dashes/d"]).ok();
    assert_eq!(user.run(&["cat", "dashes/d/file"]).ok().text(), "within");
}

/// An empty stream, whatever it comes from, creates a file, or replaces an empty one. It replaces a file with content only if that is
/// explicitly allowed, or if the stream is a regular file.
#[test]
fn empty() {
    let user = User::new();
    let size = |name: &str| user.run(&["stat", "--json", name]).ok().json()[0]["size"].as_u64().unwrap();
    let version = |name: &str| user.run(&["stat", "--json", name]).ok().json()[0]["version"].to_string();
    for _ in 0..2 {
        user.feed(&["put", "-", "empty/new"], b"").ok();
        user.run(&["put", "empty/made", "--", "true"]).ok();
    }
    assert_eq!((size("empty/new"), size("empty/made")), (0, 0));
    let name = "empty/full";
    user.feed(&["put", "-", name], b"full").ok();
    assert!(Command::new("mkfifo").arg(user.path("pipe")).status().unwrap().success());
    let shell = |line: &str| finish(shell(&user, line));
    for line in [
        "false | $G put - empty/full",
        "false | $G put /dev/stdin empty/full",
        "$G put <(false) empty/full",
        "false > pipe & $G put pipe empty/full",
        "$G put - empty/full <&-",
        "$G put - empty/full --if-version $($G stat --json empty/full | sed 's/.*\"version\":\\([0-9]*\\).*/\\1/')",
    ] {
        let ran = shell(line).fails(1, "--allow-empty");
        assert!(ran.stderr.contains("empty/full was not replaced"), "{line}: {}", ran.stderr);
        assert_eq!(size(name), 4, "{line}");
    }
    user.feed(&["put", "-", name, "--if-absent"], b"").fails(4, name);
    user.feed(&["put", "-", name, "--if-version", "1"], b"").fails(4, name);
    // The same pipes with some data are stored.
    shell("$G put <(echo more) empty/full").ok();
    assert_eq!(size(name), 5);
    user.feed(&["put", "-", name, "--allow-empty", "--if-version", &version(name)], b"").ok();
    assert_eq!(size(name), 0);
    // The shell passes the file itself as standard input, so the input is known to be really empty.
    std::fs::write(user.path("nothing"), "").unwrap();
    shell("$G put <(echo more) empty/full && $G put - empty/full < nothing").ok();
    assert_eq!(size(name), 0);
}

/// SIGTERM and Ctrl-C also end the command and its children; nothing is stored.
#[test]
fn stopped() {
    let user = User::new();
    for (signal, code) in [(Signal::TERM, 143), (Signal::INT, 130)] {
        // Without a terminal, as when `cron` starts it.
        let script = "sleep 1000 & echo $! > started; echo half; wait";
        let child = shell(&user, &format!("exec setsid $G put stopped/command -- sh -c '{script}'"));
        let started = wait("the command to begin", || {
            std::fs::read_to_string(user.path("started")).ok()?.trim().parse().ok()
        });
        let started = Pid::from_raw(started).unwrap();
        kill_process(Pid::from_child(&child), signal).unwrap();
        finish(child).fails(code, "interrupted");
        wait("what it has started to end", || is_gone(started).then_some(()));
        user.run(&["stat", "stopped/command"]).fails(3, "stopped/command");
        std::fs::remove_file(user.path("started")).unwrap();
    }
}

/// Whether a process has ended. It may remain as a zombie if its new parent has not waited for it.
fn is_gone(pid: Pid) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero())).unwrap_or_default();
    test_kill_process(pid).is_err() || stat.contains(") Z ")
}
