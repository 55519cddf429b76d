//! A server whose standard error is blocked.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use gossamer_testbed::address;
use rustix::process::{Pid, Signal, kill_process};

use super::run;
use crate::cluster::wait;
use crate::program::gossamer;

/// It starts, answers and stops, although it cannot write a single line.
#[test]
fn nobody_reads() {
    let (_unread, mut full) = UnixStream::pair().unwrap();
    full.set_nonblocking(true).unwrap();
    full.write_all(&vec![0; 64 << 20]).unwrap_err();
    full.set_nonblocking(false).unwrap();
    let (dir, addr) = (tempfile::tempdir().unwrap(), address());
    let mut server = gossamer();
    server.args(["queue", "-vv", "--listen", &addr, "--http", "127.0.0.1:0", "--dir"]).arg(dir.path());
    let mut server = server.stderr(OwnedFd::from(full)).spawn().unwrap();
    let status = run(&["status", "--queue", &addr]);
    kill_process(Pid::from_child(&server), Signal::TERM).unwrap();
    let ended = wait("the server to stop", || server.try_wait().unwrap());
    assert!(status.text().contains("no cluster yet"), "{}", status.output());
    assert_eq!(ended.code(), Some(0));
}
