//! Links to files that leave their names.

use gossamer_records::v1::SaveState::Unfinished;

use super::saves::Mounted;
use super::*;
use crate::catalogue::client_keys::ClientKeys;

const LINK: &str = "link-0123456789abcdef";

/// Returns a store with a file, and the number of a link to it.
fn share(level: u32) -> (Mounted, u64) {
    let mut mount = Mounted::at_level(level);
    mount.save("try/a", "shared");
    let link = mount.store.add_key(LINK, "try/a", Rights::READ);
    (mount, link)
}

/// Also checks that a node which starts now has the same keys.
fn opens(store: &Store, link: u64, name: &str) -> bool {
    let clients = &store.catalogue.access().unwrap().clients;
    assert!(*clients == ClientKeys::read(&*store.backend).unwrap());
    let may_read = clients.check(link, Rights::READ, name).is_ok();
    assert_eq!(clients.check_prefix(link, name).is_ok(), may_read);
    may_read
}

/// A link outlasts replacements, sleeps through other documents, and wakes for its own. The rights of other keys stay.
#[test]
fn sleeps_until_its_file_is_back() {
    let (Mounted { mut store, .. }, link) = share(4);
    let person = store.add_key("anna", "try/a", Rights::READ);
    let version = store.put("try/a", "edited");
    assert!(opens(&store, link, "try/a"));
    for _ in 0..2 {
        store.apply(MEMBER, remove("try/a"));
        store.put("try/a", "another");
        assert!(!opens(&store, link, "try/a") && opens(&store, person, "try/a"));
    }
    let undo = v1::CopyFile {
        from: "try/a".into(),
        to: "try/a".into(),
        from_version: version,
        ..Default::default()
    };
    store.apply(MEMBER, Kind::CopyFile(undo));
    assert!(opens(&store, link, "try/a"));

    store.put("try/a", "");
    store.apply(MEMBER, remove("try/a"));
    store.put("try/a", "");
    assert!(!opens(&store, link, "try/a"));
}

/// An editor moves the file away, and creates it anew. Another mount, or a later creation, is no such save.
#[test]
fn only_the_same_mount_refills_it() {
    for (session, later_ms, wakes) in [(1, 10_000, true), (1, 10_001, false), (2, 0, false)] {
        let (mut mount, link) = share(4);
        mount.rename("try/a", "try/a~");
        assert!(!opens(&mount.store, link, "try/a") && !opens(&mount.store, link, "try/a~"));
        (mount.session, mount.store.now_ms) = (session, mount.store.now_ms + later_ms);
        mount.write("try/a", "", Unfinished);
        assert_eq!(opens(&mount.store, link, "try/a"), wakes);
    }
}

/// A delete marker vacates a name, and its removal brings the file back.
#[test]
fn delete_markers() {
    let (Mounted { mut store, .. }, link) = share(4);
    store.change(Change::SetBucket(v1::SetBucket {
        versioning: Some(v1::Versioning::Enabled.into()),
        ..bucket()
    }));
    let remove_version = |version_id| {
        Change::RemoveVersion(v1::RemoveVersion { name: "try/a".into(), version_id, ..Default::default() })
    };
    store.apply(MEMBER, remove("try/a"));
    assert!(!opens(&store, link, "try/a"));
    store.change(remove_version(store.index()));
    assert!(opens(&store, link, "try/a"));
    store.change(remove_version(0));
    assert!(!opens(&store, link, "try/a"));
}

/// An owner can take a link along, or wake it.
#[test]
fn a_grant_wakes_it() {
    let (mut mount, link) = share(4);
    mount.rename("try/a", "try/b");
    let store = &mut mount.store;
    store.apply(MEMBER, keys::grant(LINK, &[("try/b", Rights::READ)], &["try/a"]));
    store.put("try/a", "shared");
    assert!(opens(store, link, "try/b") && !opens(store, link, "try/a"));
    assert_eq!(store.catalogue.access().unwrap().clients.keys[&link].record.former_scopes, ["try/a"]);
    store.apply(MEMBER, remove("try/b"));
    store.put("try/b", "another");
    assert!(!opens(store, link, "try/b"));
    store.apply(MEMBER, keys::grant(LINK, &[("try/b", Rights::READ)], &[]));
    assert!(opens(store, link, "try/b"));
}

/// Below level 4 nothing sleeps. A link that leads nowhere when the level rises never opens anything.
#[test]
fn links_of_level_3() {
    let (Mounted { mut store, .. }, link) = share(3);
    store.apply(MEMBER, remove("try/a"));
    assert!(opens(&store, link, "try/a"));
    let raise = Payload::Raise(v1::Raise { level: 4, ..Default::default() });
    store.log.push(Entry { at: at(store.index() + 1), payload: raise });
    store.catalogue.apply(store.log.clone()).unwrap();
    store.put("try/a", "another");
    assert!(!opens(&store, link, "try/a"));
}
