//! Tests of what status says of clusters in all conditions, and that it fits a screen.

mod concerns;
mod levels;

use gossamer_actions::health::{Remedy, Summary};
use gossamer_proto::v1::{
    Barred, Description, FolderReport, Former, NodeReport, NodeState, Redundancy, ShareReport,
};

use super::Status;
use super::lines::{lines, summary};
use super::wait::is_ready;

const GIB: u64 = 1 << 30;
const DAY_MS: u64 = 24 * 3600 * 1000;

/// Nodes 1 to `count`, all well. The first five vote, and node 1 leads.
fn cluster(count: u64) -> Description {
    let voters: Vec<u64> = (1..=count.min(5)).collect();
    let replicas: Vec<u64> = (6..=count).collect();
    let state = |id: u64| NodeState {
        report: Some(NodeReport {
            id,
            term: 3,
            leading: id == 1,
            control_addr: format!("192.168.178.{id}:4168"),
            voters: voters.clone(),
            replicas: replicas.clone(),
            last_log_index: 1_000_000,
            applied_index: 1_000_000,
            disk_free_bytes: 300 * GIB,
            disk_total_bytes: 1000 * GIB,
            reads_served: 1_234_567_890,
            version: "0.1.0".to_owned(),
            unix_ms: 1_700_000_000_000,
            scrub_every_ms: 7 * DAY_MS,
            scrub_begun_ms: 1_700_000_000_000 - DAY_MS,
            scrub_finished_ms: 1_700_000_000_000 - DAY_MS / 2,
            ..NodeReport::default()
        }),
        age_ms: 50,
        connected: true,
    };
    let nodes = (1..=count).map(state).collect();
    Description {
        cluster_id: vec![7; 16].into(),
        cluster_name: "lab".to_owned(),
        nodes,
        ..Description::default()
    }
}

fn report(description: &mut Description, id: usize) -> &mut NodeReport {
    description.nodes[id - 1].report.as_mut().unwrap()
}

#[track_caller]
fn first(description: &Description, expected: &str) {
    assert_eq!(summary(&Status::of(description, false)).0, expected);
}

#[test]
fn spread_files_are_not_on_each_node_without_a_leader() {
    let mut lab = cluster(3);
    let node = report(&mut lab, 1);
    (node.leading, node.share) = (false, Some(ShareReport { is_spread: true, ..ShareReport::default() }));
    let said = lines(&Status::of(&lab, false), false).concat();
    assert!(said.contains("stored on the fullest node"), "{said}");
}

/// The page says the same as the first line, in words for everybody, and what to do.
#[test]
fn on_the_page() {
    let of = |description: &Description| {
        let health = Summary::of(description);
        let state = serde_json::to_value(health.state).unwrap();
        format!("{}: {}. {}", state.as_str().unwrap(), health.sentence, health.advice)
    };
    let mut lab = cluster(3);
    assert_eq!(of(&lab), "good: Files are safe; the cluster can lose 1 more machine. ");
    let mut filling = cluster(3);
    report(&mut filling, 2).disk_free_bytes = 70 * GIB;
    let warned = of(&filling);
    assert!(warned.starts_with("warning: ") && warned.contains("% free. All files can be read"), "{warned}");
    lab.nodes[2].connected = false;
    report(&mut lab, 3).host_name = "pc3".to_owned();
    let dead = "bad: pc3 does not respond. All files can be read; the cluster can lose no further machine. It was last seen ";
    assert!(of(&lab).starts_with(dead), "{}", of(&lab));
    assert!(
        of(&lab).ends_with("if it is permanently lost, add a new machine, then remove this one"),
        "{}",
        of(&lab)
    );
    assert_eq!(Summary::of(&lab).remedies, [Remedy::Machines]);
    lab.nodes[1].connected = false;
    report(&mut lab, 1).leading = false;
    let down =
        "bad: Files cannot be read or written now: 2 of 3 voting machines do not answer. Start them again";
    assert!(of(&lab).starts_with(down), "{}", of(&lab));
    assert!(of(&cluster(1)).contains("Files are on one machine only"), "{}", of(&cluster(1)));
}

/// A single machine says where its files are, on the page too. Once that is a warning, the line is not repeated.
#[test]
fn safety() {
    let mut lab = cluster(1);
    let folder = FolderReport { redundancy: Redundancy::Absent.into(), ..FolderReport::default() };
    report(&mut lab, 1).folders = vec![folder];
    let text = "files are on one disk; add a backup or a second machine";
    assert!(lines(&Status::of(&lab, false), false).contains(&format!("  safety    {text}")));
    assert_eq!(Summary::of(&lab).facts[0], format!("Safety: {text}"));
    report(&mut lab, 1).folder_created_ms = 1;
    report(&mut lab, 1).stored_bytes = GIB;
    first(&lab, "lab: fine; can lose 0 more machines; check: files are on one disk");
    assert!(!lines(&Status::of(&lab, false), false).concat().contains("safety"));
    let summary = Summary::of(&lab);
    assert!(summary.advice.ends_with("add a backup, or a second machine"), "{summary:?}");
    assert_eq!(summary.remedies, [Remedy::AddBackup]);
}

/// A long warning does not make the first line wider than the screen.
#[test]
fn full_disks_fit() {
    let mut lab = cluster(3);
    (1..=3).for_each(|id| report(&mut lab, id).disk_free_bytes = 70 * GIB);
    let first = &lines(&Status::of(&lab, false), false)[0];
    assert!(first.contains("check: node 1's disk has only 7 % free and …"), "{first}");
}

/// After a large deletion, the status says how much space is yet to return.
#[test]
fn space_that_is_being_freed() {
    let mut lab = cluster(1);
    for (bytes, expected) in
        [(1 << 20, None), (2 * GIB, Some("  freeing   2.0 GiB there, by the time it is needed"))]
    {
        report(&mut lab, 1).freeing_bytes = bytes;
        let lines = lines(&Status::of(&lab, false), false);
        assert_eq!(lines.iter().map(String::as_str).find(|line| line.contains("freeing")), expected);
    }
}

/// The first line names what is most urgent, whatever else is wrong.
#[test]
fn first_lines() {
    let mut lab = cluster(9);
    first(&lab, "lab: fine; can lose 2 more machines");
    report(&mut lab, 6).disk_free_bytes = 70 * GIB;
    first(&lab, "lab: fine; can lose 2 more machines; check: node 6's disk has only 7 % free");
    lab.nodes[6].connected = false;
    first(&lab, "lab: fine; can lose 2 more machines; check: node 7 does not respond and 1 more");
    lab.nodes[2].connected = false;
    first(&lab, "lab: DEGRADED, node 3 does not respond and 2 more; can lose 1 more machine");
    lab.nodes[1].connected = false;
    lab.nodes[0].connected = false;
    first(&lab, "lab: NO LEADER: 3 of 5 voting machines do not answer");
    lab.nodes.iter_mut().for_each(|node| node.connected = false);
    first(&lab, "lab: NO LEADER: 5 of 5 voting machines do not answer");

    let mut lab = cluster(3);
    report(&mut lab, 1).leading = false;
    first(&lab, "lab: NO LEADER: the voting machines are electing a leader");
    report(&mut lab, 1).leading = true;
    report(&mut lab, 2).missing_chunks = 1;
    first(&lab, "lab: DEGRADED, 1 chunk has too few copies; can lose 1 more machine");
    first(&cluster(1), "lab: fine; can lose 0 more machines");
    first(&Description::default(), "no cluster yet: start a node with `gossamer node`");
    let starting = Description { node_starting: true, ..Description::default() };
    first(&starting, "the node is still starting; `gossamer status --wait 1` waits for it");
}

/// After a kill, the status stays the same whether or not the remaining nodes have noticed. It says what to do, and fits on a screen.
#[test]
fn without_majority() {
    let mut lab = cluster(9);
    report(&mut lab, 1).leading = false;
    // The level was about to rise.
    (report(&mut lab, 4).knows, report(&mut lab, 4).agrees) = (3, 3);
    for at in [0, 1, 2, 5, 6, 7] {
        lab.nodes[at].connected = false;
    }
    let mut said = Vec::new();
    for (leader, age_ms) in [(1, 50), (0, 50), (0, 2900), (0, 60_000)] {
        lab.nodes.iter_mut().filter(|node| !node.connected).for_each(|node| node.age_ms = age_ms);
        [4, 5].into_iter().for_each(|id| report(&mut lab, id).leader = leader);
        let status = Status::of(&lab, false);
        let lines: Vec<String> =
            lines(&status, false).iter().map(|line| anstream::adapter::strip_str(line).to_string()).collect();
        assert!(lines.len() <= 23 && lines.iter().all(|line| line.chars().count() <= 80), "{lines:#?}");
        assert!(!lines.concat().contains("config set"), "{lines:#?}");
        said.push((lines[..3].concat(), status.outage));
    }
    let waiting = "  waiting   reads and writes: start them again (one is enough), or run";
    let expected = format!("lab: NO LEADER: 3 of 5 voting machines do not answer{waiting}");
    assert_eq!(said[0].0, expected + "            `gossamer recover` if that is not possible");
    assert!(said.iter().all(|one| *one == said[0]), "{said:#?}");

    // The leader of five was killed, and nobody has noticed.
    let mut lab = cluster(5);
    lab.nodes[0].connected = false;
    (2..=5).for_each(|id| report(&mut lab, id).leader = 1);
    first(&lab, "lab: the leader, node 1, is not heard by the queue server");
}

/// A queue server may not hear the leader that others follow. Then it knows nothing of the nodes that it does not hear,
/// and nobody is told to remove them.
#[test]
fn incomplete() {
    let mut lab = cluster(3);
    for gone in [0, 2] {
        (lab.nodes[gone].connected, lab.nodes[gone].age_ms) = (false, 60_000);
    }
    report(&mut lab, 2).leader = 1;
    first(&lab, "lab: this list is incomplete: 1 of 3 voters are heard there, and not the leader");
    let status = Status::of(&lab, false);
    assert!(status.incomplete && !lines(&status, false).concat().contains("remove"), "{:?}", status.concerns);
}

/// A node that takes no part is named first, with what to do there. Nobody is told to remove it, as its files may be
/// the only copies.
#[test]
fn barred() {
    let mut lab = cluster(3);
    lab.nodes[0].connected = false;
    report(&mut lab, 1).leading = false;
    report(&mut lab, 2).leading = true;
    report(&mut lab, 1).barred = Barred::Diverged as i32;
    first(&lab, "lab: DEGRADED, node 1 has files that this cluster lacks; can lose 0 more machines");
    let all = lines(&Status::of(&lab, false), false).concat();
    assert!(all.contains("lacks: run `gossamer rescue`") && !all.contains("remove"), "{all}");
    // The node has come back as another one.
    report(&mut lab, 3).replaces = vec![Former { node_id: 1, ..Former::default() }];
    assert!(!lines(&Status::of(&lab, false), false).concat().contains("rescue"));
}

/// While the voters change, the cluster is not ready: it has as many voters as were asked for, but fewer of them may fail.
#[test]
fn waits_for_the_end_of_a_change() {
    let mut lab = cluster(5);
    assert!(is_ready(&Status::of(&lab, false), 5));
    report(&mut lab, 1).joint = true;
    assert!(!is_ready(&Status::of(&lab, false), 5));
}

/// Healing, scrubs and what is wrong with them are reported only if there is something to say.
#[test]
fn healing() {
    let mut lab = cluster(3);
    let line = |description: &Description, word: &str| {
        let lines = lines(&Status::of(description, false), false);
        lines.into_iter().find(|line| line.starts_with(&format!("  {word} ")))
    };
    assert_eq!((line(&lab, "healing"), line(&lab, "scrub")), (None, None));
    let node = report(&mut lab, 2);
    (node.missing_chunks, node.missing_bytes, node.healing_idle_ms) = (12, 12 << 20, 100);
    (node.scrub_done_bytes, node.scrub_total_bytes) = (43 * GIB, 100 * GIB);
    assert_eq!(line(&lab, "healing").unwrap(), "  healing   12 chunks, 12.0 MiB to fetch");
    assert_eq!(
        line(&lab, "scrub").unwrap(),
        "  scrub     43 % of this pass, last finished 2023-11-14 10:13Z, 0 bad"
    );
    let whats = |description: &Description| {
        let concerns = Status::of(description, false).concerns.into_iter();
        concerns.map(|concern| concern.what).collect::<Vec<_>>()
    };
    assert_eq!(whats(&lab), ["12 chunks have too few copies"]);
    let node = report(&mut lab, 2);
    (node.healing_idle_ms, node.bad_found, node.bad_healed) = (90_000, 3, 2);
    report(&mut lab, 3).scrub_finished_ms -= 14 * DAY_MS;
    let expected = [
        "12 chunks have too few copies",
        "healing makes no progress",
        "node 2's disk returned damaged data in 3 places",
        "node 3 did not re-read everything in time",
    ];
    assert_eq!(whats(&lab), expected);
    assert!(line(&lab, "scrub").unwrap().ends_with("last finished 2023-10-31 10:13Z, 3 bad, 2 healed"));
}

/// An upgraded cluster is told how to turn undo on. Where undo has given way, the status says so.
#[test]
fn undo() {
    let text = |history| {
        let mut lab = cluster(1);
        report(&mut lab, 1).history = Some(history);
        lines(&Status::of(&lab, false), false).join("\n")
    };
    let off = gossamer_proto::v1::HistoryReport::default();
    assert!(text(off).contains("undo      off; `gossamer config set keep 3d` turns it on"));
    let mut on = off;
    (on.keep_ms, on.begins_ms, on.snapshots) = (30 * DAY_MS, 1_700_000_000_000 - 30 * DAY_MS, 2);
    (on.shortened_buckets, on.shortened_to_ms) = (1, 1_700_000_000_000 - DAY_MS / 4);
    for part in ["undo      back to 2023-10-1", "(1 bucket: only 6 h)", "snapshots 2; up to 0 B"] {
        assert!(text(on).contains(part), "{}", text(on));
    }
}

/// With nine nodes, the longest name and everything wrong, the status still fits a screen: 24 lines with the prompt, 80
/// columns.
#[test]
fn a_screen() {
    let mut lab = cluster(9);
    lab.cluster_name = "x".repeat(gossamer_proto::identity::token::NAME_BYTES);
    lab.insecure = true;
    for id in 1..=9 {
        let node = report(&mut lab, id);
        node.disk_free_bytes = GIB;
        node.version = format!("0.{id}.0");
        node.unix_ms += id as u64 * 10_000;
        node.missing_chunks = 1_000_000;
        (node.missing_bytes, node.healing_idle_ms, node.bad_found) = (1 << 40, 1 << 40, 1_000_000);
        (node.scrub_total_bytes, node.scrub_finished_ms) = (1 << 40, 1);
        node.applied_index -= 10_000 * id as u64;
    }
    lab.nodes[1].connected = false;
    for (description, exact) in [(&lab, true), (&lab, false), (&cluster(9), false)] {
        let lines = lines(&Status::of(description, false), exact);
        assert!(lines.len() <= 23, "{lines:#?}");
        // Tests may run on a terminal, where lines have colours. These have no width.
        let width = |line: &String| anstream::adapter::strip_str(line).to_string().chars().count();
        assert!(lines.iter().all(|line| width(line) <= 80), "{lines:#?}");
    }
}
