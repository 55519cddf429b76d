//! `gossamer up` as a service of systemd.

use std::os::unix::net::UnixDatagram;

use rustix::process::{Pid, Signal, kill_process};

use super::lab::{Lab, RESERVE_MIB};
use crate::cluster::{WAIT_TIMEOUT, wait};
use crate::usage::service::receive_until;

/// `up` is ready once the cluster works, whether it founds it or comes back as a member, and says when it stops.
#[test]
fn ready_and_stopping() {
    let Some(lab) = Lab::start(1) else { return };
    let path = lab.path("h1");
    let (data, socket) = (path.join("data"), path.join("notify"));
    let supervisor = UnixDatagram::bind(&socket).unwrap();
    supervisor.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let up = ["gossamer", "up", "--dir", data.to_str().unwrap(), "--reserve", RESERVE_MIB];
    for _ in 0..2 {
        lab.spawn("h1", "up", &up, &[("NOTIFY_SOCKET", socket.to_str().unwrap())]);
        let heard = receive_until(&supervisor, "READY=1");
        assert!(heard.iter().any(|message| message == "STATUS=running"), "{heard:?}");
        lab.end("h1");
        receive_until(&supervisor, "STOPPING=1");
    }
}

/// Without a terminal, no server ends at SIGHUP.
#[test]
fn hangup() {
    let Some(lab) = Lab::start(1) else { return };
    for server in [&["up"][..], &["queue"], &["node"], &["drip", "serve"], &["dev", "--nodes", "1"]] {
        let dir = lab.path("h1").join(server[0]);
        let words = [&["env", "--default-signal=HUP", "gossamer"], server, &["--dir", dir.to_str().unwrap()]]
            .concat();
        lab.spawn("h1", "up", &words, &[]);
        let log = || lab.log("h1", "up");
        wait("the server to name its folder", || log().contains(dir.to_str().unwrap()).then_some(()));
        for _ in 0..2 {
            let before = log().matches("SIGHUP").count();
            kill_process(Pid::from_raw(lab.pid("h1") as i32).unwrap(), Signal::HUP).unwrap();
            wait("a reload", || (log().matches("SIGHUP").count() > before).then_some(()));
        }
        lab.end("h1");
    }
}
