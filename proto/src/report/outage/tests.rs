//! Which outage the reports of the nodes show, and the words for it.

use super::*;
use crate::v1::{PartnerReport, Partnership};

/// A cluster with voters 1 to `voters`. Those in `here` answer and follow `leader`.
fn cluster(voters: u64, here: &[u64], leader: u64) -> Description {
    let state = |id: u64| NodeState {
        report: Some(NodeReport {
            id,
            leader,
            leading: leader == id,
            control_addr: format!("10.0.0.{id}:4168"),
            voters: (1..=voters).collect(),
            ..NodeReport::default()
        }),
        age_ms: if here.contains(&id) { 90 } else { 60_000 },
        connected: here.contains(&id),
    };
    let cluster_id = vec![7; 16].into();
    Description { cluster_id, nodes: (1..=voters).map(state).collect(), ..Description::default() }
}

#[track_caller]
fn says(description: &Description, expected: &str) {
    assert_eq!(Outage::of(description).map_or_else(String::new, |outage| outage.to_string()), expected);
}

/// In the first moments after a kill, the other nodes still follow the dead leader. People already get the message that they would get
/// later. Programs are warned that the leader may live although the queue server does not hear it. If the others still follow it when
/// they must have noticed its death, it does live.
#[test]
fn just_killed() {
    let mut lab = cluster(3, &[2], 1);
    (lab.nodes[0].age_ms, lab.nodes[2].age_ms) = (100, 100);
    let killed = Outage::of(&lab).unwrap();
    assert!(matches!(killed, Outage::NoMajority { last: Some(1), .. }) && killed.is_passing());
    lab.nodes[1].report.as_mut().unwrap().leader = 0;
    let noticed = Outage::of(&lab).unwrap();
    assert!(matches!(noticed, Outage::NoMajority { last: None, .. }) && !noticed.is_passing());
    assert_eq!(killed.to_string(), noticed.to_string());
    lab.nodes[1].report.as_mut().unwrap().leader = 1;
    lab.nodes[0].age_ms = 3000;
    assert_eq!(Outage::of(&lab), Some(Outage::NoLeader { last: Some(1) }));
    lab.nodes.remove(0);
    assert_eq!(Outage::of(&lab), Some(Outage::NoLeader { last: Some(1) }));
}

/// Each state is recognized, and the advice for it helps.
#[test]
fn every_state() {
    says(&Description::default(), "there is no cluster yet: start a node");
    says(&cluster(3, &[2, 3], 2), "");
    let electing = "the voting machines are electing a leader";
    says(&cluster(3, &[2, 3], 0), electing);
    says(
        &cluster(3, &[2, 3], 1),
        "the leader, node 1, is not heard by the queue server; if it is gone, the others are electing another",
    );
    says(
        &cluster(3, &[2], 0),
        "2 of 3 voting machines do not answer: node 1 (last at 10.0.0.1:4168), node 3 (last at 10.0.0.3:4168); start \
         them again (one is enough), or run `gossamer recover` if that is not possible",
    );
    says(
        &cluster(1, &[], 0),
        "the only voting machine does not answer: node 1 (last at 10.0.0.1:4168); start it again",
    );
    let mut diverged = cluster(3, &[2], 0);
    diverged.nodes[0].report.as_mut().unwrap().barred = Barred::Diverged as i32;
    says(
        &diverged,
        "2 of 3 voting machines do not vote: node 1 (has files that the others lack: `gossamer rescue` there), node 3 (last \
         at 10.0.0.3:4168); start it again, or run `gossamer recover` if that is not possible",
    );
    let of_five = Outage::of(&cluster(5, &[4], 0)).unwrap().to_string();
    assert!(of_five.starts_with("4 of 5 voting machines do not answer"), "{of_five}");
    assert!(of_five.contains("start them again (2 are enough), or run `gossamer recover`"), "{of_five}");
    let mut nobody = cluster(3, &[], 0);
    nobody.nodes.clear();
    let lone = Outage::of(&nobody).unwrap().to_string();
    assert!(lone.starts_with("no node has come") && lone.contains("--queue ADDR"), "{lone}");
    let mut founding = cluster(0, &[], 0);
    founding.nodes.push(NodeState { report: Some(NodeReport::default()), age_ms: 0, connected: true });
    says(&founding, electing);
}

/// The message asks to start only machines that do not run, and only if that helps.
#[test]
fn barred_voters() {
    let mut lab = cluster(3, &[2], 0);
    lab.nodes[2].report.as_mut().unwrap().barred = Barred::Suspended as i32;
    let gone = Outage::of(&lab).unwrap().to_string();
    assert!(gone.contains("node 3 (last at 10.0.0.3:4168); start them again"), "{gone}");
    lab.nodes[2].age_ms = 90;
    says(
        &lab,
        "2 of 3 voting machines do not vote: node 1 (last at 10.0.0.1:4168), node 3 (has an older copy of its folder); start \
         it again, or run `gossamer recover` if that is not possible",
    );
    lab.nodes[0].report.as_mut().unwrap().barred = Barred::Diverged as i32;
    says(
        &lab,
        "2 of 3 voting machines do not vote: node 1 (has files that the others lack: `gossamer rescue` there), node 3 (has an \
         older copy of its folder); `gossamer status` says what to do",
    );
    lab.nodes[2].report.as_mut().unwrap().barred = Barred::Diverged as i32;
    says(
        &lab,
        "2 of 3 voting machines do not vote: node 1 (has files that the others lack: `gossamer rescue` there), node 3 (has files \
         that the others lack: `gossamer rescue` there); once their files are safe, `gossamer recover` lets the others continue",
    );
}

/// A machine that never connected to this queue server may be running. A paused machine is connected, but silent all the same.
#[test]
fn unheard_and_paused() {
    let mut lab = cluster(3, &[1, 2, 3], 1);
    lab.nodes.truncate(1);
    lab.nodes[0].report.as_mut().unwrap().leading = false;
    says(
        &lab,
        "2 of 3 voting machines are not heard by the queue server: node 2 (not since the queue server started), node 3 \
         (not since the queue server started); start those that are stopped, or run `gossamer recover` if that is not possible",
    );
    let mut lab = cluster(3, &[1, 2, 3], 1);
    assert_eq!(Outage::of(&lab), None);
    lab.nodes[0].age_ms = 2000;
    assert_eq!(Outage::of(&lab), Some(Outage::NoLeader { last: Some(1) }));
    lab.nodes[1].age_ms = 2000;
    assert!(
        matches!(Outage::of(&lab), Some(Outage::NoMajority { silent, voters: 3, .. }) if silent.len() == 2)
    );
}

/// Whichever of two machines is left, the advice has the whole command.
#[test]
fn one_of_two_machines() {
    let mut lab = cluster(2, &[2], 0);
    lab.nodes.iter_mut().for_each(|node| node.report.as_mut().unwrap().voters = vec![1]);
    says(
        &lab,
        "the only voting machine does not answer: node 1 (last at 10.0.0.1:4168); start it again; if its disk is lost, \
         `gossamer recover --lost 1` lets node 2 continue",
    );
    (lab.nodes[0].age_ms, lab.nodes[0].connected) = (90, true);
    let partnership = Some(Partnership { leader: 1, partner: 2, ..Partnership::default() });
    let partner = PartnerReport { partnership, is_awaited: true, has_candidate: true };
    lab.nodes[0].report.as_mut().unwrap().partner = Some(Box::new(partner));
    says(&lab, "node 1 is still starting (it has to reach node 2 at 10.0.0.2:4168)");
    lab.nodes.pop();
    says(
        &lab,
        "node 1 waits for its partner, node 2; start that machine, which may have newer files; if it is lost, \
         `gossamer recover --lost 2` lets node 1 continue",
    );
}

/// Nobody is told to start a voter that is starting, or to recover without it.
#[test]
fn a_voter_that_is_starting() {
    let told = |node| {
        let starting = vec![crate::v1::StartReport { node, progress: "step 1".to_owned() }];
        Outage::of(&Description { starting, ..cluster(3, &[1], 0) }).unwrap().to_string()
    };
    assert_eq!(told(2), "node 2 is still starting (step 1)");
    assert!(told(9).contains("start them again"));
}
