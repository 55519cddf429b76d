//! Compares what a rollback would change with full copies of every state.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_records::{level, object};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::catalogue::past::{Differences, PastError};

const NAMES: [&str; 4] = ["try/a", "try/a b", "try/a/b", "try/c"];

/// The hash of each file.
type State = BTreeMap<String, Bytes>;

fn found_store() -> Store {
    Store::raised(v1::Raise { level: level::ROLLBACK, members: Vec::new(), founding: true })
}

fn at_index(index: u64) -> v1::Moment {
    v1::Moment { index, ..Default::default() }
}

fn list_differences(
    store: &Store,
    folder: &str,
    moment: v1::Moment,
) -> Result<Vec<v1::ListedVersion>, PastError> {
    let page = Differences::check(&store.catalogue.past(MEMBER)?, folder, &moment)?.list("")?;
    assert_eq!(page.next, None);
    Ok(page.entries)
}

fn roll_back(store: &Store, mut state: State, moment: v1::Moment) -> Result<State, PastError> {
    for entry in list_differences(store, "try/", moment)? {
        let file = entry.file.unwrap();
        match file.version == entry.current_version {
            true => state.remove(&file.name),
            false => state.insert(file.name, file.blake3),
        };
    }
    Ok(state)
}

/// Whatever bursts, expiry and purges have dropped, a rollback to any log index gives exactly that state, or is refused.
#[test]
fn exact_or_refused() {
    let mut verdicts = BTreeMap::<&str, u32>::new();
    for seed in 0..60 {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut store = found_store();
        let mut state = State::new();
        let mut states = BTreeMap::new();
        for step in 0..120 {
            store.now_ms += random.random_range(0..[300, 3000, 40_000][seed as usize % 3]);
            let name = *NAMES.choose(&mut random).unwrap();
            let kind = match random.random_range(0..200) {
                0 => {
                    history(Change::Purge(v1::Purge { scope: name.into(), upto: store.index(), after: None }))
                }
                1 => history(Change::TrimUndo(v1::TrimUndo {
                    bucket: "try".into(),
                    upto: store.index() / 2,
                    at_least: None,
                })),
                2..8 => history(snapshot(&format!("s{step}"), "try/")),
                8..70 => {
                    state.remove(name);
                    remove(name)
                }
                _ => {
                    let put = put(name, format!("{step}").as_bytes());
                    state.insert(name.to_owned(), put.blake3.clone());
                    Kind::Put(put)
                }
            };
            store.apply(MEMBER, kind);
            states.insert(store.index(), state.clone());
        }
        for (index, expected) in &states {
            let verdict = match roll_back(&store, state.clone(), at_index(*index)) {
                Ok(reached) => {
                    assert_eq!(reached, *expected, "seed {seed}, index {index}");
                    "exact"
                }
                Err(PastError::Gap(_)) => "gap",
                Err(PastError::Purged) => "purged",
                Err(PastError::BeforeHorizon { .. }) => "expired",
                Err(error) => panic!("seed {seed}, index {index}: {error}"),
            };
            *verdicts.entry(verdict).or_default() += 1;
        }
        for unix_ms in (FOUNDED_MS..store.now_ms).step_by(1000) {
            let moment = store.catalogue.past(MEMBER).unwrap().moment_at(unix_ms).unwrap();
            let reached = roll_back(&store, state.clone(), at_index(moment.index));
            assert!(
                !matches!(reached, Err(PastError::Gap(_))),
                "seed {seed}: the index of a time is complete"
            );
        }
        for snapshot in store.catalogue.snapshots().unwrap() {
            assert_eq!(roll_back(&store, state.clone(), snapshot.moment()).unwrap(), states[&snapshot.index]);
        }
    }
    assert!(verdicts.len() == 4 && verdicts["exact"] > 2000, "{verdicts:?}");
}

/// What a restore forgets lies before it. After it, only a real burst leaves a gap.
#[test]
fn right_after_restore() {
    let mut store = found_store();
    store.put("try/a", "1");
    store.put("try/a", "2");
    super::moves::restore_backup(&mut store);
    let moment = at_index(store.put("try/b", "1"));
    let versions: Vec<u64> = (0..20).map(|number| store.put("try/new", &number.to_string())).collect();
    let added = list_differences(&store, "try/", moment).unwrap();
    assert_eq!(
        added.iter().map(|it| it.file.as_ref().unwrap().name.as_str()).collect::<Vec<_>>(),
        ["try/new"]
    );
    std::assert_matches!(list_differences(&store, "try/", at_index(versions[15])), Err(PastError::Gap(_)));
}

/// A purge stops rollbacks of its own folder only, for as long as the audit shows which folder that was.
#[test]
fn purges_elsewhere() {
    let mut store = found_store();
    let moment = at_index(store.put("try/a/f", "1"));
    store.now_ms += 5000;
    store.put("try/a/f", "2");
    store.change(purge("try/ab/"));
    assert_eq!(list_differences(&store, "try/a/", moment).unwrap().len(), 1);
    assert!(matches!(list_differences(&store, "try/", moment), Err(PastError::Purged)));
    for _ in 0..1000 {
        store.change(Change::SetBucket(v1::SetBucket { resets_keep: true, ..bucket() }));
    }
    assert!(matches!(list_differences(&store, "try/a/", moment), Err(PastError::Purged)));
}

/// A file that was public then stays private, and does not count as different for that. One that was private becomes private again.
#[test]
fn nothing_becomes_public() {
    let mut store = found_store();
    let public = object::with_acl(&[], object::PUBLIC);
    let put_as = |store: &mut Store, content: &str, object: &Bytes| {
        let attributes = Some(v1::Attributes::default());
        store.apply(
            MEMBER,
            Kind::Put(v1::PutSmall {
                object: object.clone(),
                attributes,
                ..put("try/a", content.as_bytes())
            }),
        );
        store.index()
    };
    let was_private = put_as(&mut store, "1", &Bytes::new());
    let was_public = put_as(&mut store, "1", &public);
    assert_eq!(list_differences(&store, "", at_index(was_private)).unwrap().len(), 1);
    put_as(&mut store, "2", &Bytes::new());

    let copy = v1::CopyFile {
        from: "try/a".into(),
        to: "try/a".into(),
        from_version: was_public,
        ..Default::default()
    };
    let operation = Some(v1::Operation { rolls_back: true, ..operation(1, store.index(), store.index()) });
    store.batch(vec![v1::Command { operation, kind: Some(Kind::CopyFile(copy)) }]);
    assert!(!object::is_public(&store.catalogue.file("try/a").unwrap().unwrap().object));
    assert_eq!(list_differences(&store, "", at_index(was_public)).unwrap(), []);
}
