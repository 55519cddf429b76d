//! Which states make a cluster unready, which only unhealthy, and which neither.

mod findings;

use gossamer_world::alerts::Alert;

use super::*;
use crate::v1::{ClosedPort, NodeReport, NodeState, ShareReport, SpreadReport};

/// Three voters that are well. Node 1 leads.
fn cluster() -> Description {
    let state = |id: u64| NodeState {
        report: Some(NodeReport {
            id,
            leader: 1,
            leading: id == 1,
            voters: vec![1, 2, 3],
            host_name: format!("pc{id}"),
            control_addr: format!("10.0.0.{id}:4168"),
            reserve_bytes: 1000,
            disk_free_bytes: 5 << 30,
            disk_total_bytes: 9 << 30,
            ..NodeReport::default()
        }),
        age_ms: 50,
        connected: true,
    };
    Description { cluster_id: vec![7; 16].into(), nodes: (1..=3).map(state).collect(), ..Default::default() }
}

fn node(description: &mut Description, id: usize) -> &mut NodeReport {
    description.nodes[id - 1].report.as_mut().unwrap()
}

/// Compares the beginning of the verdict and the first concern.
#[track_caller]
fn says(description: &Description, expected: &str) {
    let health = Health::of(description);
    let verdict = match (health.is_ready(), health.is_healthy) {
        (true, true) => "healthy",
        (true, false) => "degraded",
        (false, false) => "unready",
        (false, true) => panic!("{health:?}"),
    };
    let said = format!("{verdict}: {}", health.concerns[0]);
    assert!(said.starts_with(expected), "{said}");
}

/// Alerts name their machines, and problems come first. Only problems make the cluster unhealthy.
#[test]
fn alerts() {
    let mut lab = cluster();
    let taken = Alert::warning(About::Port, "no MQTT", "taken");
    lab.alerts.push(taken.clone().into());
    says(&lab, "healthy: no MQTT on the queue server: taken");
    (1..=2).for_each(|id| node(&mut lab, id).alerts.push(taken.clone().into()));
    says(&lab, "healthy: no MQTT on nodes 1 (pc1), 2 (pc2): taken");
    node(&mut lab, 3).alerts.push(Alert::problem(About::Certificate, "expired", "renew it").into());
    node(&mut lab, 3).alerts[0].about = "of a later program".to_owned();
    says(&lab, "degraded: expired on node 3 (pc3): renew it (pc3 at 10.0.0.3)");
    assert_eq!(Health::of(&lab).concerns.len(), 2);
}

/// A file needs the leader's disk, and the disks of a majority.
#[test]
fn disks() {
    let mut lab = cluster();
    node(&mut lab, 2).disk_error = "Read-only file system".to_owned();
    says(&lab, "degraded: node 2's disk (pc2) fails: Read-only file system");
    node(&mut lab, 2).disk_free_bytes = 999;
    says(&lab, "degraded: node 2's disk (pc2) is full");
    assert_eq!(Health::of(&lab).tolerates, 0);
    let no_majority = "unready: no file can be written: a majority must store each file, and";
    lab.nodes[2].connected = false;
    says(&lab, &format!("{no_majority} there is no room on the disk of node 2 (pc2)"));
    lab.nodes[2].connected = true;
    node(&mut lab, 3).disk_free_bytes = 0;
    says(&lab, &format!("{no_majority} there is no room on the disks of nodes 2 (pc2), 3 (pc3)"));
    node(&mut lab, 3).disk_waiting_ms = 7000;
    says(&lab, &format!("{no_majority} node 2's disk (pc2) is full, node 3's disk (pc3) hangs"));
    node(&mut lab, 1).disk_free_bytes = 0;
    says(&lab, "unready: no file can be written: the disk of node 1 (pc1), which leads, is full");
    assert_eq!(Health::of(&lab).reads, Ok(()));
}

/// A small disk is not judged in percent, and nobody is told to remove files from an empty store.
#[test]
fn small_disks() {
    let mut lab = cluster();
    let small = node(&mut lab, 2);
    (small.reserve_bytes, small.disk_free_bytes, small.disk_total_bytes) = (512 << 20, 830 << 20, 1000 << 20);
    says(&lab, "healthy: node 2's disk (pc2) has room for only 318.0 MiB");
    node(&mut lab, 2).disk_free_bytes = 480 << 20;
    for (stored_bytes, advice) in [(0, "would not free enough space"), (40 << 20, "remove files")] {
        node(&mut lab, 2).stored_bytes = stored_bytes;
        assert!(Health::of(&lab).concerns[0].next.contains(advice), "{advice}");
    }
}

/// Failing requests count although all heartbeats are fine. Those of another queue server do not make this one unready.
#[test]
fn failing_requests() {
    let why = || "they fail".to_owned();
    says(&Description { reads_failing: why(), ..cluster() }, "unready: no file can be read");
    says(&Description { writes_failing: why(), ..cluster() }, "unready: no file can be written");
    let mut lab = cluster();
    node(&mut lab, 2).alerts.push(Alert::problem(About::Writes, "writes fail", why()).into());
    says(&lab, "degraded: writes fail on node 2 (pc2)");
    node(&mut lab, 1).alerts.push(Alert::problem(About::Uploads, "", why()).into());
    says(&lab, "unready: large files cannot be written: node 1 (pc1) leads, but they fail");
}

/// One broken path to the leader's data port is a warning. If no voter reaches it, uploads do not work.
#[test]
fn data_ports() {
    let (mut lab, closed) = (cluster(), ClosedPort { node: 1, why: "refused".to_owned() });
    node(&mut lab, 2).closed_ports.push(closed.clone());
    says(&lab, "healthy: node 1's data port (pc1) cannot be reached: refused, from node 2 (pc2)");
    node(&mut lab, 3).closed_ports.push(closed);
    says(&lab, "unready: large files cannot be written: the data port of node 1 (pc1)");
}

/// A second cluster is a problem, and so is a voter that is silent although its connection is open.
#[test]
fn members() {
    let mut lab = cluster();
    lab.nodes[2].age_ms = 5000;
    says(&lab, "degraded: node 3 (pc3) does not respond");
    says(&Description { leaders_beside: vec![NodeReport::default()], ..cluster() }, "degraded: two clusters");
}

/// With `copies N`, a machine that is full has lost nothing, but silent ones may have the only copies.
#[test]
fn spread_content() {
    let mut lab = cluster();
    let full = node(&mut lab, 2);
    (full.missing_chunks, full.healing_idle_ms) = (2, 100_000);
    full.share =
        Some(ShareReport { is_spread: true, assigned_bytes: 26, space_bytes: 24, ..ShareReport::default() });
    says(&lab, "degraded: 2 chunks have too few copies: the space of node 2 (pc2) is used up");
    assert!(Health::of(&lab).concerns.iter().all(|concern| !concern.next.contains("no node has it")));

    lab.nodes[2].connected = false;
    node(&mut lab, 1).spread =
        Some(SpreadReport { copies: 2, can_seal: true, unheard_shards: 9, ..SpreadReport::default() });
    says(&lab, "degraded: large files may be unreadable: 9 of their 1024 shards");
}

/// No state in which content is out of reach is healthy, and each names the way back.
#[test]
fn content_out_of_reach() {
    let mut lab = cluster();
    assert!(!may_lack_content(&lab));
    node(&mut lab, 2).missing_chunks = 3;
    assert!(!may_lack_content(&lab), "the leader has everything");
    (1..=3).for_each(|id| node(&mut lab, id).missing_chunks = 1);
    says(&lab, "degraded: 3 chunks have too few copies: no node has all chunks");
    let mut lacking = vec![lab.clone()];

    lab = cluster();
    node(&mut lab, 1).share = Some(ShareReport { is_spread: true, ..ShareReport::default() });
    let spread =
        SpreadReport { copies: 2, can_seal: true, assignees: vec![1, 2, 3], ..SpreadReport::default() };
    node(&mut lab, 1).spread = Some(spread.clone());
    node(&mut lab, 2).missing_chunks = 1;
    assert!(!may_lack_content(&lab), "one of two copies");
    says(&lab, "degraded: 1 chunk has too few copies: node 2 (pc2) fetches from the others");
    node(&mut lab, 3).missing_chunks = 1;
    says(&lab, "degraded: 2 chunks have too few copies: large files may be unreadable");
    lacking.push(lab.clone());
    (2..=3).for_each(|id| node(&mut lab, id).missing_chunks = 0);
    node(&mut lab, 1).spread = Some(SpreadReport { unheard_shards: 9, ..spread });
    says(
        &lab,
        "degraded: large files may be unreadable: 9 of their 1024 shards were on machines that are gone",
    );
    lacking.push(lab);

    lab = cluster();
    lab.nodes.truncate(1);
    node(&mut lab, 1).voters = vec![1];
    node(&mut lab, 1).share =
        Some(ShareReport { duty: crate::v1::Duty::Arbiter.into(), ..ShareReport::default() });
    says(
        &lab,
        "degraded: only the arbiter votes: it stores no large files: run `gossamer up` on two other machines",
    );
    lacking.push(lab);
    for lab in lacking {
        assert!(may_lack_content(&lab) && Health::of(&lab).concerns[0].next.contains("backup refill"));
    }
}

/// Shares that nobody serves degrade a cluster. Whatever would keep them from moving, or a person from connecting, is a warning.
#[test]
fn shares() {
    use crate::v1::{SmbIncident, SmbIncidentKind, SmbMachine, SmbObstacle, SmbState};

    let check = |server, machines: &[SmbMachine], is_named: bool, expected: &str| {
        let mut lab = cluster();
        let cluster_hosts = Vec::from_iter(is_named.then(|| "lab.local".to_owned()));
        let smb = SmbState { server, cluster_hosts, machines: machines.to_vec(), ..SmbState::default() };
        node(&mut lab, 1).smb = Some(Box::new(smb));
        says(&lab, expected);
    };
    let machine =
        |node, obstacle: SmbObstacle| SmbMachine { node, obstacle: obstacle.into(), ..Default::default() };
    let [first, second] = [1, 2].map(|node| machine(node, SmbObstacle::None));
    let unserved = "degraded: no machine serves the shares";
    check(0, &[], true, &format!("{unserved}: no machine runs the SMB service"));
    check(0, &[machine(2, SmbObstacle::NoSamba)], true, &format!("{unserved}: Samba is not installed"));
    let taken = [first.clone(), machine(2, SmbObstacle::PortTaken), machine(3, SmbObstacle::PortTaken)];
    check(
        1,
        &taken,
        true,
        "healthy: nodes 2 (pc2), 3 (pc3) cannot serve the shares: another program has port 445",
    );
    let dependent = "healthy: the shares depend on node 1 (pc1)";
    check(1, &taken[..1], true, &format!("{dependent}: no other machine runs the SMB service"));
    let mut both = [first, second];
    check(1, &both, false, &format!("{dependent}: the cluster has no name or floating address"));
    let kind = SmbIncidentKind::WrongPassword.into();
    both[0].incidents.push(SmbIncident { kind, person: "anna".to_owned(), cause: String::new() });
    check(
        1,
        &both,
        true,
        "healthy: anna could not connect to the shares on node 1 (pc1): the password was wrong",
    );
    let public = SmbState { machines: both.to_vec(), ..SmbState::default() }.without_persons();
    check(1, &public.machines, true, "healthy: somebody could not connect");
    for (failures, expected) in [(1, "healthy: Samba has failed on"), (3, "degraded: Samba keeps failing on")]
    {
        let failed =
            SmbMachine { failures, last_failure: "smbd hung".to_owned(), ..machine(2, SmbObstacle::None) };
        check(
            1,
            &[machine(1, SmbObstacle::None), failed],
            true,
            &format!("{expected} node 2 (pc2): smbd hung"),
        );
    }
}

/// Everybody sees the same grade, but only the token sees the name.
#[test]
fn applications() {
    use crate::v1::{ApplicationFault, ApplicationReport};

    let mut lab = cluster();
    let report = ApplicationReport {
        fault: ApplicationFault::KeepsFailing.into(),
        is_vital: true,
        folder: "volumes/shop/".to_owned(),
        machine: "attic".to_owned(),
        cause: "no image".to_owned(),
        ..ApplicationReport::default()
    };
    node(&mut lab, 1).applications = vec![report.without_names()];
    says(&lab, "degraded: an application keeps failing");
    node(&mut lab, 1).confidential.get_or_insert_default().applications = vec![report];
    says(&lab, "degraded: application shop keeps failing: last on attic (no image)");
    node(&mut lab, 1).confidential.get_or_insert_default().applications[0].is_vital = false;
    says(&lab, "healthy: application shop keeps failing");
}

/// A far replica that is silent or lacks chunks changes nothing, until it has not been whole for a day. Alone, it knows who is lost.
#[test]
fn a_far_replica_only_warns() {
    use crate::v1::{FarState, FarStatus};
    const DAY_MS: u64 = 24 * 3_600_000;
    let with_far = |behind_ms: u64| {
        let mut lab = cluster();
        let whole_ms = 9 * DAY_MS - behind_ms;
        let state = Some(FarState { whole_ms, behind_since_ms: whole_ms });
        (1..=3).for_each(|id| node(&mut lab, id).unix_ms = 9 * DAY_MS);
        node(&mut lab, 1).far_replicas = vec![FarStatus { id: 7, state, ..FarStatus::default() }];
        let own =
            NodeReport { id: 7, far: Some(Box::default()), missing_chunks: 9, ..node(&mut lab, 2).clone() };
        lab.far.push(NodeState { report: Some(own), age_ms: 50, connected: true });
        lab
    };
    let (late, overdue) = (Health::of(&with_far(DAY_MS - 1)), Health::of(&with_far(DAY_MS)));
    assert_eq!((late.is_healthy, late.concerns), (true, Vec::new()));
    assert_eq!(late.safety.unwrap().to_string(), "files are on 3 machines; a far replica has a copy");
    assert_eq!(overdue.safety.unwrap().to_string(), "files are on 3 machines");
    says(&with_far(DAY_MS), "healthy: far node 7 (pc2) is out of date");
    let alone = Description { nodes: Vec::new(), ..with_far(0) };
    assert!(matches!(Outage::of(&alone), Some(Outage::NoMajority { silent, .. }) if silent.len() == 3));
}
