//! Failures of a Redis server, and other ways to set one up.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use gossamer_registry::{PublishError, Record, Registry, RegistryKey};
use gossamer_testbed::{Need, lacks};
use tokio::net::{TcpListener, TcpStream};

use crate::open;
use crate::server::{Server, free_port, wait};

/// The command from docs/guides/clusters.md that creates a user, with this password.
fn documented_user(password: &str) -> String {
    let docs = include_str!("../../../../docs/guides/clusters.md");
    let (_, command) = docs.split_once("ACL SETUSER ").unwrap();
    let (command, _) = command.split_once("```").unwrap();
    assert!(command.contains(">PASSWORD"));
    format!("ACL SETUSER {}", command.replace("PASSWORD", password))
}

/// Publishes a record, and retries if a busy machine has not answered in time.
async fn publish(registry: &dyn Registry, name: &str) -> Result<(), String> {
    let record = Record {
        name: name.to_owned(),
        cluster: [name.len() as u8; 16],
        epoch: 1,
        beat: 1,
        queues: vec!["10.0.0.1:4068".to_owned()],
        insecure: false,
    };
    for _ in 0..10 {
        let published = registry.publish(&record.seal(&RegistryKey::open()), true).await;
        match published.map_err(|error: PublishError| error.to_string()) {
            Err(why) if why.contains("no answer within") => {}
            published => return published,
        }
    }
    panic!("ten times no answer in time");
}

async fn names(registry: &dyn Registry) -> Vec<String> {
    for _ in 0..10 {
        match registry.read().await {
            Err(why) if why.to_string().contains("no answer within") => {}
            found => return found.unwrap().into_iter().map(|found| found.name).collect(),
        }
    }
    panic!("ten times no answer in time");
}

/// The documented command creates a user, also in the Redis of current distributions, and that user needs no other permission.
/// After a wrong password, or a restart that lost the user, the registry is refused only until this is corrected.
#[tokio::test]
async fn user_and_password() {
    if lacks(&[Need::Program("redis-server")]) {
        return;
    }
    let mut server = Server::start(&[]);
    let registry = open(&format!("redis://gossamer:right@127.0.0.1:{}/1", server.port));
    let refused =
        |why: Result<(), String>| assert!(why.clone().unwrap_err().contains("refuses user"), "{why:?}");
    let _: () = server.run_command(&documented_user("wrong"));
    refused(publish(&*registry, "lab").await);
    refused(publish(&*registry, "lab").await);
    let _: () = server.run_command(&documented_user("right"));
    assert_eq!(publish(&*registry, "lab").await, Ok(()));
    assert_eq!(names(&*registry).await, ["lab"]);

    server.restart();
    refused(publish(&*registry, "lab").await);
    assert!(registry.read().await.is_err());
    let _: () = server.run_command(&documented_user("right"));
    assert_eq!(publish(&*registry, "lab").await, Ok(()));
    // The subscription for changes was refused as well, and must recover by itself.
    let heard = async {
        loop {
            publish(&*registry, "lab").await.unwrap();
            if tokio::time::timeout(Duration::from_millis(100), registry.changed()).await.is_ok() {
                return;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), heard).await.expect("announcements are heard");
}

/// After a failover the address leads to another server, while the old one lives on as its replica.
#[tokio::test]
async fn failover() {
    if lacks(&[Need::Program("redis-server")]) {
        return;
    }
    let (old, new) = (Server::start(&[]), Server::start(&[]));
    let primary = Arc::new(AtomicU16::new(old.port));
    let address = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let registry = open(&format!("redis://{}", address.local_addr().unwrap()));
    let leads_to = primary.clone();
    tokio::spawn(async move {
        loop {
            let (mut from, _) = address.accept().await.unwrap();
            let mut to = TcpStream::connect(("127.0.0.1", leads_to.load(Ordering::Relaxed))).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut from, &mut to).await });
        }
    });
    assert_eq!(publish(&*registry, "lab").await, Ok(()));
    let kept: bool = old.run_command("EXISTS gossamer:cluster:lab");
    assert!(kept, "under the name that every version knows");
    let _: () = old.run_command(&format!("REPLICAOF 127.0.0.1 {}", new.port));
    let error = publish(&*registry, "lab").await.unwrap_err();
    assert!(error.contains("it is a replica"), "{error}");
    primary.store(new.port, Ordering::Relaxed);
    assert_eq!(publish(&*registry, "lab").await, Ok(()));
    let moved: bool = new.run_command("EXISTS gossamer:cluster:lab");
    assert!(moved);
}

/// In a Redis Cluster, which shards the keys over three servers, a registry can use any server and sees the entries of all.
#[tokio::test]
async fn shared_out() {
    if lacks(&[Need::Program("redis-server")]) {
        return;
    }
    let servers = [(); 3].map(|()| Server::start(&["--cluster-enabled", "yes"]));
    for (server, slots) in servers.iter().zip(["0 5000", "5001 11000", "11001 16383"]) {
        let _: () = server.run_command(&format!("CLUSTER ADDSLOTSRANGE {slots}"));
        let _: () = servers[0].run_command(&format!("CLUSTER MEET 127.0.0.1 {}", server.port));
    }
    for server in &servers {
        wait("the servers to know each other", || {
            server.run_command::<String>("CLUSTER INFO").contains("cluster_state:ok").then_some(())
        });
        let _: () = server.run_command(&documented_user("right"));
    }
    let registry = |server: &Server| open(&format!("redis://gossamer:right@127.0.0.1:{}", server.port));
    let registries = servers.each_ref().map(registry);
    for (registry, name) in registries.iter().zip(["a", "bb", "ccc"]) {
        assert_eq!(publish(&**registry, name).await, Ok(()));
    }
    for registry in &registries {
        let mut names = names(&**registry).await;
        names.sort();
        assert_eq!(names, ["a", "bb", "ccc"]);
    }
}

/// A server with a certificate from `openssl req -x509` is used once `SSL_CERT_FILE` has it. The test runs itself again with that variable.
#[tokio::test]
async fn self_signed() {
    const URL_VARIABLE: &str = "GOSSAMER_TEST_REDIS";
    if let Ok(url) = std::env::var(URL_VARIABLE) {
        let registry = open(&url);
        publish(&*registry, "alpha").await.unwrap();
        return assert_eq!(names(&*registry).await, ["alpha"]);
    }
    if lacks(&[Need::Program("redis-server"), Need::Program("openssl")]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let [cert, key, trusted] =
        ["cert", "key", "trusted"].map(|name| format!("{}/{name}", dir.path().display()));
    let mut openssl = Command::new("openssl");
    openssl.args([
        "req",
        "-x509",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-subj",
        "/CN=localhost",
        "-out",
        &cert,
        "-keyout",
        &key,
    ]);
    assert!(openssl.output().unwrap().status.success());
    let port = free_port().to_string();
    let _server = Server::start(&[
        "--tls-port",
        &port,
        "--tls-cert-file",
        &cert,
        "--tls-key-file",
        &key,
        "--tls-auth-clients",
        "no",
    ]);
    let trusting = |pem: &str| {
        std::fs::write(&trusted, format!("\u{feff}{pem}")).unwrap();
        let mut again = Command::new(std::env::current_exe().unwrap());
        again
            .arg("redis::self_signed")
            .env(URL_VARIABLE, format!("rediss://localhost:{port}"))
            .env("SSL_CERT_FILE", &trusted);
        let ran = again.env_remove("SSL_CERT_DIR").output().unwrap();
        String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap()
    };
    let refused = trusting(include_str!("../../../../cli/tests/it/drip/ca.pem"));
    assert!(refused.contains("self-signed, and not trusted"), "{refused}");
    let used = trusting(&std::fs::read_to_string(&cert).unwrap());
    assert!(used.contains("1 passed"), "{used}");
}
