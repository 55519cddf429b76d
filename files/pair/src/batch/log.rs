//! Collects what the steps of one batch have done, and what has to be flushed before that may be saved.

use std::cell::RefCell;

use super::{Halt, Outcome};
use crate::plan::{Fact, StepError};
use crate::{FolderError, Name, StoreError, Trouble};

/// Why a step has ended early.
#[derive(Debug)]
pub(crate) enum Failure {
    /// It concerns this name alone.
    StepError(StepError),
    Halt(Halt),
}

pub(crate) const CHANGED: Failure = Failure::StepError(StepError::Changed);

impl From<Trouble> for Failure {
    fn from(trouble: Trouble) -> Failure {
        Failure::StepError(StepError::Trouble(trouble))
    }
}

impl From<Halt> for Failure {
    fn from(halt: Halt) -> Failure {
        Failure::Halt(halt)
    }
}

impl From<FolderError> for Failure {
    fn from(error: FolderError) -> Failure {
        match error {
            FolderError::Missing | FolderError::Occupied => CHANGED,
            FolderError::Link(link) => Trouble::Link(link).into(),
            FolderError::Failed(why) => Trouble::Failed(why).into(),
        }
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Failure {
        match error {
            StoreError::Changed | StoreError::Uncertain(_) | StoreError::Gap => CHANGED,
            StoreError::Denied(why) => Trouble::Denied(why).into(),
            StoreError::Unsupported(why) => Trouble::Unsupported(why).into(),
            StoreError::Link(link) => Trouble::Link(link).into(),
            StoreError::Locked(name) => Trouble::Database { name, cause: crate::Wait::LockedThere }.into(),
            StoreError::Failed(why) => Trouble::Failed(why).into(),
            StoreError::Unreachable(_) | StoreError::LoggedOut(_) => Failure::Halt(error.into()),
        }
    }
}

#[derive(Default)]
pub(super) struct Log {
    facts: RefCell<Vec<Fact>>,
    unflushed: RefCell<Vec<Name>>,
    halt: RefCell<Option<Halt>>,
}

impl Log {
    pub(super) fn note(&self, facts: impl IntoIterator<Item = Fact>) {
        for fact in facts {
            // Also for an upload: after a power cut, an unflushed file could be empty, which would look like an edit.
            if let Fact::Base(name, _)
            | Fact::Deleted(name, _)
            | Fact::Wrote(name, _)
            | Fact::InTrash(name, _)
            | Fact::Touched(name) = &fact
            {
                let mut unflushed = self.unflushed.borrow_mut();
                if unflushed.last() != Some(name) {
                    unflushed.push(name.clone());
                }
            }
            self.facts.borrow_mut().push(fact);
        }
    }

    /// Notes a failure, or passes on the result.
    pub(super) fn check<T>(&self, name: &Name, result: Result<T, Failure>) -> Option<T> {
        match result {
            Ok(value) => return Some(value),
            Err(Failure::StepError(error)) => self.note([Fact::Failed(name.clone(), error)]),
            Err(Failure::Halt(halt)) => self.halt(halt),
        }
        None
    }

    pub(super) fn halt(&self, halt: Halt) {
        self.halt.borrow_mut().get_or_insert(halt);
    }

    pub(super) fn is_halted(&self) -> bool {
        self.halt.borrow().is_some()
    }

    /// Also returns the names to be flushed.
    pub(super) fn close(self) -> (Outcome, Vec<Name>) {
        (
            Outcome { facts: self.facts.into_inner(), halt: self.halt.into_inner() },
            self.unflushed.into_inner(),
        )
    }
}
