//! A registry without a server, as people start and use it.

use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use gossamer_drip::member::VOTE_MS;
use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::{address, wait};
use crate::program::{CommandResult, finish, gossamer};

/// Three nodes, each linked to both others.
struct Mesh {
    dir: TempDir,
    scheme: &'static str,
    addrs: [String; 3],
    nodes: [Option<Child>; 3],
    /// Additional options: first those of every node, then those of every client.
    options: [Vec<String>; 2],
}

impl Mesh {
    fn start(scheme: &'static str, options: [Vec<String>; 2]) -> Mesh {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("k"), "a secret that all nodes share\n").unwrap();
        let addrs = [(); 3].map(|()| address());
        let mut mesh = Mesh { dir, scheme, addrs, nodes: [None, None, None], options };
        (0..3).for_each(|at| mesh.begin(at));
        (0..3).for_each(|at| mesh.wait_active(at));
        mesh
    }

    fn url(&self, at: usize) -> String {
        format!("{}://{}", self.scheme, self.addrs[at])
    }

    fn folder(&self, at: usize) -> PathBuf {
        self.dir.path().join(format!("d{at}"))
    }

    fn begin(&mut self, at: usize) {
        let log =
            File::options().create(true).append(true).open(self.dir.path().join(format!("log{at}"))).unwrap();
        let mut command = gossamer();
        command
            .args(["drip", "serve", "--key", "k", "--listen", &self.addrs[at], "--dir"])
            .arg(self.folder(at));
        for other in (0..3).filter(|other| *other != at) {
            command.args(["--peer", &self.url(other)]);
        }
        command.args(&self.options[0]).current_dir(&self.dir).stdin(Stdio::null()).stderr(log);
        self.nodes[at] = Some(command.spawn().unwrap());
    }

    fn kill(&mut self, at: usize) {
        let mut node = self.nodes[at].take().unwrap();
        node.kill().unwrap();
        node.wait().unwrap();
    }

    /// Runs a command with the key, as a client of one node.
    fn run(&self, at: usize, command: &str, args: &[&str]) -> CommandResult {
        let mut client = gossamer();
        client.args(["drip", command, "--key", "k", "--at", &self.url(at)]).args(&self.options[1]).args(args);
        let client = client.current_dir(&self.dir).stdin(Stdio::null());
        finish(client.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
    }

    #[track_caller]
    fn state(&self, at: usize) -> Value {
        self.run(at, "state", &["--json"]).ok().json().remove(0)
    }

    #[track_caller]
    fn wait_active(&self, at: usize) {
        wait("a node to be active", || {
            let ran = self.run(at, "state", &["--json"]);
            (ran.code == 0 && ran.json()[0]["state"] == "active").then_some(())
        });
    }

    /// Waits until all nodes have the same value, and returns it.
    #[track_caller]
    fn value(&self, key: &str) -> String {
        wait("one value everywhere", || {
            let values = [0, 1, 2].map(|at| self.run(at, "get", &[key]).text());
            (!values[0].is_empty() && values.iter().all(|value| *value == values[0]))
                .then(|| values[0].clone())
        })
    }

    /// A call by a program that knows only HTTP. Returns its status.
    fn http(&self, at: usize, method: &str, path: &str, token: Option<&str>, body: &[u8]) -> u16 {
        let mut stream = TcpStream::connect(&self.addrs[at]).unwrap();
        let token = token.map(|token| format!("Authorization: {token}\r\n")).unwrap_or_default();
        let head = format!(
            "{method} {path} HTTP/1.1\r\nHost: here\r\nContent-Type: application/json\r\nConnection: close\r\n\
             {token}Content-Length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all(&[head.as_bytes(), body].concat()).unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer.split(' ').nth(1).unwrap().parse().unwrap()
    }
}

impl Drop for Mesh {
    fn drop(&mut self) {
        for node in self.nodes.iter_mut().flatten() {
            // It may have ended by itself.
            _ = node.kill();
            _ = node.wait();
        }
    }
}

/// Nodes start together, accept each signed call once, and refuse everything else. Ten concurrent writers all succeed. A node is killed
/// during a write, comes back, and learns what was deleted; then it loses its folder, and returns as a new node.
#[test]
fn a_day() {
    let mut mesh = Mesh::start("http", [Vec::new(), Vec::new()]);
    let body = r#"{"value":7}"#;
    let token = mesh.run(0, "sign", &["PUT", "/keys/a", body]).ok().text();
    let put = |mesh: &Mesh| mesh.http(0, "PUT", "/keys/a", Some(token.trim()), body.as_bytes());
    assert_eq!(put(&mesh), 200);
    assert_eq!(mesh.value("a"), "7\n");
    let digest = mesh.state(0)["digest"].clone();
    assert_eq!(put(&mesh), 401, "a replay");
    assert_eq!(mesh.http(0, "POST", "/commit", None, b"[]"), 401);
    let client = mesh.run(0, "sign", &["POST", "/commit", "[]"]).ok().text();
    assert_eq!(mesh.http(0, "POST", "/commit", Some(client.trim()), b"[]"), 403);
    assert_eq!(mesh.http(0, "POST", "/voting", None, &[0; 70_000]), 413);
    assert_eq!(mesh.state(0)["digest"], digest);

    std::thread::scope(|scope| {
        let mesh = &mesh;
        let writers: Vec<_> = (0..10)
            .map(|writer: usize| {
                scope.spawn(move || mesh.run(writer % 3, "put", &["x", &writer.to_string()]))
            })
            .collect();
        writers.into_iter().for_each(|writer| _ = writer.join().unwrap().ok());
    });
    mesh.value("x");
    mesh.run(0, "put", &["--if-absent", "x", "1"]).exit(4);

    let mut writer = gossamer();
    writer.args(["drip", "put", "--key", "k", "--at", &mesh.url(0), "x", "5"]).current_dir(&mesh.dir);
    let writer = writer.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    mesh.kill(0);
    let began = Instant::now();
    mesh.run(1, "put", &["x", "6"]).ok();
    // A vote that waited for the dead node would take longer.
    assert!(began.elapsed() < Duration::from_millis(VOTE_MS), "it took {:?}", began.elapsed());
    // The write may or may not have finished before the node died.
    finish(writer);

    mesh.run(1, "rm", &["a"]).ok();
    mesh.begin(0);
    mesh.wait_active(0);
    mesh.run(0, "get", &["a"]).exit(3);

    let id = mesh.state(0)["node"].clone();
    mesh.kill(0);
    fs::remove_dir_all(mesh.folder(0)).unwrap();
    mesh.begin(0);
    mesh.wait_active(0);
    assert_ne!(mesh.state(0)["node"], id);
    mesh.run(0, "put", &["y", "some text"]).ok();
    assert_eq!(mesh.value("y"), "some text\n");
    let listed = mesh.run(2, "ls", &[]).ok().text();
    assert_eq!(listed, "x\ny\n");
}

/// A file beside this test. `node.pem` is signed by `ca.pem`; `renewed.pem` is self-signed.
fn file(name: &str) -> String {
    format!("{}/tests/it/drip/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// With certificates, nodes and clients speak TLS only, and reject certificates of other authorities.
#[test]
fn certificates() {
    let authority = ["--ca".to_owned(), file("ca.pem")];
    let own = ["--cert".to_owned(), file("node.pem"), "--key".to_owned(), file("node.key")];
    let mut mesh = Mesh::start("https", [[&own[..], &authority].concat(), authority.to_vec()]);
    mesh.run(0, "put", &["a", "1"]).ok();
    assert_eq!(mesh.value("a"), "1\n");
    mesh.options[1] = vec!["--ca".to_owned(), file("node.pem")];
    let stranger = mesh.run(0, "get", &["a"]).exit(5);
    assert!(stranger.stderr.contains("certificate"), "{}", stranger.stderr);
    mesh.options[1].clear();
    mesh.run(0, "get", &["a"]).exit(5);
    mesh.scheme = "http";
    mesh.run(0, "get", &["a"]).exit(5);
}

/// A renewed certificate is used without a restart. A broken certificate is reported, and the previous one stays in use.
#[test]
fn renewed() {
    let dir = tempfile::tempdir().unwrap();
    let own = |name: &str| dir.path().join(name).to_str().unwrap().to_owned();
    let renew = |name: &str| {
        for kind in ["pem", "key"] {
            fs::copy(file(&format!("{name}.{kind}")), own(&format!("own.{kind}"))).unwrap();
        }
    };
    renew("node");
    // The nodes trust both certificates, and a client only one.
    let both = ["ca.pem", "renewed.pem"].map(|name| fs::read_to_string(file(name)).unwrap());
    fs::write(own("both.pem"), both.concat()).unwrap();
    let trusted = |name: &str| vec!["--ca".to_owned(), file(name)];
    let options = ["--cert", &own("own.pem"), "--key", &own("own.key"), "--ca", &own("both.pem")];
    let mut mesh = Mesh::start("https", [options.map(str::to_owned).to_vec(), trusted("ca.pem")]);
    mesh.run(0, "put", &["a", "1"]).ok();
    mesh.options[1] = trusted("renewed.pem");
    mesh.run(0, "get", &["a"]).exit(5);

    renew("renewed");
    assert_eq!(mesh.value("a"), "1\n");
    mesh.options[1] = trusted("ca.pem");
    mesh.run(0, "get", &["a"]).exit(5);

    mesh.options[1] = trusted("renewed.pem");
    fs::write(own("own.pem"), "half of a file").unwrap();
    wait("a report", || {
        mesh.run(0, "get", &["a"]).ok();
        let log = fs::read_to_string(mesh.dir.path().join("log0")).unwrap();
        log.contains("no certificate in PEM").then_some(())
    });
}

/// Without a key a node listens on loopback only, and invalid options are reported before anything starts or connects.
#[test]
fn wrong_options() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("short"), "abc").unwrap();
    let asked = TcpListener::bind("127.0.0.1:0").unwrap();
    asked.set_nonblocking(true).unwrap();
    let at = asked.local_addr().unwrap().to_string();
    let run = |args: &[&str]| {
        let mut command = gossamer();
        command.arg("drip").args(args).current_dir(&dir).stdin(Stdio::null());
        finish(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
    };
    for (args, code, why) in [
        (&["serve", "--dir", "d", "--listen", "0.0.0.0:0"][..], 6, "loopback"),
        (&["serve", "--dir", "d", "--listen", "127.0.0.1:0", "--key", "short"], 2, "at least 16 letters"),
        (&["put", "--at", &at, "a", "null"], 2, "rm"),
        (&["get", "--at", &at, ""], 2, "1 to 256 bytes"),
    ] {
        let ran = run(args).exit(code);
        assert!(ran.stderr.contains(why), "{args:?}: {}", ran.stderr);
    }
    assert!(!dir.path().join("d").exists());
    assert_eq!(asked.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}
