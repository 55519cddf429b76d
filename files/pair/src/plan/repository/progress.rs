//! Takes one repository from its rows to a job: compare, move the objects, wait for rest, scan, act.
//!
//! # Invariants
//! - A state is sent or received only when the side that gets it has all objects of the side that has it.
//! - Objects are deleted only if git has pruned them, or with their repository. Lost ones are copied back.
//! - Nothing is done while either side has a lock, or before both have been quiet.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use super::accidents::{hold_removal, mark_if_kept};
use super::compare::{Comparison, Incomplete, Verdict};
use super::job::{KnownFolders, Plan, Scan, Work};
use super::pruning::{MissingObjects, PackLists, Packed};
use super::quiet::{QUIET, Quiet};
use super::steps::Presence;
use super::view::{Member, View, is_unknown_here};
use super::{Context, Phase};
use crate::base::Notes;
use crate::plan::ignore_file::lacks_rules;
use crate::plan::row::Content;
use crate::sets::git::{self, Role};
use crate::{Hold, Mode, Name, RepositoryWait, Side};

/// How soon files that were too young are considered again.
pub(super) const SHORT_PAUSE: Duration = Duration::from_millis(100);
/// How soon a lock is looked for again.
const LOCK_PAUSE: Duration = Duration::from_millis(500);
/// The state waits this long for the transfers of the working files.
const LONGEST_LAG: Duration = Duration::from_secs(60);

/// What comes next for a repository.
pub(super) enum Next {
    /// Nothing, until its rows change.
    Rest,
    /// The planner has work to do first.
    Yield,
    /// The same, but no longer than this.
    Lag(Duration),
    /// The deletions on this side need permission.
    Consent(Side),
    /// It stays on this side until its move has arrived there.
    Hold(Side, Hold),
    Wait(RepositoryWait, Duration),
    /// Waiting will not help.
    Stuck(RepositoryWait),
    /// The rows of the disk were out of date.
    OutdatedHere,
    /// The rows of the store are not all of one moment.
    OutdatedThere,
    Start(Work),
}

/// What is remembered of a repository between two turns.
#[derive(Default)]
pub(super) struct Progress {
    /// At least the names whose sides differ from the base.
    pub(super) unsettled: BTreeSet<Name>,
    pub(super) notes: Notes,
    pub(super) has_unsaved_notes: bool,
    pub(super) scan: Option<Scan>,
    /// Those that were read last.
    pub(super) pack_lists: PackLists,
    pub(super) packed: Packed,
    /// The version of our last transaction. The rows are complete up to it, even if the feed is behind.
    pub(super) written: u64,
    /// The cluster has answered a transaction in this session.
    pub(super) has_transactions: bool,
    known: Rc<KnownFolders>,
    quiet: Quiet,
    lagging_since: Option<Duration>,
}

impl Progress {
    pub(super) fn advance(&mut self, repository: &Name, context: &mut Context<'_>) -> Next {
        let mut folders = repository.ancestors().chain([repository.as_str()]);
        if folders.any(|folder| is_unknown_here(context.tree, &Name::of_valid(folder))) {
            return Next::Rest;
        }
        let view = View::read(context.tree, repository, &self.unsettled);
        self.quiet.note_times(&view, context.now);
        if let Some(name) = &view.unknown {
            return Next::Stuck(RepositoryWait::Member(name.clone()));
        }
        if view.is_unfinished {
            return wait_for_store(&view, context);
        }
        self.drop_old_digests(&view);
        let comparison = Comparison { view: &view, notes: &self.notes };
        let mut undigested = comparison.list_undigested();
        undigested.retain(|(_, side)| *side == Side::Here || !context.is_preview);
        if !undigested.is_empty() {
            return Next::Start(Work::Digest(undigested));
        }
        let presence = Presence::read(context.tree, repository.as_str());
        if context.tree.phases.get(repository) == Some(&Phase::Repairing) {
            return self.end_repair(&view, presence, context);
        }
        let verdict = match comparison.decide(context.tree, presence) {
            Ok(Some(verdict)) => verdict,
            Ok(None) => {
                self.set_phase(repository, context, None);
                self.clear_journal();
                return Next::Rest;
            }
            Err(Incomplete(side, name)) => {
                return Next::Wait(RepositoryWait::Incomplete { side, name }, QUIET);
            }
        };
        if let Verdict::Remove(side) = verdict
            && presence.in_base
            && let Some(next) = check_removal(repository, side, context)
        {
            return next;
        }
        if matches!(verdict, Verdict::Send | Verdict::Remove(Side::There)) && lacks_rules(context.tree) {
            return Next::Wait(RepositoryWait::Member(Name::of_valid(crate::IGNORE_FILE)), LOCK_PAUSE);
        }
        if verdict == Verdict::Send && !self.has_transactions && !context.is_preview {
            return Next::Start(Work::Probe);
        }
        mark_if_kept(context.tree, repository, verdict, presence);
        if let Some(next) = self.move_objects(&view, verdict, presence, context) {
            return next;
        }
        if let Some(work) = self.read_pack_lists(&view, verdict, context) {
            return Next::Start(work);
        }
        if context.is_preview {
            let restoring = self.restore_lost_objects(&view, verdict, context);
            return restoring.unwrap_or_else(|| Next::Start(Work::Predict(verdict, Box::new(view))));
        }
        self.await_rest(&view, context).unwrap_or_else(|| self.prepare_job(view, verdict, context))
    }

    pub(super) fn set_phase(
        &self,
        repository: &Name,
        context: &mut Context<'_>,
        phase: Option<Phase>,
    ) -> bool {
        let former = match phase {
            Some(phase) => context.tree.phases.insert(repository.clone(), phase),
            None => context.tree.phases.remove(repository),
        };
        if former != phase && phase != Some(Phase::Exclusive) {
            self.replan(&mut context.work_queue.unsorted);
        }
        former != phase
    }

    /// Has the names planned anew whose steps depend on the whole repository.
    pub(super) fn replan(&self, unsorted: &mut BTreeSet<Name>) {
        let folders: BTreeSet<&str> = self.unsettled.iter().flat_map(Name::ancestors).collect();
        unsorted.extend(folders.into_iter().map(Name::of_valid).chain(self.unsettled.iter().cloned()));
    }

    pub(super) fn is_moving_objects(&self, context: &Context<'_>) -> bool {
        let is_object = |name: &&Name| {
            !name.is_folder() && git::locate(name).is_some_and(|(_, role)| role == Role::Object)
        };
        self.unsettled.iter().filter(is_object).any(|name| context.has_work_within(name.as_str()))
    }

    pub(super) fn clear_journal(&mut self) {
        self.has_unsaved_notes |= !self.notes.journal.is_empty();
        self.notes.journal.clear();
    }

    fn drop_old_digests(&mut self, view: &View) {
        let in_rows = view
            .files
            .iter()
            .flat_map(|member| [member.hash_in_base(), member.hash_here(), member.hash_there()]);
        let needed: BTreeSet<_> =
            in_rows.chain(self.notes.journal.iter().map(|(_, hash)| *hash)).flatten().collect();
        // The notes on a repository that is gone leave the base.
        self.has_unsaved_notes |= needed.is_empty() && !self.notes.digests.is_empty();
        self.notes.digests.retain(|hash, _| needed.contains(hash));
    }

    /// A side that keeps its state keeps its objects: what the other side has deleted of them counts as new.
    fn move_objects(
        &self,
        view: &View,
        verdict: Verdict,
        presence: Presence,
        context: &mut Context<'_>,
    ) -> Option<Next> {
        let objects = &view.objects;
        let files = view.files.iter().filter(|member| member.base.is_some());
        let (revived, missing): (Vec<&Name>, _) = match verdict {
            Verdict::Send => {
                let files = files.filter(|member| !presence.there && member.there.is_none());
                let pruned = objects.pruned_there.iter().map(|(name, _)| name);
                (pruned.chain(files.map(|member| &member.name)).collect(), objects.new_here.first())
            }
            Verdict::Receive | Verdict::Conflict => {
                let files = files.filter(|member| !presence.here && member.here.is_none());
                let pruned = objects.pruned_here.iter().map(|(name, _)| name);
                (pruned.chain(files.map(|member| &member.name)).collect(), objects.new_there.first())
            }
            Verdict::Remove(_) => (Vec::new(), None),
        };
        revived.iter().for_each(|name| context.tree.set_base(name, None));
        let phase = (verdict == Verdict::Send).then_some(Phase::Uploading);
        if self.set_phase(&view.repository, context, phase) || !revived.is_empty() {
            return Some(Next::Yield);
        }
        let cause = RepositoryWait::Member(missing?.clone());
        // The objects wait for the record of their repository.
        let has_failed =
            [missing?, &view.repository].into_iter().any(|name| context.work_queue.troubles.has(name));
        Some(if has_failed { Next::Stuck(cause) } else { Next::Wait(cause, LOCK_PAUSE) })
    }

    /// The objects that this verdict would delete on the other side.
    fn find_missing_objects<'a>(&'a self, view: &'a View, verdict: Verdict) -> Option<MissingObjects<'a>> {
        let side = match verdict {
            Verdict::Send => Side::Here,
            Verdict::Receive => Side::There,
            Verdict::Conflict | Verdict::Remove(_) => return None,
        };
        Some(MissingObjects { view, notes: &self.notes, side })
    }

    /// `None` if all that matter have been read. A dry run downloads nothing.
    fn read_pack_lists(&self, view: &View, verdict: Verdict, context: &Context<'_>) -> Option<Work> {
        let missing = self.find_missing_objects(view, verdict)?;
        let lists: Vec<Member> = missing.list_new_pack_lists().into_iter().cloned().collect();
        let mut hashes = lists.iter().filter_map(|list| list.hash_on(missing.side));
        let is_readable = missing.side == Side::Here || !context.is_preview;
        let is_wanted = is_readable && hashes.any(|hash| !self.pack_lists.contains_key(&hash));
        is_wanted.then_some(Work::ReadPackLists(lists, missing.side))
    }

    /// Has the objects copied back that a side has lost. `None` if there are none.
    fn restore_lost_objects(&self, view: &View, verdict: Verdict, context: &mut Context<'_>) -> Option<Next> {
        let missing = self.find_missing_objects(view, verdict)?;
        let mut searches = missing.list_unexplained(context.tree, &self.pack_lists);
        if context.is_preview {
            searches.iter_mut().for_each(|search| search.stored.clear());
        }
        let is_answered = searches == self.packed.searches;
        if !is_answered && searches.iter().any(|search| !search.kept.is_empty()) {
            return Some(Next::Start(Work::SearchPacks(searches)));
        }
        let files = searches.iter().flat_map(|search| &search.missing).map(|(name, _)| name);
        let lost: Vec<&Name> =
            files.filter(|name| !is_answered || !self.packed.files.contains(*name)).collect();
        if lost.is_empty() {
            return None;
        }
        if missing.side == Side::Here {
            lost.iter().for_each(|name| context.tree.set_base(name, None));
            return Some(Next::Yield);
        }
        // Another laptop sends its pack list with the last of its deletions.
        if let Some(pause) =
            self.quiet.find_pause_after_transaction(context.now).filter(|_| !context.is_preview)
        {
            return Some(Next::Wait(RepositoryWait::Busy(Side::There), pause));
        }
        self.set_phase(&view.repository, context, Some(Phase::Repairing));
        Some(Next::Yield)
    }

    /// An object that the store refuses, as from a key that may only read, counts as new. So it holds up no other laptop's commit.
    fn end_repair(&self, view: &View, presence: Presence, context: &mut Context<'_>) -> Next {
        let lost = || view.objects.pruned_there.iter().map(|(name, _)| name).filter(|_| presence.there);
        if let Some(failed) = lost().find(|name| context.work_queue.troubles.is_retried(name)) {
            return Next::Stuck(RepositoryWait::Member(failed.clone()));
        }
        lost().for_each(|name| context.tree.set_base(name, None));
        self.set_phase(&view.repository, context, None);
        Next::Yield
    }

    /// `None` if both sides are at rest.
    fn await_rest(&mut self, view: &View, context: &mut Context<'_>) -> Option<Next> {
        let now = context.now;
        if view.lock_there.is_some() {
            return Some(wait_for_store(view, context));
        }
        let racy = || {
            let here = view.files.iter().filter_map(|member| Some((&member.name, member.here?)));
            // Each read of a split index touches its shared index, whose name is its checksum.
            here.filter(|(name, (_, content))| content.is_racy && !git::is_shared_index(name))
        };
        let is_young =
            racy().any(|(_, (file, content))| Content::read(content.hash, file, context.wall_clock).is_racy);
        let loss_pause = self.quiet.find_pause_here(now);
        if let Some(pause) = loss_pause.or_else(|| is_young.then_some(SHORT_PAUSE)) {
            return Some(Next::Wait(RepositoryWait::Busy(Side::Here), pause));
        }
        if racy().next().is_some() {
            context.touched.extend(racy().map(|(name, _)| name.clone()));
            return Some(Next::Yield);
        }
        if let Some(pause) = self.quiet.find_pause_there(view, now) {
            return Some(Next::Wait(RepositoryWait::Busy(Side::There), pause));
        }
        if view.find_last_version() > context.tree.followed().max(self.written) {
            return Some(Next::OutdatedThere);
        }
        if !context.has_work_within(view.repository.parent()) {
            self.lagging_since = None;
            return None;
        }
        let lag = (*self.lagging_since.get_or_insert(now) + LONGEST_LAG).saturating_sub(now);
        (!lag.is_zero()).then_some(Next::Lag(lag))
    }

    fn prepare_job(&mut self, view: View, verdict: Verdict, context: &mut Context<'_>) -> Next {
        let Some(mut scan) = self.scan.take() else {
            return Next::Start(Work::Scan(self.known.clone()));
        };
        if let Some(lock) = scan.locks.difference(&scan.own_locks).next() {
            return Next::Wait(RepositoryWait::LockedHere(lock.clone()), LOCK_PAUSE);
        }
        let outdated = scan.list_outdated(context.tree);
        if !outdated.is_empty() {
            context.touched.extend(outdated);
            return Next::OutdatedHere;
        }
        Rc::make_mut(&mut self.known).extend(std::mem::take(&mut scan.settled));
        // Only now is it certain that no new pack or pack list is still to be reported.
        if let Some(next) = self.restore_lost_objects(&view, verdict, context) {
            return next;
        }
        let differing = view.files.iter().filter(|member| member.differs());
        let journal: Vec<_> = match verdict {
            Verdict::Receive | Verdict::Remove(Side::Here) => differing
                .chain(view.find_head())
                .map(|member| (member.name.clone(), member.hash_there()))
                .collect(),
            Verdict::Send | Verdict::Conflict | Verdict::Remove(Side::There) => Vec::new(),
        };
        self.notes.journal.extend(journal);
        self.set_phase(&view.repository, context, Some(Phase::Exclusive));
        let deletions = list_deletions(&view, verdict, context);
        let known = self.known.clone();
        let notes = self.notes.clone();
        Next::Start(Work::Act(Box::new(Plan { verdict, view, scan, known, deletions, notes })))
    }
}

/// `None` if a repository may be removed from this side. A dry run moves nothing, so it does not wait for a move.
pub(super) fn check_removal(repository: &Name, side: Side, context: &Context<'_>) -> Option<Next> {
    if !context.work_queue.deletions(side).is_permitted(&git::name_head(repository.as_str())) {
        return Some(Next::Consent(side));
    }
    let hold = hold_removal(context.tree, repository, side).filter(|_| !context.is_preview)?;
    Some(Next::Hold(side, hold))
}

/// A single run hears of no change, so it lists the store again.
fn wait_for_store(view: &View, context: &mut Context<'_>) -> Next {
    context.wants_listing |= context.mode == Mode::Once && context.is_due;
    let cause =
        view.lock_there.clone().map_or(RepositoryWait::Busy(Side::There), RepositoryWait::LockedThere);
    Next::Wait(cause, QUIET)
}

fn list_deletions(view: &View, verdict: Verdict, context: &Context<'_>) -> Vec<(Name, u64)> {
    match verdict {
        Verdict::Send => view.objects.pruned_here.clone(),
        Verdict::Remove(Side::There) => {
            let files = view.files.iter().map(|member| &member.name);
            let state: BTreeSet<&Name> =
                files.chain(view.folders.iter().map(|folder| &folder.name)).collect();
            let others =
                context.tree.within(view.repository.as_str()).filter(|(name, _)| !state.contains(name));
            others.filter_map(|(name, row)| Some((name.clone(), row.record()?.version))).collect()
        }
        Verdict::Receive | Verdict::Conflict | Verdict::Remove(Side::Here) => Vec::new(),
    }
}
