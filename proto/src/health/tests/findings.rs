//! Which findings begin, and which end, when a cluster changes.

use gossamer_world::alerts::Alert;

use super::{cluster, node};
use crate::health::{About, Findings};
use crate::v1::{Description, QuotaReport};

/// The words of the findings that begin, and of those that end, when the cluster changes.
fn follow(lab: &mut Description, change: impl FnOnce(&mut Description)) -> [Vec<String>; 2] {
    let before = Findings::of(lab);
    change(lab);
    let after = Findings::of(lab);
    let new = after.all.iter().filter(|it| !before.has(&it.key));
    let over = before.all.iter().filter(|it| after.rules_out(&it.key, &before.unheard));
    [new.map(|it| it.concern.what.clone()).collect(), over.map(|it| it.concern.what.clone()).collect()]
}

fn fill_buckets(lab: &mut Description, nearly_full: &[&str], full: &[&str]) {
    let own = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let leader = node(lab, 1);
    leader.quotas = Some(QuotaReport { nearly_full: nearly_full.len() as u32, full: full.len() as u32 });
    let named = leader.confidential.get_or_insert_default();
    named.nearly_full_buckets = own(nearly_full);
    named.full_buckets = own(full);
}

const NOTHING: &[&str] = &[];

/// Each bucket and machine begins and ends by itself, even if `status` has one line for all.
#[test]
fn subjects_do_not_hide_each_other() {
    let mut lab = cluster();
    fill_buckets(&mut lab, &[], &["111", "222"]);
    let told = follow(&mut lab, |lab| fill_buckets(lab, &[], &["222", "333"]));
    assert_eq!(told, [["bucket 333 has used all of its quota"], ["bucket 111 has used all of its quota"]]);

    let taken = Alert::warning(About::Port, "no MQTT", "taken");
    node(&mut lab, 1).alerts.push(taken.clone().into());
    let told = follow(&mut lab, |lab| node(lab, 2).alerts.push(taken.into()));
    assert_eq!(told, [&["no MQTT on node 2 (pc2)"], NOTHING]);
    assert_eq!(follow(&mut lab, |lab| node(lab, 1).alerts.clear()), [NOTHING, &["no MQTT on node 1 (pc1)"]]);
}

/// Nothing is over because it has got worse, has moved to another machine, or can no longer be named.
#[test]
fn worse_is_not_over() {
    let mut lab = cluster();
    let full = "bucket cam has used all of its quota";
    fill_buckets(&mut lab, &["cam"], &[]);
    assert_eq!(follow(&mut lab, |lab| fill_buckets(lab, &[], &["cam"])), [&[full], NOTHING]);
    assert_eq!(follow(&mut lab, |lab| fill_buckets(lab, &["cam"], &[]))[1], [full]);
    let told = follow(&mut lab, |lab| node(lab, 1).confidential = None);
    assert_eq!(told, [&["a bucket has used nine tenths of its quota"], NOTHING]);

    node(&mut lab, 2).disk_free_bytes = 100 << 20;
    let told = follow(&mut lab, |lab| node(lab, 2).disk_free_bytes = 0);
    assert_eq!(told, [&["node 2's disk (pc2) is full"], NOTHING]);

    let soon = Alert::warning(About::Certificate, "the certificate expires soon", "");
    let expired = Alert::problem(About::Certificate, "the certificate has expired", "");
    node(&mut lab, 3).alerts = vec![soon.into()];
    assert_eq!(follow(&mut lab, |lab| node(lab, 3).alerts = vec![expired.into()])[1], NOTHING);

    node(&mut lab, 1).alerts = vec![Alert::warning(About::Subscription, "hook 7 fails", "").into()];
    let told = follow(&mut lab, |lab| node(lab, 2).alerts = std::mem::take(&mut node(lab, 1).alerts));
    assert_eq!(told, [NOTHING, NOTHING]);
}

/// Each share, machine and person is followed by itself, and is not over because it got worse.
#[test]
fn shares_do_not_hide_each_other() {
    use crate::v1::{ClosedShare, ClosedShareCause, SmbIncident, SmbMachine, SmbObstacle, SmbState};

    fn smb(lab: &mut Description) -> &mut SmbState {
        node(lab, 1).smb.get_or_insert_default()
    }
    let mut lab = cluster();
    smb(&mut lab).server = 1;
    smb(&mut lab).machines = (1..=3).map(|node| SmbMachine { node, ..SmbMachine::default() }).collect();

    smb(&mut lab).machines[1].obstacle = SmbObstacle::PortTaken.into();
    let told = follow(&mut lab, |lab| smb(lab).machines[2].obstacle = SmbObstacle::PortTaken.into());
    assert_eq!(told, [&["node 3 (pc3) cannot serve the shares"], NOTHING]);

    let incident = |person: &str| SmbIncident { person: person.to_owned(), ..SmbIncident::default() };
    smb(&mut lab).machines[0].incidents.push(incident("anna"));
    let told = follow(&mut lab, |lab| smb(lab).machines[0].incidents.push(incident("ben")));
    assert_eq!(told, [&["ben could not connect to the shares on node 1 (pc1)"], NOTHING]);

    let cause = ClosedShareCause::NoAccess.into();
    smb(&mut lab).closed.push(ClosedShare { cause, name: "docs".to_owned() });
    let told = follow(&mut lab, |lab| smb(lab).closed[0].cause = ClosedShareCause::NoFolder.into());
    assert_eq!(told, [&["the folder of the share docs is gone"], NOTHING]);

    let told = follow(&mut lab, |lab| smb(lab).server = 0);
    assert_eq!(told, [&["no machine serves the shares"], NOTHING]);
}

/// A job that gets worse or is removed is not mended, and a disk that stays away is missed although the job succeeds.
#[test]
fn backups() {
    use crate::history::DAY_MS;
    use crate::v1::{AbsentDisk, BackupJob, BackupPlan, BackupProgress, BackupRun, Backups};

    let mut lab = cluster();
    let plan = Some(BackupPlan { machine: "pc1".to_owned(), every_ms: DAY_MS });
    let succeeded = Some(BackupRun { unix_ms: 35 * DAY_MS, ..BackupRun::default() });
    let job = BackupJob { name: "usb".to_owned(), plan, succeeded, ..BackupJob::default() };
    let leader = node(&mut lab, 1);
    leader.unix_ms = 35 * DAY_MS;
    leader.backups = Some(Backups { jobs: vec![job], ..Backups::default() });
    let absent_disks = vec![AbsentDisk { number: 2, written_ms: 0 }];
    leader.backup_progress = vec![BackupProgress { absent_disks, ..BackupProgress::default() }];
    let told = follow(&mut lab, |lab| node(lab, 1).unix_ms += DAY_MS);
    assert_eq!(told, [&["disk 2 of backup usb has not come back"], NOTHING]);

    node(&mut lab, 1).backup_progress[0].absent_disks.clear();
    node(&mut lab, 1).backups.as_mut().unwrap().jobs[0].failed = Some(BackupRun::default());
    assert_eq!(
        follow(&mut lab, |lab| node(lab, 1).unix_ms += 2 * DAY_MS),
        [&["backup usb is overdue"], NOTHING]
    );
    let told = follow(&mut lab, |lab| {
        node(lab, 1).backups = None;
        node(lab, 1).have_backups_ended = true;
    });
    assert_eq!(told, [&["backups have ended"], NOTHING]);
}
