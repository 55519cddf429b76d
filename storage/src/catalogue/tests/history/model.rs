//! Compares the rows with full copies of every state, in random histories.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use gossamer_records::history::{DAY_MS, VersionId};
use gossamer_records::setting::{OPEN_TOPICS, TextSetting};
use gossamer_records::v1::Versioning;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::catalogue::past::PastError;
use crate::kv::backend::BackendError;

const NAMES: [&str; 4] = ["try/a", "try/a b", "try/a/b", "try/a/c"];

/// The hash of each file.
type State = BTreeMap<String, Bytes>;

#[derive(Default)]
struct Model {
    versioning: Versioning,
    /// The S3 versions of each name, the oldest first. A marker has no hash.
    stacks: BTreeMap<&'static str, Vec<(VersionId, Option<Bytes>)>>,
    /// The time of each entry, and the state after it.
    states: BTreeMap<u64, (u64, State)>,
    purged: u64,
}

impl Model {
    fn write(&mut self, name: &'static str, index: u64, hash: Option<Bytes>) {
        let id =
            if self.versioning == Versioning::Enabled { VersionId::Index(index) } else { VersionId::Null };
        let stack = self.stacks.entry(name).or_default();
        stack.retain(|(other, _)| *other != id);
        if hash.is_some() || self.versioning != Versioning::Off {
            stack.push((id, hash));
        }
    }

    fn state(&self) -> State {
        self.stacks
            .iter()
            .filter_map(|(name, stack)| Some(((*name).to_owned(), stack.last()?.1.clone()?)))
            .collect()
    }

    fn draw(
        &mut self,
        store: &Store,
        name: &'static str,
        random: &mut SmallRng,
        is_versioned: bool,
    ) -> Option<Kind> {
        let index = store.index() + 1;
        Some(history(match random.random_range(0..100) {
            0..60 => {
                let put = put(name, format!("{name}{index}").as_bytes());
                self.write(name, index, Some(put.blake3.clone()));
                return Some(Kind::Put(put));
            }
            60..72 => {
                self.write(name, index, None);
                return Some(remove(name));
            }
            72..88 => {
                let stack = self.stacks.get_mut(name).filter(|stack| !stack.is_empty())?;
                let (id, _) = stack.remove(random.random_range(0..2 * stack.len()).min(stack.len() - 1));
                Change::RemoveVersion(v1::RemoveVersion {
                    name: name.into(),
                    version_id: id.into(),
                    ..Default::default()
                })
            }
            88..91 => snapshot(&format!("s{index}"), ["", "try/a/"].choose(random)?),
            91..93 => {
                let v1::FolderSnapshot { number, name, folder, .. } =
                    store.catalogue.snapshots().unwrap().choose(random)?.clone();
                Change::RemoveSnapshot(v1::RemoveSnapshot { number, name, folder })
            }
            93 => Change::SetBucket(v1::SetBucket {
                keep_ms: [0, 20_000, DAY_MS, DAY_MS].choose(random).copied(),
                ..bucket()
            }),
            94 => Change::TrimUndo(v1::TrimUndo {
                bucket: "try".into(),
                upto: 0,
                at_least: Some(v1::Usage { records: 2, bytes: 0 }),
            }),
            95 if random.random_ratio(1, 4) => {
                self.purged = index;
                purge(name)
            }
            96.. if is_versioned => {
                self.versioning = *[Versioning::Enabled, Versioning::Suspended].choose(random)?;
                Change::SetBucket(v1::SetBucket { versioning: Some(self.versioning.into()), ..bucket() })
            }
            _ => return None,
        }))
    }

    /// Returns how many times were read, and how many of them gave an earlier second.
    fn check(&self, store: &Store) -> (usize, usize) {
        for snapshot in store.catalogue.snapshots().unwrap() {
            let mut expected = self.states[&snapshot.index].1.clone();
            expected.retain(|name, _| name.starts_with(&snapshot.folder));
            assert_eq!(read(store, snapshot.moment(), &snapshot.folder).unwrap(), expected);
        }
        let (mut times, mut earlier) = (0, 0);
        for unix_ms in (FOUNDED_MS..=store.now_ms).step_by(3000) {
            let moment = store.catalogue.past(MEMBER).unwrap().moment_at(unix_ms).unwrap();
            assert!((unix_ms - unix_ms % 60_000..=unix_ms).contains(&moment.unix_ms));
            let expected =
                self.states.values().rfind(|(ms, _)| *ms < moment.unix_ms).cloned().unwrap_or_default().1;
            match read(store, moment, "") {
                Ok(_) if moment.index < self.purged => {}
                Ok(state) => {
                    assert_eq!(state, expected, "{moment:?}");
                    (times, earlier) = (times + 1, earlier + usize::from(moment.unix_ms < unix_ms));
                }
                Err(error) => assert!(matches!(error, PastError::BeforeHorizon { .. }), "{error}"),
            }
        }
        let listed = store.list(HistorySelection::S3Versions, None).into_iter().map(|entry| {
            (
                entry.ending.is_none(),
                (entry.version_id.into(), (!entry.is_marker).then(|| entry.file.unwrap().blake3)),
            )
        });
        let expected = self
            .stacks
            .values()
            .flat_map(|stack| stack.iter().rev().enumerate().map(|(at, version)| (at == 0, version.clone())));
        assert_eq!(listed.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
        let records = store.list(HistorySelection::All, None);
        assert_eq!(fake::rows(&store.backend, "R", "S").len(), records.len());
        let v1::Retained { undo, snapshots, versions } = store.catalogue.retained();
        for (retainer, usage) in [
            (v1::Retainer::Undo, undo),
            (v1::Retainer::Snapshot, snapshots),
            (v1::Retainer::Versioning, versions),
        ] {
            let sizes = records
                .iter()
                .filter(|entry| entry.retainer() == retainer)
                .map(|entry| entry.file.as_ref().unwrap().size);
            assert_eq!(
                usage.unwrap_or_default(),
                v1::Usage { records: sizes.clone().count() as u64, bytes: sizes.sum() }
            );
        }
        (times, earlier)
    }
}

/// Reads a state in three ways, which must agree.
fn read(store: &Store, moment: v1::Moment, folder: &str) -> Result<State, PastError> {
    let (past, mut state) = (store.catalogue.past(MEMBER)?, State::new());
    for name in NAMES.into_iter().filter(|name| name.starts_with(folder)) {
        state.extend(
            past.file(name, &v1::view::Kind::Moment(moment))?.map(|record| (name.to_owned(), record.blake3)),
        );
    }
    let list = |prefix: &str, delimiter: &str| {
        let list = v1::ListHistory {
            prefix: prefix.into(),
            delimiter: delimiter.into(),
            limit: 1,
            ..Default::default()
        };
        pages(list, |list| past.list_at(&moment, list).unwrap()).into_iter().map(|entry| entry.file.unwrap())
    };
    assert!(list(folder, "").map(|file| (file.name, file.blake3)).eq(state.clone()));
    let grouped: BTreeSet<_> =
        state.keys().map(|name| if name.starts_with("try/a/") { "try/a/" } else { name }).collect();
    assert!(list("try/a", "/").map(|file| file.name).eq(grouped));
    Ok(state)
}

/// A node that applies the log at once has the same rows, and one that gets them in a Raft snapshot has the same references. The latter
/// takes the place of the first.
fn replace_node(store: &mut Store) {
    let fresh = || -> Arc<dyn Backend> { Arc::new(Memory::default()) };
    let (at_once, _) = fake::catalogue(&fresh());
    at_once.apply(store.log.clone()).unwrap();
    assert_eq!(at_once.digest(), store.catalogue.digest());
    let backend = fresh();
    let (catalogue, _) = fake::catalogue(&backend);
    let rows = fake::rows(&store.backend, "a", "{").into_iter().map(Ok::<_, BackendError>);
    catalogue.replace(at_once.applied(), at_once.digest(), rows).unwrap();
    assert_eq!(fake::rows(&backend, "R", "S"), fake::rows(&store.backend, "R", "S"));
    (store.backend, store.catalogue) = (backend, catalogue);
}

#[test]
fn past_states_stay_true() {
    let (mut times, mut earlier) = (0, 0);
    for seed in 0..150 {
        println!("seed {seed}");
        let (mut random, mut store, mut model) =
            (SmallRng::seed_from_u64(seed), Store::new(), Model::default());
        for step in 1..=120 {
            store.now_ms += random.random_range(0..2000);
            let count = random.random_range(1..=NAMES.len());
            let names: Vec<_> = NAMES.sample(&mut random, count).copied().collect();
            let commands =
                names.into_iter().filter_map(|name| model.draw(&store, name, &mut random, seed % 2 == 1));
            let commands = commands.map(own).collect();
            store.batch(commands);
            model.states.insert(store.index(), (store.now_ms, model.state()));
            store.trim();
            match step {
                50 => replace_node(&mut store),
                80 => store.catalogue = fake::catalogue(&store.backend).0,
                30 | 60 | 90 | 120 => {
                    let read = model.check(&store);
                    (times, earlier) = (times + read.0, earlier + read.1);
                }
                _ => {}
            }
        }
        for v1::FolderSnapshot { number, name, folder, .. } in store.catalogue.snapshots().unwrap() {
            store.change(Change::RemoveSnapshot(v1::RemoveSnapshot { number, name, folder }));
        }
        store.now_ms += 4 * DAY_MS;
        store.trim();
        replace_node(&mut store);
        let versions = model.stacks.values().flatten().filter(|(_, hash)| hash.is_some()).count();
        assert_eq!(fake::rows(&store.backend, "R", "S").len(), versions, "everything else is freed");
        assert_eq!(
            [("d", "e"), ("e", "f"), ("x", "z")].map(|(from, to)| fake::rows(&store.backend, from, to).len()),
            [1, 0, 0]
        );
    }
    assert!(times > 3000 && earlier > 500, "{times} times, {earlier} in bursts");
}

#[test]
fn level_settings_and_keys_outlast_a_replacement() {
    let mut store = Store::new();
    let key = store.add_key("anna", "try/", Rights::READ);
    let open = v1::SetSetting {
        key: TextSetting::Topics.key().into(),
        text: OPEN_TOPICS.into(),
        value: 0,
        if_text: None,
        resets: false,
    };
    store.apply(MEMBER, Kind::SetSetting(open));
    let catalogue = &store.catalogue;
    let rows = fake::rows(&store.backend, "a", "{").into_iter().inspect(|_| {
        assert_eq!((catalogue.level(), catalogue.founded_at()), (3, 3));
        assert_eq!(catalogue.text(TextSetting::Topics), OPEN_TOPICS);
        assert!(catalogue.last_known_access().unwrap().clients.keys.contains_key(&key));
        assert!(catalogue.access().is_none() && catalogue.applied().at.is_none());
    });
    catalogue.replace(catalogue.applied(), catalogue.digest(), rows.map(Ok::<_, BackendError>)).unwrap();
}
