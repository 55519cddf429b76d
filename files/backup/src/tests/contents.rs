//! Browsing a backup, and what counts as an empty target.

use std::collections::BTreeSet;

use super::*;
use crate::Contents;

/// Subfolders that span several pages appear once, and paging skips and repeats nothing.
#[test]
fn a_folder_is_listed_in_parts() {
    let fixture = Fixture::with_files(0);
    let mut expected = BTreeSet::new();
    let mut store = |name: String, entry: &str| {
        let blake3 = Hash::join(&[Hash::of(b"x")]);
        fixture.node.apply(Kind::Put(v1::PutSmall { name, data: "x".into(), blake3, ..Default::default() }));
        expected.insert(entry.to_owned());
    };
    for (folder, files) in [("try/a/", 400), ("try/a b/", 1), ("try/m/", 400), ("try/z/", 2)] {
        (0..files).for_each(|number| store(format!("{folder}deep/{number}"), folder));
    }
    for number in 0..150 {
        let name = format!("try/file-{number}");
        store(name.clone(), &name);
    }
    let contents = Contents::open(fixture.repository(), fixture.save().manifest.id()).unwrap();
    let list = |folder: &str, limit: usize| {
        let mut names: Vec<String> = Vec::new();
        loop {
            let listing = contents.list(folder, names.last().map_or("", String::as_str), limit).unwrap();
            names.extend(listing.entries.into_iter().map(|entry| entry.name));
            if !listing.has_more {
                return names;
            }
        }
    };
    for limit in [1, 7, 1000] {
        assert_eq!(list("try/", limit), Vec::from_iter(expected.iter().cloned()));
    }
    assert_eq!(list("", 10), ["try/"]);
    assert_eq!(list("try/m/", 10), ["try/m/deep/"]);
    assert!(list("try/n/", 10).is_empty());
    assert_eq!(contents.find_record("try/m/deep/39").unwrap().unwrap().size, 1);
    assert!(contents.find_record("try/m/deep").unwrap().is_none());
    assert!((400..800).contains(&contents.estimate_names("try/m/")));
}

#[test]
fn only_a_new_disk_counts_as_empty() {
    let mut fixture = Fixture::with_files(0);
    assert!(!fixture.repository().is_empty().unwrap(), "it has an owner");
    fixture.root = fixture.node.dir.path().join("disk");
    assert!(fixture.repository().is_empty().unwrap());
    fs::create_dir_all(fixture.root.join("lost+found")).unwrap();
    assert!(fixture.repository().is_empty().unwrap());
    fs::write(fixture.root.join("letter.txt"), "").unwrap();
    assert!(!fixture.repository().is_empty().unwrap());
}
