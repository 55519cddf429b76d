//! Questions that commands ask.

use std::fs;
use std::time::Duration;

use super::Terminal;
use crate::usage::User;

/// `rm -r` says how much it would delete and asks; only a clear yes deletes anything.
#[test]
fn before_a_folder_is_removed() {
    let user = User::new();
    std::fs::create_dir(user.path("mine")).unwrap();
    for name in ["a", "b"] {
        std::fs::write(user.path("mine").join(name), name).unwrap();
    }
    user.run(&["put", "-r", "mine/", "asked/x/"]).ok();
    for (answer, code, left) in [("n\n", 1, 2), ("\n", 1, 2), ("\u{3}", 130, 2), ("y\n", 0, 0)] {
        let mut terminal = Terminal::start(&user.command(&["rm", "-r", "asked/x/"]));
        terminal.wait_for_text("[y/N]");
        terminal.type_keys(answer);
        let (ended, raw) = terminal.wait_for_exit();
        assert_eq!(ended, code, "{answer:?}: {raw}");
        assert!(raw.contains("remove 2 files"), "{raw}");
        assert_eq!(user.run(&["find", "asked/x/*", "--json"]).text().lines().count(), left, "{answer:?}");
    }
}

/// A lower `keep` drops old versions, so it needs a yes on a terminal. A higher one does not.
#[test]
fn before_undo_is_shortened() {
    let user = User::new();
    fs::write(user.path("draft"), "draft").unwrap();
    user.run(&["put", "draft", "asked-keep/draft"]).ok();
    user.run(&["rm", "asked-keep/draft"]).ok();
    let answered = |args: &[&str], answer: &str, question: &str, code: i32| {
        let mut terminal = Terminal::start(&user.command(args));
        terminal.wait_for_text("[y/N]");
        terminal.type_keys(answer);
        let (ended, raw) = terminal.wait_for_exit();
        assert!(ended == code && raw.contains(question), "{args:?} {answer:?}: {ended} {raw}");
    };
    let keep_ms = || user.run(&["bucket", "asked-keep/", "--json"]).ok().json()[0]["keep_ms"].clone();

    answered(&["config", "set", "keep", "3min"], "n\n", "let undo reach back only 3min, and drop up to", 1);
    assert_eq!(keep_ms(), 30 * 86_400_000_u64);
    let longer = user.command(&["bucket", "asked-keep/", "--keep", "60d"]);
    assert_eq!(Terminal::start(&longer).wait_for_exit().0, 0);
    answered(&["bucket", "asked-keep/", "--keep", "default"], "\n", "only 30d, and drop up to 1 version", 1);
    assert_eq!(keep_ms(), 60 * 86_400_000_u64);
    answered(&["bucket", "asked-keep/", "--keep", "off"], "y\n", "drop 1 version (5 B)", 0);
    assert_eq!(keep_ms(), 0);
}

/// `sync --delete` asks before an empty source empties its copy, and before most of a large folder is deleted, on either side.
/// Without a yes nothing is deleted, and nothing new is copied.
#[test]
fn before_a_copy_is_emptied() {
    let user = User::new();
    fs::create_dir(user.path("disk")).unwrap();
    for number in 0..24 {
        fs::write(user.path("disk").join(number.to_string()), "x").unwrap();
    }
    user.run(&["sync", "disk", ":asked-sync/x/"]).ok();
    user.run(&["sync", ":asked-sync/x/", "./copy"]).ok();
    let in_the_store = || user.run(&["find", "asked-sync/x/*", "--json"]).text().lines().count();
    let answered = |args: &[&str], answer: &str, question: &str, code: i32| {
        let mut terminal = Terminal::start(&user.command(&[&["sync", "--delete"], args].concat()));
        terminal.wait_for_text("[y/N]");
        terminal.type_keys(answer);
        let (ended, raw) = terminal.wait_for_exit();
        assert!(ended == code && raw.contains(question), "{args:?} {answer:?}: {ended} {raw}");
    };
    // Most files are gone, and there is a new one.
    (3..24).for_each(|number| fs::remove_file(user.path("disk").join(number.to_string())).unwrap());
    fs::write(user.path("disk/new"), "new").unwrap();
    let most = "delete 21 files (21 B) of 24 in asked-sync/x/?";
    answered(&["disk", ":asked-sync/x/"], "n\n", most, 1);
    assert_eq!(in_the_store(), 24);
    answered(&["disk", ":asked-sync/x/"], "y\n", most, 0);
    assert_eq!(in_the_store(), 4);
    answered(&[":asked-sync/x/", "./copy"], "\n", "delete 21 files (21 B) of 24 in ./copy/?", 1);
    assert_eq!(fs::read_dir(user.path("copy")).unwrap().count(), 24);
    // All files are gone.
    fs::remove_dir_all(user.path("disk")).unwrap();
    fs::create_dir(user.path("disk")).unwrap();
    answered(&["./disk", "asked-sync/x/"], "no\n", "delete 4 files (6 B) in asked-sync/x/?", 1);
    assert_eq!(in_the_store(), 4);
    answered(&["./disk", "asked-sync/x/"], "yes\n", "./disk looks empty", 0);
    assert_eq!(in_the_store(), 0);
}

/// When `put` stores the output of a command and that command asks something, the question stays on the screen until it is
/// answered.
#[test]
fn by_a_command() {
    let user = User::new();
    let script = "printf 'Password: ' > /dev/tty; read word < /dev/tty; echo $word";
    let mut terminal = Terminal::start(&user.command(&["put", "asked/word", "--", "sh", "-c", script]));
    terminal.wait_for_text("Password: ");
    // Longer than a second, after which a progress bar would be drawn.
    std::thread::sleep(Duration::from_millis(1500));
    assert!(terminal.raw().ends_with("Password: "), "{:?}", terminal.raw());
    terminal.type_keys("sesame\n");
    let (code, raw) = terminal.wait_for_exit();
    assert_eq!(code, 0, "{raw}");
    assert_eq!(user.run(&["cat", "asked/word"]).ok().text(), "sesame\n");
}
