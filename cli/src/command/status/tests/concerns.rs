//! The concerns that status lists, and the advice that it gives for them.

use gossamer_proto::v1::Description;

use super::{GIB, Status, cluster, report};

/// Every concern is reported once, and a cluster without problems has none.
#[test]
fn concerns() {
    let of = |description: &Description| {
        let status = Status::of(description, false);
        status.concerns.into_iter().map(|concern| concern.what).collect::<Vec<_>>()
    };
    assert_eq!(of(&cluster(3)), [""; 0]);
    assert_eq!(of(&cluster(1)), [""; 0]);
    let mut lab = cluster(4);
    lab.insecure = true;
    report(&mut lab, 2).version = "0.2.0".to_owned();
    report(&mut lab, 3).applied_index -= 1001;
    report(&mut lab, 4).unix_ms += 1500;
    report(&mut lab, 4).disk_free_bytes = GIB / 2;
    let expected = [
        "node 4's disk has only 0 % free",
        "node 3 is behind",
        "INSECURE",
        "clocks are apart",
        "versions differ",
    ];
    assert_eq!(of(&lab), expected);
    let mut lab = cluster(3);
    (1..=3).for_each(|id| report(&mut lab, id).token_exposed = true);
    assert_eq!(of(&lab), ["a removed machine knows the token"]);
}

/// Advice can be followed in the state in which it is given, and makes nothing worse.
#[test]
fn advice_fits() {
    let of = |description: &Description| {
        let concerns = Status::of(description, false).concerns.into_iter();
        concerns.map(|concern| format!("{}: {}", concern.what, concern.next)).collect::<Vec<_>>().join("\n")
    };
    // The cases, in order: another node can replace the silent one; none can; the silent one may have chunks that others lack; no node can
    // be removed.
    let mut lab = cluster(6);
    lab.nodes[2].connected = false;
    assert!(
        of(&lab).ends_with("start it again; if it is permanently lost, run `gossamer node remove 3`"),
        "{}",
        of(&lab)
    );
    let mut lab = cluster(3);
    lab.nodes[2].connected = false;
    assert!(
        of(&lab).contains("`gossamer up` on a new machine, then `gossamer node remove 3`"),
        "{}",
        of(&lab)
    );
    report(&mut lab, 2).missing_chunks = 1;
    assert!(!of(&lab).contains("remove") && of(&lab).contains("only copy"), "{}", of(&lab));
    report(&mut lab, 2).missing_chunks = 0;
    lab.nodes[1].connected = false;
    report(&mut lab, 1).leading = false;
    report(&mut lab, 1).scrub_finished_ms = 1;
    assert!(!of(&lab).contains('`'), "no command works: {}", of(&lab));

    // The cases, in order: there is no other node; a node that may have the missing chunks is silent; the disk has no room for them.
    let mut lab = cluster(1);
    let node = report(&mut lab, 1);
    (node.missing_chunks, node.healing_idle_ms) = (2, 90_000);
    assert!(of(&lab).contains("there is no other node to fetch from"), "{}", of(&lab));
    assert!(!of(&lab).contains("silent"), "{}", of(&lab));
    let mut lab = cluster(3);
    let node = report(&mut lab, 1);
    (node.missing_chunks, node.healing_idle_ms) = (2, 90_000);
    lab.nodes[2].connected = false;
    assert!(of(&lab).contains("no running node has it: start the unreachable nodes"), "{}", of(&lab));
    let node = report(&mut lab, 1);
    (node.reserve_bytes, node.disk_free_bytes) = (2 * GIB, GIB);
    assert!(of(&lab).contains("no room on the disk of node 1"), "{}", of(&lab));
    assert!(!of(&lab).contains("fetches from the others"), "{}", of(&lab));
    assert!(
        of(&lab).contains("no file can be written: the disk of node 1, which leads, is full"),
        "{}",
        of(&lab)
    );

    // The target is five voters, so these replicas are to vote anyway.
    let mut lab = cluster(3);
    for node in &mut lab.nodes {
        let report = node.report.as_mut().unwrap();
        (report.voters, report.replicas, report.voter_target) = (vec![1], vec![2, 3], 5);
    }
    assert!(!of(&lab).contains("config set"), "{}", of(&lab));
    lab.nodes.iter_mut().for_each(|node| node.report.as_mut().unwrap().voter_target = 1);
    assert!(of(&lab).contains("`gossamer config set voters 3`"), "{}", of(&lab));
}
