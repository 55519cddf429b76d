//! What status says while a cluster waits for its next level.

use gossamer_proto::v1::Description;

use super::{Status, cluster, first, report};

/// Three machines that were just upgraded from a program of this level.
fn upgraded_from(level: u32) -> Description {
    let mut lab = cluster(3);
    for id in 1..=3 {
        let report = report(&mut lab, id);
        report.level = level;
        report.agrees = level;
        report.knows = 5;
    }
    lab
}

/// The status names the nodes that keep the cluster from the next level, connected or not, and their programs, and also queue servers.
#[test]
fn levels() {
    let mut lab = upgraded_from(4);
    assert_eq!(Status::of(&lab, false).level, 4);
    first(&lab, "lab: fine; can lose 1 more machine; check: level 5 waits for nodes 1 2 3 (0.1.0)");
    assert!(Status::of(&lab, false).concerns[0].next.contains("config set level now"));
    (1..=2).for_each(|id| report(&mut lab, id).agrees = 5);
    first(&lab, "lab: fine; can lose 1 more machine; check: level 5 waits for node 3 (0.1.0)");
    report(&mut lab, 3).agrees = 5;
    first(&lab, "lab: fine; can lose 1 more machine");
    report(&mut lab, 1).older_queue_servers = vec!["10.0.0.7:4068".to_owned()];
    first(&lab, "lab: fine; can lose 1 more machine; check: level 5 waits for a queue server");
    let concerns = Status::of(&lab, false).concerns;
    assert!(concerns.len() == 1 && concerns[0].next.contains("at 10.0.0.7:4068"), "{concerns:?}");
    report(&mut lab, 1).level = 5;
    report(&mut lab, 3).agrees = 4;
    let status = Status::of(&lab, false);
    assert!(status.level == 5 && status.concerns.is_empty(), "{:?}", status.concerns);
}

/// The status names the nodes that hold the level, and how to end that. A hold that keeps the cluster from serving is a problem.
#[test]
fn held_level() {
    let mut lab = upgraded_from(4);
    report(&mut lab, 3).holds_level = true;
    first(&lab, "lab: fine; can lose 1 more machine; check: level 5 is held back by node 3");
    (1..=2).for_each(|id| report(&mut lab, id).agrees = 5);
    let concerns = Status::of(&lab, false).concerns;
    assert!(concerns.len() == 1 && concerns[0].next.contains("config set level auto"), "{concerns:?}");
    report(&mut lab, 1).level = 5;
    first(&lab, "lab: fine; can lose 1 more machine");

    let mut lab = upgraded_from(3);
    report(&mut lab, 3).holds_level = true;
    let concerns = Status::of(&lab, false).concerns;
    assert!(
        concerns[0].is_problem() && concerns[0].what == "no clients are served at level 3",
        "{concerns:?}"
    );
    assert_eq!(concerns[1].what, "level 5 is held back by node 3");
}
