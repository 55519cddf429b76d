//! Object locks.

use gossamer_records::history::{DAY_MS, VersionId, YEAR_MS};
use gossamer_records::v1::{HistoryRefusal as Refusal, LockMode, Versioning, amend};

use super::*;

/// A bucket without undo that locks for a day, and the id of its one version.
fn locked(mode: LockMode) -> (Store, u64) {
    let mut store = Store::new();
    let locking = Some(v1::DefaultRetention { mode: mode.into(), days: 1, years: 0 });
    let set =
        v1::SetBucket { keep_ms: Some(0), versioning: Some(Versioning::Enabled.into()), locking, ..bucket() };
    assert_eq!(store.change(Change::SetBucket(set)), Applied::Configured);
    let id = store.put("try/a", "kept");
    (store, id)
}

fn remove_version(version_id: u64) -> Change {
    Change::RemoveVersion(v1::RemoveVersion {
        name: "try/a".into(),
        version_id,
        bypasses_governance: true,
        ..Default::default()
    })
}

fn amend(id: u64, change: amend::Change) -> Change {
    Change::Amend(v1::Amend {
        name: "try/a".into(),
        version_id: Some(id),
        bypasses_governance: true,
        change: Some(change),
    })
}

#[test]
fn nothing_destroys_a_version_under_compliance() {
    let (mut store, id) = locked(LockMode::Compliance);
    store.apply(MEMBER, remove("try/a"));
    store.change(purge(""));
    // The version becomes current again, and keeps its lock.
    store.change(remove_version(id + 1));
    let retain = |mode: LockMode, for_ms| {
        amend(
            id,
            amend::Change::Retention(v1::Retention { mode: mode.into(), until_ms: FOUNDED_MS + for_ms }),
        )
    };
    let versioning =
        |to: Versioning| Change::SetBucket(v1::SetBucket { versioning: Some(to.into()), ..bucket() });
    for (change, refusal) in [
        (remove_version(id), Refusal::Compliance),
        (retain(LockMode::Compliance, DAY_MS - 1), Refusal::Compliance),
        (retain(LockMode::Governance, 2 * DAY_MS), Refusal::Compliance),
        (retain(LockMode::Compliance, 11 * YEAR_MS), Refusal::RetentionTooLong),
        (versioning(Versioning::Suspended), Refusal::LockingNeedsVersioning),
        (versioning(Versioning::Off), Refusal::BucketNotEmpty),
    ] {
        assert_eq!(store.change(change), Applied::Refused(refusal));
    }
    store.apply(
        MEMBER,
        Kind::CopyFile(v1::CopyFile {
            from: "try/a".into(),
            to: "other/a".into(),
            remove: true,
            ..Default::default()
        }),
    );
    assert_eq!(store.catalogue.file("other/a").unwrap().unwrap().lock, None);
    (store.now_ms, store.clocks_agree) = (FOUNDED_MS + DAY_MS, false);
    assert_eq!(store.change(remove_version(id)), Applied::NoAgreedTime);
    assert_eq!(store.apply(MEMBER, Kind::Put(put("try/b", b""))), Applied::NoAgreedTime);
    store.clocks_agree = true;
    assert_eq!(
        store.change(remove_version(id)),
        Applied::VersionChanged { id: VersionId::Index(id), is_marker: false }
    );
}

#[test]
fn only_an_owner_of_everything_overrides() {
    let (mut store, id) = locked(LockMode::Governance);
    let (program, admin) =
        (store.add_key("program", "try/", Rights::OWN), store.add_key("admin", "", Rights::OWN));
    let (done, noted) =
        (Applied::VersionChanged { id: VersionId::Index(id), is_marker: false }, store.catalogue.noted());
    for (by, change, expected) in [
        (program, remove_version(id), Applied::Refused(Refusal::Governance)),
        (program, amend(id, amend::Change::LegalHold(true)), done.clone()),
        (program, amend(id, amend::Change::LegalHold(false)), Applied::Refused(Refusal::LegalHold)),
        (admin, remove_version(id), Applied::Refused(Refusal::LegalHold)),
        (admin, amend(id, amend::Change::LegalHold(false)), done.clone()),
        (admin, remove_version(id), done),
    ] {
        assert_eq!(store.apply(by, history(change)), expected);
    }
    assert_eq!(store.catalogue.noted(), noted + 2, "both overrides are audited");
}
