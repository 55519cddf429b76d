//! Copies to memory sticks with FAT and exFAT, which store coarse times and no permissions, and do not distinguish `A` from `a`. Loop
//! devices stand in for the sticks, which needs root.

use std::fs::{self, File, FileTimes};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};

use gossamer_testbed::{Need, lacks};

use crate::usage::User;

/// A mounted stick; dropping it unmounts it.
struct Stick {
    device: String,
    mount_point: PathBuf,
}

impl Stick {
    /// Formats a new stick of 64 MiB and mounts it at `mount_point`.
    fn insert(mount_point: &Path, format: &str, drivers: &[&[&str]]) -> Stick {
        let run = |words: &[&str], more: &[&str]| {
            let output = Command::new(words[0]).args(&words[1..]).args(more).output().ok()?;
            output.status.success().then(|| String::from_utf8(output.stdout).unwrap().trim().to_owned())
        };
        let image = mount_point.with_extension("image");
        File::create(&image).and_then(|file| file.set_len(64 << 20)).unwrap();
        fs::create_dir(mount_point).unwrap();
        let path = mount_point.to_str().unwrap();
        let device = run(&["losetup", "--find", "--show"], &[image.to_str().unwrap()]).unwrap();
        // Created here, so that the loop device is released if a later step fails.
        let stick = Stick { device, mount_point: mount_point.to_owned() };
        run(&[format], &[&stick.device]).unwrap();
        drivers.iter().find_map(|driver| run(driver, &[&stick.device, path])).unwrap();
        stick
    }

    fn exfat(mount_point: &Path) -> Option<Stick> {
        if lacks(&[Need::ExFat]) {
            return None;
        }
        let drivers: [&[&str]; 2] = [&["mount", "-t", "exfat"], &["mount.exfat-fuse"]];
        Some(Stick::insert(mount_point, "mkfs.exfat", &drivers))
    }

    fn fat(mount_point: &Path) -> Option<Stick> {
        if lacks(&[Need::Fat]) {
            return None;
        }
        Some(Stick::insert(mount_point, "mkfs.vfat", &[&["mount", "-t", "vfat", "-o", "utf8"]]))
    }
}

impl Drop for Stick {
    fn drop(&mut self) {
        // Errors are ignored: the stick may never have been mounted.
        let _ = Command::new("umount").arg(&self.mount_point).output();
        let _ = Command::new("losetup").args(["--detach", &self.device]).output();
    }
}

/// Writes an executable and three notes with odd times, one of them earlier than FAT can store.
fn write(folder: &Path) {
    fs::create_dir_all(folder.join("notes")).unwrap();
    for (name, millis, mode) in [
        ("tool", 1_400_000_001_234, 0o755),
        ("notes/Łódź", 1_500_000_003_999, 0o644),
        ("notes/new year", 1_000, 0o644),
        ("notes/empty", 1_600_000_000_000, 0o600),
    ] {
        let file = File::create(folder.join(name)).unwrap();
        fs::write(folder.join(name), if name.ends_with("empty") { "" } else { name }).unwrap();
        let time = SystemTime::UNIX_EPOCH + Duration::from_millis(millis);
        file.set_times(FileTimes::new().set_modified(time)).unwrap();
        file.set_permissions(fs::Permissions::from_mode(mode)).unwrap();
    }
}

fn assert_round_trip(user: &User, bucket: &str) {
    let store = format!("{bucket}/x");
    let back = format!(":{store}");
    write(&user.path("mine"));
    user.run(&["put", "-r", "mine", &store]).ok();
    let counts = |args: &[&str]| {
        let ran = user.run(&[args, &["--json"]].concat()).ok().json();
        ["files", "unchanged", "deleted"].map(|field| ran[0][field].as_u64().unwrap())
    };
    assert_eq!(counts(&["get", "-r", &store, "stick/x"]), [4, 0, 0]);
    for more in [&[][..], &["--checksum"], &["--delete"]] {
        for command in [["sync", &back, "stick/x"], ["sync", "stick/x", &back]] {
            assert_eq!(counts(&[&command, more].concat()), [0, 4, 0], "{command:?} {more:?}");
        }
    }
    // Files that were changed on the stick are copied back, and only the executable stays executable.
    fs::write(user.path("stick/x/tool"), "#!/bin/sh\n").unwrap();
    fs::write(user.path("stick/x/photo"), "no tool").unwrap();
    assert_eq!(counts(&["sync", "stick/x", &back]), [2, 4 - 1, 0]);
    user.run(&["get", "-r", &store, "all"]).ok();
    let is_tool = |name: &str| fs::metadata(user.path(name)).unwrap().permissions().mode() & 0o100 != 0;
    assert!(is_tool("all/tool") && !is_tool("all/photo") && !is_tool("all/notes/empty"));
}

/// Names that a stick does not allow, or does not distinguish, are listed, and the other files are copied. Files that the stick lacks for
/// this reason are not deleted in the store.
fn impossible_names(user: &User, bucket: &str) {
    let (store, back) = (format!("{bucket}/y"), format!(":{bucket}/y"));
    fs::create_dir_all(user.path("names/Docs")).unwrap();
    fs::create_dir_all(user.path("names/docs")).unwrap();
    let refused = ["LIESMICH", "Liesmich", "10:30", "what?"];
    for name in refused.iter().copied().chain(["Docs/a", "docs/b", "plain", "Plainer"]) {
        fs::write(user.path("names").join(name), name).unwrap();
    }
    user.run(&["put", "-r", "names", &store]).ok();
    for command in [&["get", "-r", &store, "stick/y"][..], &["sync", &back, "stick/y"]] {
        let ran = user.run(command).fails(1, "one name");
        for name in refused.iter().chain(&["Docs", "docs"]) {
            assert!(ran.stderr.contains(&format!("stick/y/{name}: ")), "{name}: {}", ran.stderr);
        }
        let mut there: Vec<_> =
            fs::read_dir(user.path("stick/y")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        there.sort();
        assert_eq!(there, ["Plainer", "plain"]);
    }
    user.run(&["sync", "--delete", "stick/y", &back]).ok();
    let left = user.run(&["get", "-r", &store, "left", "--json"]).ok().json();
    assert_eq!(left[0]["files"], 8, "{left:?}");
    // When the files are fetched individually, none replaces another either.
    let (one, other) = (format!("{store}/LIESMICH"), format!("{store}/Liesmich"));
    user.run(&["get", &one, &other, "stick/"]).fails(1, "one name");
    user.run(&["get", &one, "stick/"]).ok();
    user.run(&["get", &other, "stick/"]).fails(1, "LIESMICH");
    user.run(&["get", &other, &format!("{store}/plain"), "stick/"]).fails(1, "LIESMICH");
    assert_eq!(fs::read(user.path("stick/LIESMICH")).unwrap(), b"LIESMICH");
    assert!(user.path("stick/plain").exists());
}

/// Files that were fetched to exFAT are there, are not fetched again, and come back unchanged.
#[test]
fn of_exfat() {
    let user = User::new();
    let Some(_stick) = Stick::exfat(&user.path("stick")) else { return };
    assert_round_trip(&user, "exfat");
    impossible_names(&user, "exfat");
    // exFAT ignores case in every alphabet.
    for name in ["ФОТО", "фото"] {
        user.feed(&["put", "-", &format!("exfat/{name}")], name.as_bytes()).ok();
    }
    user.run(&["get", "exfat/ФОТО", "stick/"]).ok();
    user.run(&["get", "exfat/фото", "stick/"]).fails(1, "ФОТО");
    assert_eq!(fs::read_to_string(user.path("stick/ФОТО")).unwrap(), "ФОТО");
}

/// Files that were fetched to FAT, whose times have a resolution of two seconds, are there, are not fetched again, and come back unchanged.
#[test]
fn of_fat() {
    let user = User::new();
    let Some(_stick) = Stick::fat(&user.path("stick")) else { return };
    assert_round_trip(&user, "fat");
    impossible_names(&user, "fat");
}
