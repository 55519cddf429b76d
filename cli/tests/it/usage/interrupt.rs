//! Ctrl-C gives exit code 130 and never leaves an incomplete file under a final name.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::process::{Child, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::User;
use crate::content::{self, MIB};
use crate::program::{CommandResult, finish};

fn signal(child: &Child, signal: Signal) {
    kill_process(Pid::from_child(child), signal).unwrap();
}

fn interrupted(child: Child) -> CommandResult {
    signal(&child, Signal::INT);
    finish(child).fails(130, "interrupted")
}

/// An interrupted put has stored nothing; the same command then sends only what is missing.
#[test]
fn put() {
    let user = User::new();
    let content = content::bytes(3_000, 80 * MIB);
    let mut child = user.command(&["put", "-", "stopped/put"]).stdin(Stdio::piped()).spawn().unwrap();
    let mut pipe = child.stdin.take().unwrap();
    // A client reads at most two windows of 32 MiB ahead. Since it has taken more, it must have sent some
    // of it.
    pipe.write_all(&content[..79 * MIB]).unwrap();
    interrupted(child);
    user.run(&["stat", "stopped/put"]).fails(3, "stopped/put");
    let put = user.feed(&["put", "--json", "-", "stopped/put"], &content).ok().json();
    assert!(put[0]["resumed_bytes"].as_u64() >= Some(MIB as u64), "{put:?}");
    assert!(user.run(&["cat", "stopped/put"]).ok().stdout == content);
}

/// A put of a small file stops at either signal while it waits for its cluster.
#[test]
fn waiting() {
    let user = User::new();
    std::fs::write(user.path("file"), "small").unwrap();
    // It never answers.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let queue = silent.local_addr().unwrap().to_string();
    for (stop, code) in [(Signal::INT, 130), (Signal::TERM, 143)] {
        let mut child = user.command(&["put", "file", "stopped/small", "--queue", &queue]).spawn().unwrap();
        // The first output says that the command waits.
        child.stderr.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        signal(&child, stop);
        finish(child).fails(code, "interrupted");
    }
}

/// An interrupted get leaves the old file as it was; the partial new one is hidden beside it.
#[test]
fn get() {
    let user = User::new();
    content::write(&user.path("source"), 3_100, 128 * MIB);
    user.run(&["put", "source", "stopped/get"]).ok();
    std::fs::remove_file(user.path("source")).unwrap();
    let get = ["get", "stopped/get", "old"];
    let (_, ran) = user.interrupted_get(&get, "old", || (user.files().len() > 1).then_some(()));
    ran.fails(130, "interrupted");
    let files = user.files();
    assert!(files.len() == 2 && files[0].starts_with(".old.") && files[0].ends_with(".part"), "{files:?}");
    assert_eq!(std::fs::read(user.path("old")).unwrap(), b"old");
}

/// Ctrl-C also ends a `cat` whose output is not being read.
#[test]
fn cat() {
    let user = User::new();
    content::write(&user.path("source"), 3_200, 8 * MIB);
    user.run(&["put", "source", "stopped/cat"]).ok();
    let mut child = user.command(&["cat", "stopped/cat"]).spawn().unwrap();
    let mut first = [0];
    child.stdout.as_mut().unwrap().read_exact(&mut first).unwrap();
    signal(&child, Signal::INT);
    assert_eq!(child.wait().unwrap().code(), Some(130));
}

/// When standard error is closed, as after `2>&1 | head`, commands go on.
#[test]
fn standard_error() {
    let user = User::new();
    std::fs::create_dir(user.path("folder")).unwrap();
    std::fs::write(user.path("folder/file"), "file").unwrap();
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let put = user.command(&["put", "-r", "-vv", "folder", "stopped/"]).stderr(writer).spawn().unwrap();
    finish(put).ok();
    user.run(&["stat", "stopped/folder/file"]).ok();
}
