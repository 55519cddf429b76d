//! Which deletions are held until the user decides.

use super::*;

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
