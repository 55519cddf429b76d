//! File names that contain control characters for terminals.

use std::fs;

use super::Terminal;
use crate::usage::User;

/// Characters that control a terminal: ESC and its one-character form for sequences that clear the screen, a bell, and
/// characters that reverse the direction of text.
const CONTROL_CHARACTERS: [char; 5] = ['\u{1b}', '\u{9b}', '\u{7}', '\u{202e}', '\u{2066}'];

/// Listings, questions and errors show such characters in escaped form; a pipe gets the name unchanged.
#[test]
fn are_shown_not_obeyed() {
    let user = User::new();
    let name = "orders/x/gnp.\u{202e}exe\u{2066}";
    user.feed(&["put", "-", name], b"x").ok();
    assert!(user.run(&["ls", "-r", "orders/x/"]).ok().text().ends_with(&format!("{name}\n")));
    assert_eq!(user.run(&["find", "orders/x/*"]).ok().text(), format!("{name}\n"));
    let file = "a\u{1b}[2Jb\u{9b}2Jc\u{7}";
    fs::write(user.path(file), "x").unwrap();
    let option = format!("--{file}");
    for args in [
        &["ls", "orders/x/"][..],
        &["ls", "-r", "--json", "orders/x/"],
        &["find", "orders/x/*"],
        &["stat", name],
        &["du", name],
        &["put", file],
        &["put", "nothing", file],
        &["put", "orders/y", "--", file],
        &["get", name, file],
        &["cat", file],
        &["ls", &option],
        &["rm", name],
    ] {
        let mut command = user.command(args);
        // On such a terminal no progress bar is drawn, however long the command takes.
        command.env("NO_COLOR", "1").env("TERM", "dumb");
        let (_, raw) = Terminal::start(&command).wait_for_exit();
        assert!(!raw.contains(CONTROL_CHARACTERS), "{args:?}: {raw:?}");
        assert!(raw.contains("\\u"), "{args:?} shows what is there: {raw:?}");
    }
    // Error messages are escaped even in a pipe, because somebody may look at them later on a terminal.
    let ran = user.run(&["put", "nothing\r\u{1b}[1A", "orders/z"]).fails(1, r"nothing\r\u{1b}[1A");
    assert!(!ran.stderr.contains(CONTROL_CHARACTERS), "{:?}", ran.stderr);
}
