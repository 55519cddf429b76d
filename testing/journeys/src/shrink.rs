//! Leaves out the steps that a failure does not need: first large parts of the journey, then ever smaller ones.

use crate::journey::{Failure, Journey};

/// Each attempt starts a machine.
const MAX_ATTEMPTS: usize = 80;

/// Returns a part of the journey that breaks the same promise.
pub(crate) fn shrink(journey: &Journey, failure: Failure) -> (Journey, Failure) {
    let mut shortest = (cut_after(journey, &failure), failure);
    let mut part_length = shortest.0.numbers().len().div_ceil(2);
    let mut kept_length = 0;
    for _ in 0..MAX_ATTEMPTS {
        let mut numbers = shortest.0.numbers();
        // The last step is the one that fails.
        let removable = numbers.len().saturating_sub(1);
        if kept_length >= removable {
            if part_length <= 1 || removable == 0 {
                break;
            }
            part_length = part_length.div_ceil(2);
            kept_length = 0;
        }
        numbers.drain(kept_length..removable.min(kept_length + part_length));
        let shorter = shortest.0.select(&numbers);
        match shorter.take() {
            Err(failure) if failure.promise == shortest.1.promise => {
                shortest = (cut_after(&shorter, &failure), failure);
            }
            _ => kept_length += part_length,
        }
    }
    shortest
}

fn cut_after(journey: &Journey, failure: &Failure) -> Journey {
    journey.select(&Vec::from_iter(1..=failure.step))
}
