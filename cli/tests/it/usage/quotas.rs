//! `quota`, and what `du` and `status` make of the counts.

use serde_json::json;

use crate::cluster::Cluster;
use crate::content::{self, MIB};

#[test]
fn from_set_to_rm() {
    let (cluster, dir) = (Cluster::start(1), tempfile::tempdir().unwrap());
    let put = |name: &str, size: usize| {
        content::write(&dir.path().join("file"), 1, size);
        cluster.run(&["put", dir.path().join("file").to_str().unwrap(), name])
    };
    let await_concern = |what: Option<&str>| {
        cluster.wait("the warning", || {
            let concerns = cluster.status()["concerns"].as_array()?.clone();
            let found =
                concerns.iter().find(|concern| concern["about"] == "quota" && concern["grave"] == false);
            (found.and_then(|concern| concern["what"].as_str()) == what).then_some(())
        })
    };
    for (arguments, why) in [
        (&["cam/"][..], "required"),
        (&["cam/", "--size", "0"], "at least 1"),
        (&["cam/", "--files", "1k"], "not a number"),
        (&["cam/day/", "--size", "1MiB"], "not a bucket"),
    ] {
        cluster.run(&[&["quota", "set"], arguments].concat()).fails(2, why);
    }
    cluster.run(&["quota", "set", "cam", "--size", "2MiB"]).ok();
    cluster.run(&["quota", "set", "cam/", "--files", "3"]).ok();
    put("cam/day/a", 2 * MIB - 100).ok();
    await_concern(Some("bucket cam has used nine tenths of its quota"));
    for size in [101, MIB] {
        put("cam/b", size).fails(1, "the quota of cam/ allows only 2.0 MiB");
    }
    put("cam/b", 100).ok();
    put("cam/c", 0).ok();
    put("cam/d", 0).fails(1, "the quota of cam/ allows only 3 files");
    await_concern(Some("bucket cam has used all of its quota"));
    let expected = json!({
        "bucket": "cam", "max_bytes": 2 * MIB, "max_files": 3, "used_bytes": 2 * MIB, "used_files": 3,
        "version_bytes": 0, "upload_bytes": 0, "state": "full",
    });
    assert_eq!(cluster.run(&["quota", "ls", "--json"]).ok().json(), [expected]);
    let shown = "BUCKET     USED  MAX SIZE  FILES  MAX FILES  STATE\ncam/    2.0 MiB   2.0 MiB      3          3  full\n";
    assert_eq!(cluster.run(&["quota", "ls"]).ok().text(), shown);

    // A moment is always listed, so it shows what the counts have to say.
    put("cam-2/a", 7).ok();
    put("gone/a", 7).ok();
    cluster.run(&["rm", "gone/a"]).ok();
    cluster.run(&["mkdir", "bare/folder/"]).ok();
    for arguments in [&["du"][..], &["du", "-s"], &["du", "-s", "cam/"], &["du", "-s", "gone/"]] {
        let run = |more: &[&str]| cluster.run(&[arguments, &["--json"], more].concat()).ok().json();
        assert_eq!(run(&[]), run(&["--at", "now"]), "{arguments:?}");
    }
    assert_eq!(cluster.run(&["du", "-s", "cam/"]).ok().text().lines().count(), 1);

    cluster.run(&["quota", "set", "cam/", "--files", "off"]).ok();
    put("cam/d", 0).ok();
    // A script is told the consequences, and not asked.
    let told = cluster.run(&["quota", "set", "cam/", "--size", "1MiB"]).ok();
    assert!(told.stderr.contains("cam/ uses 2.0 MiB, and may use 1.0 MiB"), "{told:?}");
    cluster.run(&["quota", "rm", "cam/"]).ok();
    cluster.run(&["quota", "rm", "cam/"]).fails(3, "no quota");
    put("cam/e", MIB).ok();
    await_concern(None);
}
