//! Commands that are killed at any moment and repeated.

use std::fs;
use std::process::Child;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use super::tree::{TreeGenerator, assert_equal};
use crate::content::{self, MIB};
use crate::random::SplitMix;
use crate::usage::User;

/// Ends a command after a random time with a random signal; returns whether it had already ended by itself.
fn cut_short(mut child: Child, random: &mut SplitMix) -> bool {
    std::thread::sleep(Duration::from_millis(random.below(600) as u64));
    let ended = child.try_wait().unwrap().is_some();
    if !ended {
        kill_process(Pid::from_child(&child), random.pick(&[Signal::INT, Signal::KILL])).unwrap();
    }
    child.wait().unwrap();
    ended
}

/// A command is killed ten times at random moments, by Ctrl-C or by SIGKILL. In the end both sides are equal, and no
/// incomplete file is left under any name. (`lan::resume` tests how little is transferred twice.)
#[test]
fn killed_ten_times() {
    let user = User::new();
    let (mine, back) = (user.path("mine"), user.path("back"));
    let mut random = SplitMix::new(11);
    TreeGenerator::new(11).generate(&mine, 400);
    content::write(&mine.join("large"), 12, 300 * MIB);
    let put = ["put", "-r", "mine", "killed/x"];
    kill_and_repeat(&user, &put, &mut random, || user.run(&["rm", "-r", "--yes", "killed/x"]).ok());
    let get = ["get", "-r", "killed/x", "back"];
    kill_and_repeat(&user, &get, &mut random, || fs::remove_dir_all(&back).unwrap());
    assert_equal(&mine, &back);
}

/// Kills a command ten times, and then lets it finish. If it finishes before it is killed, `undo` resets its work, so that a
/// fast machine proves as much as a slow one.
fn kill_and_repeat<T>(user: &User, command: &[&str], random: &mut SplitMix, undo: impl Fn() -> T) {
    let mut cuts = 0;
    for _ in 0..100 {
        if cut_short(user.command(command).spawn().unwrap(), random) {
            undo();
        } else {
            cuts += 1;
        }
        if cuts == 10 {
            user.run(command).ok();
            return;
        }
    }
    panic!("{command:?} was cut short only {cuts} times of 100: this proves little");
}

/// Two commands write the same file at the same time: each has a temporary file of its own, and the target is complete at any
/// time.
#[test]
fn two_at_once() {
    let user = User::new();
    let hash = content::write(&user.path("source"), 14, 60 * MIB);
    user.run(&["put", "source", "killed/twice"]).ok();
    fs::remove_file(user.path("source")).unwrap();
    let children = [0, 1].map(|_| user.command(&["get", "killed/twice", "copy"]).spawn().unwrap());
    for child in children {
        crate::program::finish(child).ok();
        assert_eq!(content::hash_of(&user.path("copy")), hash);
    }
    assert_eq!(user.files(), ["copy"]);
}

/// When fetching one large file is interrupted, its partial data is in a hidden file, and the old file stays as it was.
/// Repeating the command continues from there and removes the hidden file. Damaged parts are fetched again.
#[test]
fn one_large_file() {
    let user = User::new();
    let hash = content::write(&user.path("source"), 13, 200 * MIB);
    user.run(&["put", "source", "killed/large"]).ok();
    fs::remove_file(user.path("source")).unwrap();
    let command = ["get", "killed/large", "copy", "--json"];
    let part = || user.files().into_iter().find(|name| name.ends_with(".part"));
    let (written, ran) = user.interrupted_get(&command, "copy", || {
        use std::os::unix::fs::MetadataExt;
        let blocks = fs::metadata(user.path(&part()?)).ok()?.blocks();
        (blocks * 512 > 40 * MIB as u64).then_some(blocks * 512)
    });
    let ran = ran.fails(130, "same command again");
    assert!(ran.stderr.contains(".part"), "{}", ran.stderr);
    let name = part().unwrap();
    assert!(name.starts_with(".copy."), "{name}");
    assert_eq!(fs::read(user.path("copy")).unwrap(), b"old");
    // Damages some bytes of the partial file.
    let file = fs::File::options().read(true).write(true).open(user.path(&name)).unwrap();
    std::os::unix::fs::FileExt::write_all_at(&file, &[0x55; 8], 5 * MIB as u64).unwrap();
    let got = user.run(&command).ok().json();
    let resumed = got[0]["resumed_bytes"].as_u64().unwrap();
    assert!(resumed >= written / 2 && resumed < 200 * MIB as u64, "{resumed} of {written}");
    assert_eq!(content::hash_of(&user.path("copy")), hash);
    assert_eq!(user.files(), ["copy"]);
}
