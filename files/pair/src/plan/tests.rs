//! The planner alone, in the manner of Dropbox's CanopyCheck: one random tree is perturbed twice, and the planned tasks finish in a random
//! order until none remain.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::conflict::CopyNames;
use crate::{Action, Hash, LocalFile, Mode, Modified, Name, Order, Side, Stamp, Verb};

const SEEDS: u64 = 5000;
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

/// Few names, so that the sides collide often. New contents are numbered from `first`.
fn perturb(files: &Files, random: &mut SmallRng, first: u64, changes: u64) -> Files {
    let mut files = files.clone();
    for content in first..first + changes {
        let mut path = || {
            name(
                &(0..random.random_range(1..4))
                    .map(|_| ["a", "b", "a.c"][random.random_range(0..3)])
                    .collect::<Vec<_>>()
                    .join("/"),
            )
        };
        let (path, other) = (path(), path());
        match random.random_range(0..6) {
            0 => drop(take(&mut files, &path)),
            1 => write(&mut files, path.to_folder(), 0),
            2 => take(&mut files, &path).into_iter().for_each(|(old, content)| {
                write(&mut files, name(&format!("{other}{}", &old.as_str()[path.as_str().len()..])), content);
            }),
            _ => write(&mut files, path, content),
        }
    }
    files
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
        let (now, mut running, mut idle_turns) = (Duration::from_secs(now_s), Vec::new(), 0);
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

/// The sides end up equal. Every name that a side has written keeps its content, perhaps as a conflict copy or where its file was moved. What a side has left alone
/// follows the other one, and if only one side has changed, the other becomes just like it.
#[test]
fn perturbed_trees_converge_and_lose_nothing() {
    for seed in 0..SEEDS {
        let random = &mut SmallRng::seed_from_u64(seed);
        let changes = [(6, 0), (0, 6), (2, 2), (6, 6), (12, 12)][seed as usize % 5];
        let has_record: fn(&Name) -> bool = if seed % 2 == 0 { |_| true } else { |name| name.leaf() == "b" };
        let base = perturb(&Files::new(), random, 100, 12);
        let (here, there) = (perturb(&base, random, 200, changes.0), perturb(&base, random, 300, changes.1));
        let mut trial = Trial::new(Mode::Once, &base, has_record);
        trial.see_here(&here);
        trial.see_there(&base, &there, has_record);
        for _ in 0..3 {
            trial.run(random, 0);
            trial.planner.take_order(Order::Delete);
        }
        trial.run(random, 0);

        let end = trial.read_side(Side::Here);
        let story = format!(
            "seed {seed}\nbase {base:?}\nhere {here:?}\nthere {there:?}\nend {end:?}\n{:?}",
            trial.actions
        );
        assert!(trial.planner.is_settled() && trial.planner.count_left().0 == 0, "{story}");
        assert_eq!(end, trial.read_side(Side::There), "{story}");
        let is_copy_of = |copy: &Name, original: &Name| {
            trial.actions.iter().any(|action| {
                action.name == *original && action.verb == Verb::Conflict { copy: copy.clone() }
            })
        };
        let is_kept = |name: &Name, content: u64| {
            let has_followed = |other: &Name| {
                let verb = Verb::Move { from: name.clone() };
                other.leaf() == name.leaf()
                    && trial.actions.iter().any(|action| action.name == *other && action.verb == verb)
            };
            end.iter().any(|(other, found)| {
                *found == content && (other == name || is_copy_of(other, name) || has_followed(other))
            })
        };
        let is_replaced_by_edit = |name: &Name, content: u64| {
            let formers =
                base.iter().filter(|(former, old)| **old == content && former.leaf() == name.leaf());
            let formers = formers.filter(|(former, _)| {
                let verb = Verb::Move { from: (*former).clone() };
                trial.actions.iter().any(|action| action.name == *name && action.verb == verb)
            });
            let mut edits = formers.flat_map(|(former, _)| [here.get(former), there.get(former)]).flatten();
            edits.any(|edit| *edit != content && end.get(name) == Some(edit))
        };
        let mut wanted = BTreeSet::new();
        for (name, content) in here.iter().chain(&there).filter(|(name, _)| !name.is_folder()) {
            if base.get(name) != Some(content) || here.get(name) == there.get(name) {
                assert!(
                    is_kept(name, *content) || is_replaced_by_edit(name, *content),
                    "{name} is lost: {story}"
                );
                wanted.insert(*content);
            }
        }
        assert!(
            end.iter().all(|(name, content)| name.is_folder() || wanted.contains(content)),
            "a deleted file stays: {story}"
        );
        match changes {
            (_, 0) => assert_eq!(end, here, "{story}"),
            (0, _) => assert_eq!(end, there, "{story}"),
            _ => {}
        }
    }
}

/// Even if all files are in it, many are alike, and none has been read since its download.
#[test]
fn a_renamed_folder_is_neither_sent_nor_held() {
    for size in [1, 100 << 20] {
        let fill = |folder| {
            files((0..50).map(|number| (format!("{folder}/{}/{number}", number % 3), size + number / 2)))
        };
        let (old, new) = (fill("old"), fill("new"));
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

/// Deletions wait for quiet, and are judged as a whole. New files pass, and do not make the loss look smaller.
#[test]
fn many_deletions_are_held_until_the_user_decides() {
    let random = &mut SmallRng::seed_from_u64(0);
    let numbered =
        |numbers: std::ops::Range<u64>| files(numbers.map(|number| (number.to_string(), number + 1)));
    let all = numbered(0..20);
    let mut half = begin(Mode::Watch, &all, &numbered(10..20), &all);
    half.run(random, 0);
    half.run(random, 4);
    assert_eq!(half.actions, []);
    half.run(random, 5);
    assert_eq!(half.read_side(Side::There), numbered(10..20));

    for (order, end) in [(Order::Delete, numbered(11..60)), (Order::Refetch, numbered(0..60))] {
        let mut most = begin(Mode::Watch, &all, &numbered(6..20), &all);
        most.run(random, 0);
        most.see_here(&numbered(11..60));
        [4, 5, 9, 1000].into_iter().for_each(|now_s| most.run(random, now_s));
        assert_eq!(
            (most.planner.report().held_there.len(), most.read_side(Side::There)),
            (11, numbered(0..60))
        );
        most.planner.take_order(order);
        most.run(random, 1000);
        assert_eq!([most.read_side(Side::Here), most.read_side(Side::There)], [end.clone(), end]);
    }

    let mut emptied = begin(Mode::Once, &numbered(0..3), &numbered(0..3), &numbered(3..9));
    emptied.run(random, 0);
    assert_eq!(
        (emptied.planner.report().held_here.len(), emptied.read_side(Side::Here)),
        (3, numbered(0..9))
    );
}

/// The store is not changed while the download of its rules fails.
#[test]
fn uploads_wait_for_the_ignore_file() {
    let random = &mut SmallRng::seed_from_u64(0);
    let (secret, rules) = (("secret".to_owned(), 1), (crate::IGNORE_FILE.to_owned(), 2));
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

/// Beside a held folder, neither a slow deletion nor new files make a loss look smaller.
#[test]
fn deletions_beside_a_held_folder_are_judged_as_a_whole() {
    let random = &mut SmallRng::seed_from_u64(0);
    let loose =
        |numbers: std::ops::Range<u64>| numbers.map(|number| (format!("loose{number}"), number + 1000));
    let all = files((0..200).map(|number| (format!("build/{number}"), number + 1)).chain(loose(0..100)));
    let hold_folder = |random: &mut SmallRng| {
        let mut trial = begin(Mode::Watch, &all, &files(loose(0..100)), &all);
        [0, 5].into_iter().for_each(|now_s| trial.run(random, now_s));
        assert_eq!(trial.planner.report().held_there.len(), 200);
        trial
    };
    let count_kept = |trial: &Trial| {
        let there = trial.read_side(Side::There);
        loose(0..100).filter(|(text, _)| there.contains_key(text.as_str())).count()
    };

    let mut slow = hold_folder(random);
    for deleted in 1..=90 {
        slow.see_here(&files(loose(deleted..100)));
        slow.run(random, 100 + 4 * deleted);
    }
    slow.run(random, 1000);
    assert!(count_kept(&slow) >= 50, "{}", count_kept(&slow));

    let mut replaced = hold_folder(random);
    replaced.see_here(&files(loose(100..300)));
    [100, 105, 110].into_iter().for_each(|now_s| replaced.run(random, now_s));
    assert_eq!(count_kept(&replaced), 100);
}

/// Other deletions pass a held folder, until they are most of the rest.
#[test]
fn only_a_vanished_folder_is_held() {
    let random = &mut SmallRng::seed_from_u64(0);
    let loose = |count| (0..count).map(|number| (format!("loose{number}"), number + 100));
    let build = || (0..40).map(|number| (format!("build/{}/{number}", number % 2), number + 1));
    let all = files(build().chain(loose(6)));
    let mut trial = begin(Mode::Once, &all, &files(loose(5)), &all);
    for (left, held, stored) in [(5, 40, 5), (4, 40, 4), (1, 43, 4)] {
        trial.see_here(&files(loose(left)));
        trial.run(random, 0);
        assert_eq!(trial.planner.report().held_there.len(), held);
        assert_eq!(trial.read_side(Side::There), files(build().chain(loose(stored))));
    }
}
