//! Symbolic links on a real disk.

use std::os::unix::fs::symlink;

use super::*;

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// What lies behind a link is unknown, and no call changes it.
#[tokio::test]
async fn links_lead_nowhere() {
    let inside = tempfile::tempdir().unwrap();
    let outside = tempfile::tempdir().unwrap();
    fs::write(inside.path().join("own"), "own").unwrap();
    fs::write(outside.path().join("other"), "other").unwrap();
    symlink(outside.path(), inside.path().join("out")).unwrap();
    symlink(outside.path().join("other"), inside.path().join("link")).unwrap();
    let folder = DiskFolder::new(inside.path(), "docs/", Exclude::default());
    for unknown in ["out", "out/", "out/other", "out/none", "link"] {
        assert!(matches!(folder.look(&name(unknown)).await, Ok(Found::Unknown(_))), "{unknown}");
    }
    for absent in ["none", "none/a", "own/a", "OWN"] {
        assert_eq!(folder.look(&name(absent)).await, Ok(Found::Absent), "{absent}");
    }
    assert!(folder.list(&name("out/")).await.is_err());
    assert_ne!(folder.hash(&name("link")).await, Ok(Hash::of(b"other")));
    for (from, to) in [("own", "out/own"), ("out/other", "other"), ("link", "other"), ("own", "link")] {
        assert!(folder.rename(&name(from), &name(to)).await.is_err(), "{from} {to}");
    }
    assert!(
        folder.make_folder(&name("out/new/")).await.is_err() && folder.remove(&name("out/")).await.is_err()
    );
    assert_eq!([&inside, &outside].map(|dir| fs::read_dir(dir).unwrap().count()), [3, 1]);
}

/// A link is checked at each name that it gets, and one in the trash is no way to another place.
#[tokio::test]
async fn no_rename_takes_a_link_where_it_leads_out() {
    let dir = tempfile::tempdir().unwrap();
    let trash = ".gossamer-pair/trash/day/hash";
    ["a", &format!("{trash}/a")].iter().for_each(|it| fs::create_dir_all(dir.path().join(it)).unwrap());
    for (link, target) in [("a/up", ".."), ("a/next", "."), ("own", "/missing"), ("a/hop", "own/x")] {
        symlink(target, dir.path().join(link)).unwrap();
    }
    let folder = DiskFolder::new(dir.path(), "docs/", Exclude::default());
    let rename = async |from: &str, to: &str| folder.rename(&name(from), &name(to)).await;
    for (from, to) in [("a/up", "up"), ("a/hop", "hop"), ("a/next", "a/up/next")] {
        assert!(rename(from, to).await.is_err(), "{from} {to}");
    }
    rename("a/up", &format!("{trash}/a/up")).await.unwrap();
    assert_eq!(rename("a/next", &format!("{trash}/a/up/next")).await, Err(FolderError::Missing));
}
