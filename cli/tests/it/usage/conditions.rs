//! The exit codes for failed conditions, missing files and invalid command lines.

use super::{User, run};

/// if-absent and if-version succeed or fail as they should, and a failed condition changes nothing.
#[test]
fn conditions() {
    let user = User::new();
    let name = "conditions/a";
    let version = || user.run(&["stat", "--json", name]).ok().json()[0]["version"].as_u64().unwrap();
    user.feed(&["put", "-", name, "--if-version", "1"], b"never").fails(4, "does not exist");
    user.feed(&["put", "-", name, "--if-absent"], b"first").ok();
    let first = version();
    let refused = user.feed(&["put", "-", name, "--if-absent"], b"never").fails(4, name);
    assert!(
        refused.stderr.contains(&first.to_string()),
        "it says which version is there: {}",
        refused.stderr
    );
    user.feed(&["put", "-", name, "--if-version", &(first + 1).to_string()], b"never").fails(4, name);
    user.feed(&["put", "-", name, "--if-version", &first.to_string()], b"second").ok();
    assert!(version() > first);
    user.run(&["rm", name, "--if-version", &first.to_string()]).fails(4, name);
    assert_eq!(user.run(&["cat", name]).ok().text(), "second");
    user.run(&["rm", name, "--if-version", &version().to_string()]).ok();
    user.run(&["stat", name]).fails(3, name);
    // Conditions also apply to a file that is too large to travel through the queue.
    let large = vec![7; 100_000];
    user.feed(&["put", "-", name, "--if-absent"], &large).ok();
    user.feed(&["put", "-", name, "--if-absent"], &large).fails(4, name);
}

/// A dry run fails where the real one would, and changes nothing where it would succeed.
#[test]
fn dry_runs() {
    let user = User::new();
    user.fill(["dry-runs/from/a", "dry-runs/from/b", "dry-runs/to/a"].map(str::to_owned));
    let (taken, free) = ("dry-runs/to/a", "dry-runs/to/b");
    let version = user.run(&["stat", "--json", taken]).ok().json()[0]["version"].as_u64().unwrap();
    let (right, wrong) = (version.to_string(), (version + 1).to_string());
    user.run(&["rm", "-n", taken, "--if-version", &wrong]).fails(4, &right);
    user.run(&["rm", "-n", taken, "--if-version", &right]).ok();
    user.feed(&["put", "-n", "-", taken, "--if-absent"], b"x").fails(4, taken);
    user.feed(&["put", "-n", "-", free, "--if-version", &right], b"x").fails(4, "does not exist");
    user.feed(&["put", "-n", "-", free, "--if-absent"], b"x").ok();
    user.run(&["mv", "-n", "dry-runs/from/a", taken, "--if-absent"]).fails(4, taken);
    let both =
        user.run(&["cp", "-n", "dry-runs/from/a", "dry-runs/from/b", "dry-runs/to/", "--if-absent"]).exit(1);
    assert_eq!(both.text(), format!("dry-runs/from/b -> {free}\n"));
    assert_eq!(user.all("dry-runs/to/"), [taken]);
}

/// A missing file gives exit code 3 and its name. If several files are to be removed, the existing files are still removed.
#[test]
fn not_found() {
    let user = User::new();
    for command in ["get", "cat", "stat", "rm"] {
        user.run(&[command, "missing/x"]).fails(3, "missing/x");
    }
    assert_eq!(user.files(), [""; 0], "get left nothing behind");
    for name in ["several/a", "several/c"] {
        user.feed(&["put", "-", name], b"x").ok();
    }
    let ran = user.run(&["rm", "several/a", "several/b", "several/c"]).exit(3);
    assert_eq!(ran.text(), "several/a\nseveral/c\n", "standard output has what was removed");
    let errors = ran.stderr.split("To undo").next().unwrap();
    assert!(errors.contains("several/b") && !errors.contains("several/a"), "{}", ran.stderr);
    assert_eq!(user.run(&["ls", "several/"]).ok().text(), "");
}

/// An invalid command line gives exit code 2, before any server is asked.
#[test]
fn usage() {
    for args in [
        &[][..],
        &["nonsense"],
        &["put"],
        &["put", "-"],
        &["put", "file", "name", "--if-absent", "--if-version", "1"],
        &["put", "file", "name", "--if-version", "x"],
        &["get"],
        &["ls", "/abc"],
        &["ls", "--timeout", "soon"],
        &["status", "--queue", "nonsense:x"],
        &["node", "--queue", "nonsense:x", "--dir", "/dev/null/never"],
        &["node", "--listen", "here"],
        &["dev", "--nodes", "0"],
    ] {
        run(args).fails(2, "");
    }
}

/// Every command prints help on standard output, with an example and within 80 columns.
#[test]
fn help() {
    let all = "put get cat ls stat rm status nodes verify queue node dev demo";
    for command in all.split(' ') {
        let mut help = crate::program::gossamer();
        let output = help.args([command, "--help"]).env("COLUMNS", "80").output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success() && output.stderr.is_empty(), "{command}");
        assert!(text.contains(&format!("  gossamer {command}")), "{command} has an example:\n{text}");
        let wide = text.lines().find(|line| line.chars().count() > 80);
        assert_eq!(wide, None, "{command}");
    }
}
