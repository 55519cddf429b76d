//! `--json` prints one object per line with the fields that programs rely on, and nothing on standard error.

use serde_json::Value;

use super::User;
use crate::cluster::wait;
use crate::content::{self, MIB};

#[track_caller]
fn fields(object: &Value, expected: &str) {
    for field in expected.split(' ') {
        assert!(object.get(field).is_some(), "{field} is not in {object}");
    }
}

/// Every command that prints data has its documented fields.
#[test]
fn fields_of_every_command() {
    let user = User::new();
    let hash = content::write(&user.path("file"), 4_000, MIB + 5);
    let json = |args: &[&str]| user.run(&[args, &["--json"]].concat()).ok().json();

    let file = "name size version blake3 modified";
    let put = json(&["put", "file", "json/a"]);
    fields(&put[0], file);
    for shown in [json(&["ls", "json/"]), json(&["stat", "json/a"]), json(&["get", "json/a", "back"]), put] {
        assert_eq!(shown.len(), 1);
        fields(&shown[0], file);
        assert_eq!(shown[0]["name"], "json/a");
        assert_eq!(shown[0]["size"], MIB + 5);
        assert_eq!(shown[0]["blake3"], *hash);
        assert!(looks_like_rfc3339(shown[0]["modified"].as_str().unwrap()), "{shown:?}");
    }
    let bench = json(&["bench", "--size", "1100KiB", "--count", "5", "--concurrency", "2"]);
    fields(&bench[0], "size count concurrency put get");
    for measured in ["put", "get"] {
        fields(&bench[0][measured], "mb_per_s ops_per_s p50_ms p99_ms");
        assert!(bench[0][measured]["p50_ms"].as_f64() <= bench[0][measured]["p99_ms"].as_f64());
    }
    assert!(json(&["ls", "bench/"]).is_empty(), "the files of a bench are removed");
    let removed = json(&["rm", "json/a"]);
    fields(&removed[0], "name version");

    // Other tests write to the same cluster, so a voter may be fetching a chunk at any moment. And a busy machine may elect another leader
    // between two commands.
    let (status, nodes) = wait("status and nodes to name the same leader", || {
        let (status, nodes) = (json(&["status", "--wait", "3"]), json(&["nodes"]));
        let mut leaders = nodes.iter().filter(|node| node["role"] == "leader");
        leaders.any(|node| node["id"] == status[0]["leader"]).then_some((status, nodes))
    });
    assert_eq!(status.len(), 1);
    fields(&status[0], "cluster leader term voters tolerates");
    assert_eq!((&status[0]["cluster"], status[0]["voters"].as_u64()), (&"test".into(), Some(3)));
    assert_eq!(status[0]["tolerates"], 1);
    assert_eq!(nodes.len(), 3);
    nodes.iter().for_each(|node| fields(node, "id role addr pid lag reads name"));
    let verify = json(&["verify"]);
    assert_eq!(verify.len(), 3);
    for node in &verify {
        fields(node, "node index digest equal chunks bytes bad");
        assert_eq!(node["equal"], true);
    }
}

/// Whether this looks like a time in RFC 3339 format, in UTC.
fn looks_like_rfc3339(time: &str) -> bool {
    time.len() == "2026-01-01T00:00:00.000Z".len() && time.ends_with('Z') && time.as_bytes()[10] == b'T'
}
