//! The known bugs that the journeys have to find. They show that a check fails when its rule is taken out of the product.

use std::ops::Range;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use gossamer_world::known_bug::{self, KnownBug};

use crate::journey::Journey;
use crate::promise::Promise;
use crate::steps::Theme;

/// A bug counts as found only if it breaks this promise.
#[derive(Clone, Copy)]
pub(crate) struct Sought {
    pub(crate) bug: KnownBug,
    breaks: Promise,
    /// Only the seeds of this theme are tried.
    theme: Theme,
}

const ALL: [Sought; 8] = [
    Sought { bug: KnownBug::UnfinishedSaveIsPrevious, breaks: Promise::PreviousSave, theme: Theme::Undo },
    Sought {
        bug: KnownBug::UnfinishedSaveIsFirstState,
        breaks: Promise::StateBeforeChanges,
        theme: Theme::Undo,
    },
    Sought { bug: KnownBug::JournalsRevived, breaks: Promise::DeletedFilesReturn, theme: Theme::Undo },
    Sought {
        bug: KnownBug::AddedFilesUncounted,
        breaks: Promise::DifferencesAreReported,
        theme: Theme::Undo,
    },
    Sought {
        bug: KnownBug::RollbackKeepsAddedFiles,
        breaks: Promise::RollbackEqualsMoment,
        theme: Theme::Undo,
    },
    Sought { bug: KnownBug::BackupsOrderedByIndex, breaks: Promise::NewestBackup, theme: Theme::Backups },
    Sought { bug: KnownBug::RetentionForgotten, breaks: Promise::Retention, theme: Theme::Backups },
    Sought { bug: KnownBug::LinkOutlivesFile, breaks: Promise::NoOtherAccess, theme: Theme::Sharing },
];

pub(crate) fn parse(name: &str) -> Result<Sought> {
    let found = ALL.into_iter().find(|sought| format!("{:?}", sought.bug) == name);
    found.with_context(|| format!("the journeys look for {:?}", ALL.map(|sought| sought.bug)))
}

/// Looks for each bug in a process of its own, because a bug stays once it is back.
pub(crate) fn find_all(seeds: &Range<u64>) -> Result<()> {
    let program = std::env::current_exe()?;
    let search = |Sought { bug, .. }| {
        let arguments = ["bugs", &format!("{seeds:?}"), "--bug", &format!("{bug:?}")];
        (bug, Command::new(&program).args(arguments).spawn())
    };
    let mut missed = Vec::new();
    for (bug, process) in ALL.map(search) {
        if !process?.wait()?.success() {
            missed.push(bug);
        }
    }
    ensure!(missed.is_empty(), "not found: {missed:?}");
    Ok(())
}

impl Sought {
    /// Puts the bug back, and takes journeys until one finds it.
    pub(crate) fn find(self, seeds: Range<u64>) -> Result<()> {
        known_bug::bring_back(self.bug);
        for seed in seeds.clone().filter(|seed| Theme::of_seed(*seed) == self.theme) {
            if let Err(failure) = Journey::draw(seed).take()
                && failure.promise == self.breaks
            {
                println!("{:?}: found by seed {seed}, {failure}", self.bug);
                return Ok(());
            }
        }
        bail!("{:?} is not found by the seeds {seeds:?}", self.bug)
    }
}
