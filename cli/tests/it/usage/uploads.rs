//! `uploads`, and what `rm -r` and `purge` say about them.

use std::fs;

use gossamer_client::memory::Memory;
use gossamer_client::parts::{Plan, StoredSource};
use gossamer_client::{Bytes, BytesSource, Client, Config, ObjectOptions, World};
use gossamer_proto::hash::Hash;
use gossamer_proto::name::internal;

use crate::cluster::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn are_named_listed_and_discarded() {
    let cluster = Cluster::start(1);
    cluster.run(&["quota", "set", "films/", "--size", "1MiB"]).ok();
    let client = Client::new(Config::new(World::real(), vec![cluster.queue_addrs()])).unwrap();
    for (name, content) in [
        (internal::upload("films/trip/a", "0a"), ""),
        (internal::part("films/trip/a", "0a", 1), "Rome"),
        (internal::part("films/trip/a", "0a", 2), "Oslo"),
        // Its upload is gone.
        (internal::part("films/trip/b", "0b", 1), "Bern"),
    ] {
        let source = BytesSource::new(Bytes::from_static(content.as_bytes()));
        client.put_object(&name, source, ObjectOptions::default()).await.unwrap();
    }
    for command in [&["rm", "-r"][..], &["purge"]] {
        let said = cluster.run(&[command, &["--yes", "films/trip/"]].concat()).stderr;
        assert!(said.contains("films/trip/ still has 2 unfinished uploads (12 B)"), "{said}");
    }
    let list_sizes = || {
        let listed = cluster.run(&["uploads", "ls", "--json"]).ok().json();
        listed.iter().map(|upload| upload["stored_bytes"].as_u64().unwrap()).collect::<Vec<_>>()
    };
    assert_eq!(list_sizes(), [8, 4]);
    cluster.run(&["uploads", "rm", "films/"]).fails(2, "add --yes to discard 2 unfinished uploads");
    cluster.run(&["uploads", "rm", "--yes", "films/", "--id", "0a"]).ok();
    assert_eq!(list_sizes(), [4]);
    cluster.run(&["uploads", "rm", "--yes", "films/trip"]).ok();
    cluster.run(&["uploads", "rm", "--yes", "films/"]).fails(3, "no such unfinished upload");
    assert_eq!(cluster.run(&["quota", "ls", "--json"]).ok().json()[0]["used_bytes"], 0);
}

/// The quota has no room for the file beside its first part, so `put` could not do this.
#[tokio::test(flavor = "multi_thread")]
async fn a_browsers_upload_is_resumed_only_with_its_own_file() {
    let cluster = Cluster::start(1);
    cluster.run(&["quota", "set", "films/", "--size", "20MiB"]).ok();
    let client = Client::new(Config::new(World::real(), vec![cluster.queue_addrs()])).unwrap();
    let content: Vec<u8> = (0..(17 << 20) + 7).map(|at: u32| (at / 777 + at) as u8).collect();
    let plan = Plan { size: content.len() as u64, modified_ms: None, replace: false };
    let record = StoredSource::new(&client, Vec::new(), &plan.to_metadata(), Memory::new(1, 1).room().await);
    client.put_object(&internal::upload("films/a", "0a"), record, ObjectOptions::default()).await.unwrap();
    let first = BytesSource::new(Bytes::copy_from_slice(&content[..plan.part_bytes() as usize]));
    client.put_object(&internal::part("films/a", "0a", 1), first, ObjectOptions::default()).await.unwrap();

    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a");
    let resume = ["uploads", "resume", path.to_str().unwrap(), "films/a"];
    fs::write(&path, vec![0; content.len()]).unwrap();
    cluster.run(&resume).fails(1, "other content");
    fs::write(&path, &content).unwrap();
    let said = cluster.run(&resume).ok().stderr;
    assert!(said.contains("were already there"), "{said}");
    assert_eq!(client.stat("films/a").await.unwrap().blake3, Hash::of(&content));
    assert_eq!(cluster.run(&["quota", "ls", "--json"]).ok().json()[0]["used_bytes"], content.len());
    cluster.run(&resume).fails(3, "no such unfinished upload");
}
