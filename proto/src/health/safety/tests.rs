//! What protects files, and when its lack becomes a warning.

use super::*;
use crate::health::{Findings, Health};
use crate::v1::{
    ArrayKind, ArrayReport, BackupJob, BackupPlan, BackupProgress, BackupRun, Backups, DiskReport, Duty,
    FolderReport, NodeState, ShareReport, SpreadReport,
};

const NOW_MS: u64 = 1000 * DAY_MS;
const ONE_DISK: &str = "files are on one disk; add a backup or a second machine";

/// Machines with one disk each, a week old and with 1 GiB. Node 1 leads.
fn cluster(count: u64) -> Description {
    let voters = if count < 3 { 1 } else { count };
    let state = |id: u64| {
        let report = NodeReport {
            id,
            leading: id == 1,
            voters: (1..=voters).collect(),
            replicas: (voters + 1..=count).collect(),
            unix_ms: NOW_MS,
            folder_created_ms: NOW_MS - 7 * DAY_MS,
            stored_bytes: 1 << 30,
            folders: vec![FolderReport { redundancy: Redundancy::Absent.into(), ..FolderReport::default() }],
            ..NodeReport::default()
        };
        NodeState { report: Some(report), age_ms: 0, connected: true }
    };
    Description {
        cluster_id: vec![7; 16].into(),
        nodes: (1..=count).map(state).collect(),
        ..Default::default()
    }
}

fn node(description: &mut Description, id: usize) -> &mut NodeReport {
    description.nodes[id - 1].report.as_mut().unwrap()
}

fn mirror(chunk_disk: &str, failed_disks: u32) -> FolderReport {
    let (name, level) = ("md0".to_owned(), "raid1".to_owned());
    let array = ArrayReport { kind: ArrayKind::Md.into(), name, level, failed_disks, is_rebuilding: false };
    let redundancy = if failed_disks == 0 { Redundancy::Present } else { Redundancy::Absent };
    FolderReport { chunk_disk: chunk_disk.to_owned(), redundancy: redundancy.into(), arrays: vec![array] }
}

fn line(description: &Description) -> String {
    Health::of(description).safety.unwrap().to_string()
}

/// What alerts would be sent about. None of it makes the cluster unhealthy.
fn alerts(description: &Description) -> Vec<String> {
    let findings = Findings::of(description);
    assert!(findings.is_healthy, "{findings:?}");
    findings.all.into_iter().map(|finding| finding.concern.what).collect()
}

#[test]
fn one_disk_becomes_a_warning_after_a_week_and_a_gibibyte() {
    assert_eq!(alerts(&cluster(1)), ["files are on one disk"]);
    let changes: [fn(&mut NodeReport); 3] =
        [|it| it.folder_created_ms += 1, |it| it.folder_created_ms = 0, |it| it.stored_bytes -= 1];
    for change in changes {
        let mut lab = cluster(1);
        change(node(&mut lab, 1));
        assert_eq!(line(&lab), ONE_DISK);
        assert_eq!(Health::of(&lab).concerns, []);
    }
}

#[test]
fn arrays_have_to_be_below_every_folder() {
    let mut lab = cluster(1);
    node(&mut lab, 1).folders.clear();
    assert_eq!(alerts(&lab), ["files are on one disk, as far as Gossamer can see"]);
    node(&mut lab, 1).folders = vec![mirror("", 0)];
    assert_eq!((line(&lab), alerts(&lab)), ("files are on array md0 (raid1)".to_owned(), vec![]));
    node(&mut lab, 1).chunk_disks = vec![DiskReport { path: "/mnt/a".to_owned(), ..DiskReport::default() }];
    assert_eq!(alerts(&lab), ["some files are on one disk, as far as Gossamer can see"]);
    node(&mut lab, 1).folders.push(mirror("/mnt/a", 0));
    assert_eq!(line(&lab), "files are on array md0 (raid1)");
    node(&mut lab, 1).folders = vec![mirror("", 1), mirror("/mnt/a", 1)];
    assert_eq!(alerts(&lab), ["array md0 of node 1 is degraded", "files are on one disk"]);
}

#[test]
fn degraded_array_in_any_cluster() {
    let mut lab = cluster(3);
    node(&mut lab, 2).folders = vec![mirror("", 1)];
    node(&mut lab, 3).folders = vec![mirror("", 2)];
    assert_eq!(
        alerts(&lab),
        ["array md0 of node 2 is degraded", "array md0 of node 3 is degraded by 2 disks"]
    );
    assert_eq!(line(&lab), "files are on 3 machines");
}

#[test]
fn only_a_recent_backup_on_another_disk_counts() {
    let judge = |every_ms: u64, age_ms: Option<u64>, problem: &str| {
        let run = |age_ms| BackupRun {
            unix_ms: NOW_MS - age_ms,
            problem: problem.to_owned(),
            ..Default::default()
        };
        let plan = Some(BackupPlan { every_ms, ..BackupPlan::default() });
        let job =
            BackupJob { name: "usb".to_owned(), plan, succeeded: age_ms.map(run), ..BackupJob::default() };
        let mut lab = cluster(1);
        node(&mut lab, 1).backups = Some(Backups { jobs: vec![job], ..Backups::default() });
        node(&mut lab, 1).backup_progress = vec![BackupProgress::default()];
        line(&lab)
    };
    let protected = "files are on one disk; backup usb has a copy";
    assert_eq!(judge(DAY_MS, Some(2 * DAY_MS), ""), protected);
    assert_eq!(judge(0, Some(30 * DAY_MS), ""), protected);
    assert_eq!(judge(DAY_MS, Some(3 * DAY_MS), ""), ONE_DISK);
    assert_eq!(judge(0, Some(31 * DAY_MS), ""), ONE_DISK);
    assert_eq!(judge(DAY_MS, None, ""), ONE_DISK);
    assert_eq!(judge(DAY_MS, Some(0), "the target is on the same disk"), ONE_DISK);
}

#[test]
fn only_a_machine_that_has_the_files_counts() {
    let mut lab = cluster(2);
    assert_eq!(line(&lab), "files are on 2 machines");
    assert!(Safety::of(&lab).unwrap().is_protected());
    node(&mut lab, 2).missing_chunks = 1;
    assert_eq!(line(&lab), "some files may be on only 1 of 2 machines");
    assert!(!Safety::of(&lab).unwrap().is_protected());
    node(&mut lab, 2).missing_chunks = 0;
    node(&mut lab, 1).applied_index = MAX_LAG_ENTRIES + 1;
    assert_eq!(line(&lab), "some files may be on only 1 of 2 machines");
    node(&mut lab, 1).applied_index = 0;
    lab.nodes[1].connected = false;
    assert_eq!(line(&lab), "some files may be on only 1 of 2 machines");
    node(&mut lab, 2).share = Some(ShareReport { duty: Duty::Arbiter.into(), ..ShareReport::default() });
    assert_eq!(line(&lab), ONE_DISK);

    let mut lab = cluster(5);
    node(&mut lab, 1).share = Some(ShareReport { is_spread: true, ..ShareReport::default() });
    assert_eq!(Safety::of(&lab), None);
    node(&mut lab, 1).spread =
        Some(SpreadReport { copies: 2, assignees: vec![1, 2, 3, 4], ..Default::default() });
    lab.nodes[4].connected = false;
    assert_eq!(line(&lab), "files are on 2 machines");
    lab.nodes[3].connected = false;
    assert_eq!(line(&lab), "some files may be on only 1 of 2 machines");
}

#[test]
fn parity_counts_the_pieces_to_spare() {
    let mut lab = cluster(5);
    let spread = SpreadReport {
        copies: 3,
        data_pieces: 3,
        assignees: (1..=5).collect(),
        tolerates: 2,
        can_seal: true,
        ..SpreadReport::default()
    };
    node(&mut lab, 1).spread = Some(spread.clone());
    assert_eq!(line(&lab), "files survive the loss of 2 machines, with 3+2 pieces");
    node(&mut lab, 2).missing_chunks = 7;
    assert_eq!(line(&lab), "some large files may survive the loss of only 1 machine");
    lab.nodes[2].connected = false;
    assert_eq!(line(&lab), "some large files may not survive the loss of a further machine");

    // What is missing only in its new form makes nothing unhealthy, but is not yet as safe as the setting says.
    lab.nodes[2].connected = true;
    node(&mut lab, 2).share = Some(ShareReport { moving_chunks: 7, ..ShareReport::default() });
    node(&mut lab, 1).spread = Some(SpreadReport { converting_bytes: 1, tolerates: 1, ..spread });
    assert_eq!(line(&lab), "files survive the loss of 1 machine during the conversion");
    assert_eq!(alerts(&lab), [""; 0]);
}
