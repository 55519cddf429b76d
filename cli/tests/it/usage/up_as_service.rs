//! `gossamer up` as a service of systemd.

use std::os::unix::net::UnixDatagram;

use rustix::process::{Pid, Signal, kill_process};

use super::service::receive_until;
use crate::cluster::{WAIT_TIMEOUT, wait};
use crate::hosts::{Hosts, RESERVE_MIB};

/// `up` is ready once the cluster works, whether it founds it or comes back as a member, and says when it stops.
#[test]
fn ready_and_stopping() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let path = hosts.path("h1");
    let (data, socket) = (path.join("data"), path.join("notify"));
    let supervisor = UnixDatagram::bind(&socket).unwrap();
    supervisor.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let up = ["gossamer", "up", "--dir", data.to_str().unwrap(), "--reserve", RESERVE_MIB];
    for _ in 0..2 {
        hosts.spawn("h1", "up", &up, &[("NOTIFY_SOCKET", socket.to_str().unwrap())]);
        let heard = receive_until(&supervisor, "READY=1");
        assert!(heard.iter().any(|message| message == "STATUS=running"), "{heard:?}");
        hosts.end("h1");
        receive_until(&supervisor, "STOPPING=1");
    }
}

/// Without a terminal, no server ends at SIGHUP.
#[test]
fn hangup() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    for server in [&["up"][..], &["queue"], &["node"], &["drip", "serve"], &["dev", "--nodes", "1"]] {
        let dir = hosts.path("h1").join(server[0]);
        let words = [&["env", "--default-signal=HUP", "gossamer"], server, &["--dir", dir.to_str().unwrap()]]
            .concat();
        hosts.spawn("h1", "up", &words, &[]);
        let log = || hosts.log("h1", "up");
        wait("the server to name its folder", || log().contains(dir.to_str().unwrap()).then_some(()));
        for _ in 0..2 {
            let before = log().matches("SIGHUP").count();
            kill_process(Pid::from_raw(hosts.pid("h1") as i32).unwrap(), Signal::HUP).unwrap();
            wait("a reload", || (log().matches("SIGHUP").count() > before).then_some(()));
        }
        hosts.end("h1");
    }
}
