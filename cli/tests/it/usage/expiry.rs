//! The leader releases old records by itself.

use std::fs;

use crate::cluster::Cluster;

/// `keep-rows` takes from the bucket that has most. Undo and snapshots end when their time has passed, and the space returns.
#[test]
fn by_rows_and_by_time() {
    let cluster = Cluster::tuned(1, 1, &["--collect-every", "1s"]);
    let wait_for = |pointer: &str, value: u64| {
        cluster.wait(pointer, || (cluster.status().pointer(pointer)? == value).then_some(()));
    };
    cluster.run(&["config", "set", "keep-rows", "1200"]).ok();
    let folder = cluster.dir().join("many");
    fs::create_dir(&folder).unwrap();
    (0..500).for_each(|number| fs::write(folder.join(number.to_string()), number.to_string()).unwrap());
    cluster.run(&["put", "many/0", "few/a"]).ok();
    cluster.run(&["rm", "few/a"]).ok();
    cluster.run(&["put", "-r", "many", "lots/"]).ok();
    cluster.run(&["rm", "-r", "--yes", "lots/"]).ok();
    wait_for("/undo/records", 400);
    wait_for("/undo/shortened_buckets", 1);
    let status = cluster.run(&["status"]).ok().text();
    assert!(status.contains("keep-rows)") && !status.contains("lack of space"), "{status}");
    cluster.run(&["undo", "few/a"]).ok();

    cluster.run(&["snapshot", "add", "brief", "--for", "2s"]).ok();
    cluster.run(&["rm", "few/a"]).ok();
    cluster.run(&["config", "set", "keep", "2s"]).ok();
    ["/snapshots/count", "/undo/records", "/stored_bytes"]
        .into_iter()
        .for_each(|pointer| wait_for(pointer, 0));
}
