//! In the manner of Dropbox's CanopyCheck: one random tree is perturbed twice, and the planner has to merge the two.

use std::collections::BTreeSet;

use super::*;

fn count_seeds() -> u64 {
    if std::env::var_os("GOSSAMER_SLOW").is_some() { 5000 } else { 1250 }
}

/// Few names, so that the sides collide often. New contents are numbered from `first`.
fn perturb(files: &Files, random: &mut SmallRng, first: u64, changes: u64) -> Files {
    let mut files = files.clone();
    for content in first..first + changes {
        let mut draw_path = || {
            name(
                &(0..random.random_range(1..4))
                    .map(|_| ["a", "b", "a.c"][random.random_range(0..3)])
                    .collect::<Vec<_>>()
                    .join("/"),
            )
        };
        let path = draw_path();
        let other = draw_path();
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

/// The sides end up equal. Every name that a side has written keeps its content, perhaps as a conflict copy or where its file was moved. What a side has left alone
/// follows the other one, and if only one side has changed, the other becomes just like it.
#[test]
fn trees_converge_and_lose_nothing() {
    for seed in 0..count_seeds() {
        let random = &mut SmallRng::seed_from_u64(seed);
        let changes = [(6, 0), (0, 6), (2, 2), (6, 6), (12, 12)][seed as usize % 5];
        let has_record: fn(&Name) -> bool = if seed % 2 == 0 { |_| true } else { |name| name.leaf() == "b" };
        let base = perturb(&Files::new(), random, 100, 12);
        let here = perturb(&base, random, 200, changes.0);
        let there = perturb(&base, random, 300, changes.1);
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
