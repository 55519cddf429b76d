//! Progress bars, which are drawn only on terminals, and Ctrl-C.

use std::fs;
use std::io::Write;
use std::time::{Duration, Instant};

use super::{COLUMNS, Terminal, lines};
use crate::cluster::{Cluster, Who, wait};
use crate::content::{self, MIB};
use crate::usage::User;

/// Size of a large file, bytes.
const LARGE_BYTES: usize = 160 * MIB;

/// Runs a command while its node is paused for most of the time and runs only for three short moments a second. Transferring
/// [`LARGE_BYTES`] bytes then takes longer than the second after which a progress bar appears. Stops slowing down the node when
/// `until` has appeared, or after six seconds.
fn run_slowly(cluster: &Cluster, command: &std::process::Command, until: &str) -> (i32, String) {
    let mut terminal = Terminal::start(command);
    let began = Instant::now();
    while !terminal.raw().contains(until) && !terminal.has_ended() && began.elapsed() < Duration::from_secs(6)
    {
        cluster.pause(Who::Node(0));
        std::thread::sleep(Duration::from_millis(300));
        cluster.resume(Who::Node(0));
        std::thread::sleep(Duration::from_millis(10));
    }
    terminal.wait_for_exit()
}

/// For one file and for many, the bar shows how much is done of how much, the speed, the time left and the number of files
/// left. It is never wider than the terminal, and is gone at the end. There is no bar with `-q` or in a pipe.
#[test]
fn drawn_over_and_gone() {
    let cluster = Cluster::start(1);
    let folder = cluster.dir().join("mine");
    fs::create_dir(&folder).unwrap();
    content::write(&folder.join("large"), 1, LARGE_BYTES);
    for number in 0..300 {
        content::write(&folder.join(format!("{number}")), number, 500);
    }
    let other = "a file whose name is so long that it has to be cut somewhere, or it fills the line";
    content::write(&cluster.dir().join(other), 2, LARGE_BYTES);
    for (command, words) in [
        (vec!["put", "-r", "mine", "progress/"], vec![" of 160.", "/s, ", " left, ", " files to go"]),
        (vec!["get", "-r", "progress/", "back"], vec![" of 160.", "/s, ", " left, ", " files to go"]),
        (vec!["put", other, "other/file"], vec![" of 160.", "/s, ", " left"]),
    ] {
        let (code, raw) = run_slowly(&cluster, &cluster.command(&command), " left");
        let lines = lines(&raw);
        assert_eq!(code, 0, "{lines:#?}");
        let drawn = |line: &String| words.iter().all(|word| line.contains(word));
        assert!(lines.iter().any(drawn), "{command:?}: {lines:#?}");
        let widest = lines.iter().map(|line| line.chars().count()).max().unwrap();
        assert!(widest <= COLUMNS.into(), "{command:?} draws {widest} columns: {lines:#?}");
        // The bar is not the last thing on the screen.
        assert!(!lines.last().unwrap().contains(" left"), "{lines:#?}");
        let mut quiet = cluster.command(&command);
        let (code, raw) = run_slowly(&cluster, quiet.arg("-q"), " left");
        assert!(code == 0 && !raw.contains(" left"), "{raw}");
    }
    let piped = cluster.run(&["get", "other/file", "piped"]).ok();
    assert!(!piped.stderr.contains('\r') && !piped.stderr.contains('\u{1b}'), "{}", piped.stderr);
}

/// After Ctrl-C the exit code is 130, the last line says what to do next, the bar is gone, and no incomplete file has the
/// target's name.
#[test]
fn control_c() {
    let user = User::new();
    content::write(&user.path("source"), 21, 256 * MIB);
    user.run(&["put", "source", "terminal/large"]).ok();
    fs::remove_file(user.path("source")).unwrap();
    let (code, raw) = wait("Ctrl-C to come before the end", || {
        let mut terminal = Terminal::start(&user.command(&["get", "terminal/large", "copy"]));
        wait("the get to begin", || (!user.files().is_empty() || terminal.has_ended()).then_some(()));
        // An error means that the get has ended.
        let _ = terminal.keys.write_all(b"\x03");
        let (code, raw) = terminal.wait_for_exit();
        if code == 0 {
            // A busy machine has delayed Ctrl-C until the whole file was there, so the test fetches the file again.
            fs::remove_file(user.path("copy")).unwrap();
        }
        (code != 0).then_some((code, raw))
    });
    let lines = lines(&raw);
    assert_eq!(code, 130, "{lines:#?}");
    assert!(lines.last().unwrap().contains("run the same command again to resume"), "{lines:#?}");
    assert!(
        user.files().iter().all(|name| name.starts_with(".copy.") && name.ends_with(".part")),
        "{:?}",
        user.files()
    );
}
