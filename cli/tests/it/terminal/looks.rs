//! The output fits the terminal, and has colours only on terminals.

use super::{COLUMNS, Terminal, lines};
use crate::usage::User;

/// The output of `status`, `nodes`, `ls`, `stat` and `du`, and their errors, fits the terminal.
#[test]
fn fits() {
    let user = User::new();
    std::fs::write(user.path("a"), "a").unwrap();
    user.run(&["put", "a", "looks/folder/a"]).ok();
    for args in [
        &["status", "--wait", "3"][..],
        &["nodes"],
        &["ls", "-r", "looks/"],
        &["ls", "looks/"],
        &["du", "looks/"],
        &["stat", "looks/folder/a"],
        &["--help"],
        &["put", "--help"],
    ] {
        let (code, raw) = Terminal::start(&user.command(args)).wait_for_exit();
        assert_eq!(code, 0, "{args:?}: {raw}");
        for line in lines(&raw) {
            assert!(line.chars().count() <= COLUMNS.into(), "{args:?}: {line:?}");
        }
    }
}

/// On a terminal `status` may have colours; with `NO_COLOR`, or in a pipe, it has none.
#[test]
fn colours() {
    let user = User::new();
    let coloured = |raw: &str| raw.contains("\u{1b}[1;3");
    let mut status = user.command(&["status"]);
    let (_, raw) = Terminal::start(&status).wait_for_exit();
    assert!(coloured(&raw), "{raw:?}");
    status.env("NO_COLOR", "1");
    let (_, raw) = Terminal::start(&status).wait_for_exit();
    assert!(!coloured(&raw), "{raw:?}");
    assert!(!coloured(&user.run(&["status"]).text()));
}
