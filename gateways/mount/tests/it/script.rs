//! A sequence of steps, each with a promised answer: drawn with the model alone, then run on new mounts.

use std::fmt;

use gossamer_in_process::Machine;

use crate::dice::{Dice, PATHS};
use crate::model::Model;
use crate::mounts::Mounts;
use crate::step::{Call, Side, Step};

const STEPS: usize = 150;
const MAX_SHRINK_RUNS: usize = 150;

pub(crate) struct Script(Vec<Step>);

/// The first step that was not answered as the model says.
pub(crate) struct Failure {
    index: usize,
    difference: String,
}

impl Script {
    /// It ends by closing all files, and inspecting all names from both sides.
    pub(crate) fn draw(seed: u64) -> Script {
        let mut dice = Dice::new(seed);
        let mut model = Model::new();
        let mut steps = Vec::new();
        let mut previous = None;
        while steps.len() < STEPS {
            let step = dice.draw_step(&model, previous);
            previous = model.predict(step).map(|_| step);
            steps.extend(previous);
        }
        steps.extend(model.list_open_files().into_iter().map(|(side, fd)| (side, Call::Close(fd))));
        for path in PATHS.into_iter().filter(|path| model.has_name(path)) {
            steps.extend(Side::BOTH.map(|side| (side, Call::Inspect(path))));
        }
        Script(steps)
    }

    pub(crate) fn of_steps(steps: &[Step]) -> Script {
        Script(steps.to_vec())
    }

    pub(crate) fn run(&self, machine: &Machine) -> Result<(), Failure> {
        let mut model = Model::new();
        let mut mounts = Mounts::start(machine);
        for (index, &step) in self.0.iter().enumerate() {
            let expected = model.predict(step).expect("every step of a script has a promised answer");
            let difference = match (mounts.take_step(step), expected) {
                (Ok(found), expected) if found == expected => continue,
                (Ok(Ok(found)), Ok(expected)) => found.describe_difference(&expected),
                (Ok(found), expected) => {
                    format!("found {:?}, expected {:?}", found.map(drop), expected.map(drop))
                }
                (Err(error), _) => format!("no answer: {error:#}"),
            };
            return Err(Failure { index, difference });
        }
        Ok(())
    }

    /// Leaves out the steps that a failure does not need: first long runs of them, then ever shorter ones.
    pub(crate) fn shrink(mut self, machine: &Machine, mut failure: Failure) -> (Script, Failure) {
        let mut length = failure.index.div_ceil(2);
        let mut end = failure.index;
        for _ in 0..MAX_SHRINK_RUNS {
            if end == 0 && length <= 1 {
                break;
            } else if end == 0 {
                length = length.div_ceil(2);
                end = failure.index;
            }
            let start = end.saturating_sub(length);
            let shorter = Script::keep_promised([&self.0[..start], &self.0[end..=failure.index]].concat());
            if let Err(still) = shorter.run(machine) {
                self = shorter;
                failure = still;
            }
            end = start.min(failure.index);
        }
        self.0.truncate(failure.index + 1);
        (self, failure)
    }

    fn keep_promised(mut steps: Vec<Step>) -> Script {
        let mut model = Model::new();
        steps.retain(|step| model.predict(*step).is_some());
        Script(steps)
    }
}

impl fmt::Display for Script {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|step| writeln!(out, "    {step:?},"))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "step {}:\n{}", self.index + 1, self.difference)
    }
}
