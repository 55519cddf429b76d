//! The scenario in which laptops and a mount work in one git repository. `history` has its invariants.

use std::time::Duration;

use crate::Violation;
use crate::faults::Fault;
use crate::run::{PROMPTLY, Run};
use crate::setup::LAPTOPS;
use crate::users::{Command, GitUser};

const ACTS: u32 = 60;
const MAX_HEAD_START_MS: usize = 1000;
const FAULTS: [Fault; 8] = [
    Fault::Kill,
    Fault::PowerCut,
    Fault::PowerCutInCommit,
    Fault::Offline,
    Fault::FlakyNetwork,
    Fault::FlakyDisk,
    Fault::FeedGap,
    Fault::LostEvents,
];

pub(crate) fn share_repository(run: &mut Run) -> Result<(), Violation> {
    let faults = [(); 2].map(|()| FAULTS[run.draw_below(FAULTS.len())]);
    let reader = run.draw_below(LAPTOPS.len());
    run.world().history.reader = Some(reader);
    let mut users: Vec<GitUser> = (0..LAPTOPS.len()).map(Some).chain([None]).map(GitUser::new).collect();
    if run.world().one_in(2) {
        race_for_blob(run, &mut users, [1, 2].map(|offset| (reader + offset) % LAPTOPS.len()))?;
    }
    for _ in 0..ACTS {
        let laptop = run.draw_below(LAPTOPS.len());
        let fault = faults[run.draw_below(faults.len())];
        if run.world().one_in(4) {
            run.nemesis.strike(fault, &mut run.laptops[laptop]);
        }
        let user = if run.world().one_in(8) { LAPTOPS.len() } else { run.draw_below(LAPTOPS.len()) };
        users[user].act(&mut run.world());
        while users[user].is_busy() && !run.world().one_in(12) {
            users[user].act(&mut run.world());
        }
        apply_late_transactions(run, 4);
        for _ in 0..=run.draw_below(3) {
            run.let_engines_work()?;
        }
    }
    users.iter_mut().for_each(|user| user.finish(&mut run.world()));
    apply_late_transactions(run, 1);
    Ok(())
}

/// One laptop prunes a blob that all have, while another one commits it again. Chance seldom arranges that.
fn race_for_blob(run: &mut Run, users: &mut [GitUser], [one, other]: [usize; 2]) -> Result<(), Violation> {
    // The first pack brings new folders, whose records would make one of the two transactions fail.
    for command in [Command::Commit, Command::Repack, Command::Commit, Command::Reset] {
        users[one].run(&mut run.world(), command);
        run.come_to_rest(PROMPTLY, None)?;
    }
    users[one].run(&mut run.world(), Command::Repack);
    // Either transaction may come first.
    let head_start_ms = run.draw_below(MAX_HEAD_START_MS);
    run.work_for(Duration::from_millis(head_start_ms as u64))?;
    users[other].run(&mut run.world(), Command::Commit);
    run.come_to_rest(PROMPTLY, None)
}

fn apply_late_transactions(run: &Run, odds: u32) {
    let world = &mut *run.world();
    while world.one_in(odds)
        && let Some(transaction) = world.cluster.late_transactions.pop()
    {
        let applied = transaction.apply(&mut world.cluster);
        world.log("FAULT", format_args!("a late transaction arrives: {applied:?}"));
    }
}
