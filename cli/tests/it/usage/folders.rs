//! Data folders and ports: only one process per folder, no folders of newer formats, and the same ports after
//! a restart.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Stdio};

use super::{run, shared, usual_ports};
use crate::cluster::{Who, wait};
use crate::program::gossamer;

/// A second process on the same folder is refused, and the first goes on.
#[test]
fn in_use() {
    let cluster = shared();
    let folder = |who| cluster.folder(who).to_str().unwrap().to_owned();
    run(&["node", "--queue", "127.0.0.1:1", "--dir", &folder(Who::Node(0))]).fails(1, "in use by another");
    let (listen, dir) = ("127.0.0.1:0", folder(Who::Queue(0)));
    run(&["queue", "--listen", listen, "--http", listen, "--dir", &dir]).fails(1, "in use by another");
    cluster.status();
}

/// A folder that was written by a newer program is left unchanged. It is refused with exit code 6, so that a service does not try again.
#[test]
fn newer() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().to_str().unwrap();
    for (format, args) in [
        ("gossamer node 99\n", &["node", "--queue", "127.0.0.1:1"][..]),
        ("99\n", &["queue", "--listen", "127.0.0.1:0"]),
    ] {
        fs::write(dir.path().join("format"), format).unwrap();
        run(&[args, &["--dir", path]].concat()).fails(6, "format 99");
        assert_eq!(fs::read_to_string(dir.path().join("format")).unwrap(), format);
    }
}

/// A first start is refused in a folder where the user has files under names that a node uses, and changes nothing there.
#[test]
fn files_of_the_user() {
    for name in ["snapshots", "catalogue", "log", "damaged-1"] {
        let top = tempfile::tempdir().unwrap();
        let dir = top.path().join("node-1");
        fs::create_dir_all(dir.join(name)).unwrap();
        fs::write(dir.join(name).join("mine"), "mine").unwrap();
        let path = dir.to_str().unwrap();
        for args in [
            &["node", "--queue", "127.0.0.1:1", "--dir", path][..],
            &["up", "--new", "--dir", path],
            &["dev", "--dir", top.path().to_str().unwrap()],
        ] {
            run(args).fails(2, &format!("would delete or replace {path}/{name}"));
        }
        assert!(dir.join(name).join("mine").exists());
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
    }
}

/// Starts a node that chooses its own ports; returns it and its first port, as soon as it has printed it.
fn node(dir: &Path, log: &Path) -> (Child, u16) {
    let mut command = gossamer();
    command.args(["node", "--queue", "127.0.0.1:1", "--dir"]).arg(dir);
    let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(log).unwrap()).spawn();
    let port = wait("the ports", || {
        let said = fs::read_to_string(log).unwrap();
        let (control, rest) =
            said.strip_prefix("node on 127.0.0.1:")?.split_once(" (gRPC) and 127.0.0.1:")?;
        let (control, data): (u16, u16) = (control.parse().ok()?, rest.split_once(' ')?.0.parse().ok()?);
        assert_eq!(data, control + 1);
        Some(control)
    });
    (child.unwrap(), port)
}

/// Two nodes on one machine use ports 4168 and 4169, or the next free pairs, and keep them after a restart.
#[test]
fn ports() {
    let (dir, _ports) = (tempfile::tempdir().unwrap(), usual_ports());
    let (one, two, log) = (dir.path().join("1"), dir.path().join("2"), dir.path().join("log"));
    let mut running = vec![node(&one, &log), node(&two, &log)];
    let ports = [running[0].1, running[1].1];
    assert!(ports[0] >= 4168 && ports[1] > ports[0] && ports[0].is_multiple_of(2), "{ports:?}");
    for (child, _) in &mut running {
        child.kill().unwrap();
        child.wait().unwrap();
    }
    // The nodes restart in reverse order: if they did not remember their ports, they would swap them.
    let mut again = [node(&two, &log), node(&one, &log)];
    assert_eq!([again[1].1, again[0].1], ports);
    for (child, _) in &mut again {
        child.kill().unwrap();
        child.wait().unwrap();
    }
}
