//! What a user does. Each kind of step is one type, which says how it is drawn, what the manual promises for it, and how it is performed.
//!
//! # Layout
//! - [`files`]: put, copy, move, remove; [`transactions`]: several of them at once
//! - [`programs`]: what programs do in a mount; [`undo`], [`rollback`]: the ways back
//! - [`sharing`]: links and rights; [`inboxes`]: links for uploads; [`laptop`]: a paired folder
//! - [`backups`]: jobs, disks and restores; [`hard_links`]; [`quotas`]; [`full`]; [`beside`]; [`kept`]: journeys that are written out

mod backups;
mod beside;
mod files;
pub(crate) mod full;
mod hard_links;
mod inboxes;
pub(crate) mod kept;
mod laptop;
mod programs;
mod quotas;
mod rollback;
mod sharing;
mod transactions;
mod undo;

use std::fmt::Debug;
use std::iter::repeat_n;
use std::rc::Rc;

use anyhow::Result;

use crate::dice::Dice;
use crate::drivers::Site;
use crate::model::Model;
use crate::promise::Promise;

pub(crate) trait Step: Debug {
    /// Chooses the details. `None` if there is nothing to choose from.
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self>
    where
        Self: Sized;

    /// Changes the model as the manual says. `None` if the step makes no sense in this state, or its result is not promised.
    fn predict(&self, model: &mut Model) -> Option<()>;

    /// Does it on the machine. The models are those before and after the step, for judging what an operation reports.
    fn perform(&self, site: &mut Site, before: &Model, after: &Model) -> Result<()>;

    /// What is broken if the files are wrong afterwards.
    fn promise(&self) -> Promise {
        Promise::SameFiles
    }
}

/// Each journey dwells on one theme, so that rare sequences come up within few seeds. It has the steps of the others, too.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Theme {
    Undo,
    Sharing,
    Backups,
}

impl Theme {
    pub(crate) fn of_seed(seed: u64) -> Theme {
        const TURNS: [Theme; 4] = [Theme::Undo, Theme::Sharing, Theme::Backups, Theme::Undo];
        TURNS[(seed % TURNS.len() as u64) as usize]
    }
}

type Draw = fn(&mut Dice, &Model) -> Option<Rc<dyn Step>>;

/// All kinds of steps, with their weights in the themes undo, sharing and backups.
const KINDS: &[(Draw, [usize; 3])] = &[
    (draw_kind::<files::Put>, [5, 8, 4]),
    (draw_kind::<files::Copy>, [1, 2, 1]),
    (draw_kind::<files::Move>, [3, 5, 1]),
    (draw_kind::<files::Remove>, [4, 7, 2]),
    (draw_kind::<transactions::Transact>, [4, 4, 2]),
    (draw_kind::<programs::Save>, [12, 8, 4]),
    (draw_kind::<programs::ChangeMode>, [2, 1, 1]),
    (draw_kind::<programs::Commit>, [4, 1, 1]),
    (draw_kind::<undo::Mark>, [3, 1, 1]),
    (draw_kind::<undo::UndoFile>, [8, 4, 1]),
    (draw_kind::<undo::UndoDeletions>, [5, 2, 1]),
    (draw_kind::<undo::UndoChanges>, [7, 2, 1]),
    (draw_kind::<rollback::RollBack>, [5, 2, 1]),
    (draw_kind::<sharing::MoveWithRights>, [0, 4, 1]),
    (draw_kind::<sharing::Link>, [1, 7, 2]),
    (draw_kind::<sharing::Grant>, [1, 3, 1]),
    (draw_kind::<inboxes::OpenInbox>, [0, 2, 0]),
    (draw_kind::<inboxes::GuestUpload>, [0, 5, 0]),
    (draw_kind::<backups::BackUp>, [1, 1, 8]),
    (draw_kind::<backups::SetPolicy>, [0, 0, 4]),
    (draw_kind::<backups::SwapDisks>, [0, 0, 1]),
    (draw_kind::<backups::Restore>, [1, 1, 2]),
    (draw_kind::<backups::Rehearse>, [0, 0, 3]),
];

pub(crate) fn draw(dice: &mut Dice, theme: Theme, model: &Model) -> Option<Rc<dyn Step>> {
    // Most ways back need a moment.
    if model.moments.is_empty() && dice.is_one_in(3) {
        return draw_kind::<undo::Mark>(dice, model);
    }
    let weighted = KINDS.iter().flat_map(|(draw, weights)| repeat_n(draw, weights[theme as usize]));
    dice.pick(weighted)?(dice, model)
}

fn draw_kind<S: Step + 'static>(dice: &mut Dice, model: &Model) -> Option<Rc<dyn Step>> {
    Some(Rc::new(S::draw(dice, model)?))
}
