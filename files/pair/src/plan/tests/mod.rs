//! The planner alone: its tasks finish in a random order, with their predicted results, until none remain.

mod deletions;
mod perturbed;

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::conflict::CopyNames;
use crate::{Action, Hash, LocalFile, Mode, Modified, Name, Order, Side, Stamp, Verb};

const NEVER: Modified = Modified { seconds: 0, nanos: 0 };

/// A side: each file has the number of its content, and each folder has 0.
type Files = BTreeMap<Name, u64>;

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn files(contents: impl IntoIterator<Item = (String, u64)>) -> Files {
    let mut files = Files::new();
    contents.into_iter().for_each(|(text, content)| write(&mut files, name(&text), content));
    files
}

/// Writes a name, in place of whatever is in its way.
fn write(files: &mut Files, new: Name, content: u64) {
    for folder in new.ancestors().map(name).chain(new.is_folder().then(|| new.clone())) {
        files.remove(&folder.to_file());
        files.insert(folder, 0);
    }
    if !new.is_folder() {
        take(files, &new);
        files.insert(new, content);
    }
}

/// Removes a path with all below it.
fn take(files: &mut Files, path: &Name) -> Files {
    files
        .extract_if(.., |other, _| {
            other.as_str() == path.as_path() || other.as_str().starts_with(path.to_folder().as_str())
        })
        .collect()
}

fn describe(content: u64, version: u64) -> Synced {
    let stamp = Stamp { inode: content, size: content, modified: NEVER, changed_ns: 0 };
    Synced {
        version,
        file: LocalFile { stamp, executable: Some(false) },
        content: Content { hash: Hash::of(&content.to_le_bytes()), is_racy: false },
    }
}

struct Trial {
    planner: Planner,
    actions: Vec<Action>,
}

impl Trial {
    /// The store has records for the folders that `has_record` picks, and for empty ones.
    fn new(mode: Mode, base: &Files, has_record: fn(&Name) -> bool) -> Trial {
        let mut loader = Loader::default();
        for (name, content) in base {
            let agreed = if name.is_folder() {
                Agreed::Folder(is_recorded(base, name, has_record).then_some(1))
            } else {
                Agreed::File(describe(*content, 1))
            };
            loader.add_row(name.clone(), agreed);
        }
        Trial { planner: Planner::new(loader.finish(), mode, |_| false), actions: Vec::new() }
    }

    fn see_here(&mut self, here: &Files) {
        let tree = &mut self.planner.tree;
        tree.begin_walk();
        for (name, content) in here {
            tree.see_here(
                name,
                if name.is_folder() { Here::Folder } else { Here::File(describe(*content, 0).local()) },
            );
        }
        tree.end_walk(&Name::top());
    }

    fn see_there(&mut self, base: &Files, there: &Files, has_record: fn(&Name) -> bool) {
        let tree = &mut self.planner.tree;
        tree.begin_listing(2);
        for (name, content) in
            there.iter().filter(|(name, _)| !name.is_folder() || is_recorded(there, name, has_record))
        {
            let synced = describe(*content, if base.get(name) == Some(content) { 1 } else { 2 });
            tree.see_listed(name, synced.record(synced.file.attributes(None)));
        }
        tree.end_listing();
        self.planner.refresh([]);
    }

    fn run(&mut self, random: &mut SmallRng, now_s: u64) {
        let now = Duration::from_secs(now_s);
        let mut running = Vec::new();
        let mut idle_turns = 0;
        for _ in 0..10_000 {
            self.planner.plan(if running.is_empty() { Load::Idle } else { Load::Exploring }, now);
            running.extend(
                [Lane::Small, Lane::Large].into_iter().flat_map(|lane| self.planner.take_batch(lane, now)),
            );
            if !running.is_empty() {
                idle_turns = 0;
                self.finish_task(running.swap_remove(random.random_range(0..running.len())), now);
            } else if idle_turns == 2 {
                return;
            } else {
                idle_turns += 1;
            }
        }
        panic!("it does not end: {:#?}", &self.actions[self.actions.len().saturating_sub(20)..]);
    }

    fn finish_task(&mut self, mut task: Task, now: Duration) {
        if let Step::Put { local, .. } = &mut task.step {
            *local = describe(local.file.stamp.size, 0).local();
        }
        let facts = match task.step {
            Step::Hash(file) => vec![Fact::Here(
                task.name.clone(),
                Here::File(Local { file, ..describe(file.stamp.size, 0).local() }),
            )],
            Step::Stat { .. } => vec![Fact::Answered(task.name.clone(), There::Absent)],
            _ => task.predict(|name, hash| CopyNames::new("laptop", NEVER).name_copy(name, hash, 1)),
        };
        self.actions.extend(
            facts
                .iter()
                .filter_map(|fact| if let Fact::Did(action) = fact { Some(action.clone()) } else { None }),
        );
        let clashes = count_clashes(&self.read_side(Side::There));
        self.planner.finish_batch(task.names().cloned().collect(), facts, now);
        let here = self.read_side(Side::Here);
        assert!(
            here.keys().all(|name| name.ancestors().all(|folder| here.contains_key(folder))),
            "{task:?} leaves an orphan: {here:?}"
        );
        assert_eq!(count_clashes(&here), 0, "no disk can do {task:?}");
        assert!(
            count_clashes(&self.read_side(Side::There)) <= clashes,
            "{task:?} stores a file beside a folder"
        );
    }

    fn read_side(&self, side: Side) -> Files {
        let mut files = Files::new();
        for (found, row) in self.planner.tree.within("") {
            match (side, row.here, row.there) {
                (Side::Here, Here::File(local), _) => _ = files.insert(found.clone(), local.file.stamp.size),
                (Side::Here, Here::Folder, _) => _ = files.insert(found.clone(), 0),
                (Side::There, _, There::Present(record)) => files.extend(
                    found.ancestors().map(|folder| (name(folder), 0)).chain([(found.clone(), record.size)]),
                ),
                _ => {}
            }
        }
        files
    }
}

fn is_recorded(files: &Files, folder: &Name, has_record: fn(&Name) -> bool) -> bool {
    has_record(folder) || !files.keys().any(|name| name.parent() == folder.as_str())
}

fn count_clashes(files: &Files) -> usize {
    files.keys().filter(|name| !name.is_folder() && files.contains_key(&name.to_folder())).count()
}

fn begin(mode: Mode, base: &Files, here: &Files, there: &Files) -> Trial {
    let mut trial = Trial::new(mode, base, |_| true);
    trial.see_here(here);
    trial.see_there(base, there, |_| true);
    trial
}

/// Even if all files are in it, many are alike, and none has been read since its download.
#[test]
fn a_renamed_folder_is_neither_sent_nor_held() {
    for size in [1, 100 << 20] {
        let fill = |folder| {
            files((0..50).map(|number| (format!("{folder}/{}/{number}", number % 3), size + number / 2)))
        };
        let old = fill("old");
        let new = fill("new");
        for (here, there) in [(&new, &old), (&old, &new)] {
            let mut trial = begin(Mode::Once, &old, here, there);
            for (name, content) in here.iter().filter(|(name, _)| !name.is_folder()) {
                let unread = Local { content: None, ..describe(*content, 0).local() };
                trial.planner.tree.update(name, |row, _| row.here = Here::File(unread));
            }
            trial.run(&mut SmallRng::seed_from_u64(0), 0);
            assert_eq!(
                [trial.read_side(Side::Here), trial.read_side(Side::There)],
                [new.clone(), new.clone()]
            );
            let moves = trial.actions.iter().filter(|action| matches!(action.verb, Verb::Move { .. }));
            assert_eq!(moves.count(), 50, "{:?}", trial.actions);
        }
    }
}

/// As after `cp -p`: the base has one content under two names, and each side edits one of them.
#[test]
fn edits_of_two_copies_are_no_conflict() {
    let both = |a, b| files([("a".to_owned(), a), ("b".to_owned(), b)]);
    for (here, there) in [(both(2, 1), both(1, 3)), (both(1, 3), both(2, 1))] {
        let mut trial = begin(Mode::Once, &both(1, 1), &here, &there);
        trial.run(&mut SmallRng::seed_from_u64(0), 0);
        assert_eq!([trial.read_side(Side::Here), trial.read_side(Side::There)], [both(2, 3), both(2, 3)]);
    }
}

/// The store is not changed while the download of its rules fails.
#[test]
fn uploads_wait_for_the_ignore_file() {
    let random = &mut SmallRng::seed_from_u64(0);
    let secret = ("secret".to_owned(), 1);
    let rules = (crate::IGNORE_FILE.to_owned(), 2);
    let mut trial = begin(Mode::Once, &Files::new(), &files([secret.clone()]), &files([rules.clone()]));
    trial.planner.plan(Load::Idle, Duration::ZERO);
    let claimed =
        Vec::from_iter(trial.planner.take_batch(Lane::Small, Duration::ZERO).into_iter().map(|it| it.name));
    assert_eq!(claimed, [name(&rules.0)]);
    let failure = Fact::Failed(name(&rules.0), StepError::Trouble(crate::Trouble::Failed("full".to_owned())));
    trial.planner.finish_batch(claimed, vec![failure], Duration::ZERO);
    trial.run(random, 0);
    assert_eq!((trial.actions.len(), trial.planner.report().unsynced.len()), (0, 2));

    trial.planner.tree.changed.insert(name(&rules.0));
    trial.run(random, 0);
    assert_eq!(trial.read_side(Side::There), files([secret, rules]));
}
