//! Decides which runs are merged.

/// If there are more runs than this, some are merged. Each run is one more place in which to search for a row.
const MAX_RUNS: usize = 12;
/// All runs are merged once more than one in this many rows is a tombstone. By then, half of the files are gone. Scans have to skip
/// tombstones, and the rows that they hide take space. The merge leaves no tombstone.
const ROWS_PER_TOMBSTONE: u64 = 3;

/// Returns whether all runs should be merged because many of their rows were removed.
pub(super) fn is_sparse(rows: u64, removed: u64) -> bool {
    removed * ROWS_PER_TOMBSTONE > rows
}

/// Returns the first of the runs to be merged; all newer runs are merged with it. `None` if there are few enough runs, or if even the two
/// newest together exceed `room` bytes. `runs` holds the size of each run, oldest first.
///
/// The two newest runs are merged. Older runs join them, newest first, until one is larger than all newer runs together. So a row is
/// rewritten only along with at least as many newer rows, and a large run stays as it is while a few rows are written now and then.
pub(super) fn merged_from(runs: &[u64], room: u64) -> Option<usize> {
    let newest = runs.len().checked_sub(2).filter(|_| runs.len() > MAX_RUNS)?;
    let mut bytes: u64 = runs[newest..].iter().sum();
    if bytes > room {
        return None;
    }
    let older = runs[..newest].iter().rev().take_while(|run| {
        let joins = **run <= bytes && **run <= room - bytes;
        bytes += if joins { **run } else { 0 };
        joins
    });
    Some(newest - older.count())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// However many runs are written, few are left, and each row is rewritten only a few times, even if small runs follow large ones.
    #[test]
    fn few_are_left() {
        for (large, small, most) in [(50, 0, 1), (1000, 0, 3), (5000, 0, 4), (300, 20_000, 3)] {
            let (mut runs, mut rewritten) = (Vec::new(), 0);
            for written in std::iter::repeat_n(1000, large).chain(std::iter::repeat_n(1, small)) {
                runs.push(written);
                if let Some(from) = merged_from(&runs, u64::MAX) {
                    let merged = runs[from..].iter().sum();
                    rewritten += merged;
                    runs.splice(from.., [merged]);
                }
                assert!(runs.len() <= MAX_RUNS);
            }
            assert!(rewritten <= most * runs.iter().sum::<u64>(), "{large}, {small}: {rewritten}");
        }
    }

    /// Only as many runs are merged as there is room for.
    #[test]
    fn within_the_room() {
        let runs = [1000; MAX_RUNS + 1];
        for (room, from) in
            [(1999, None), (2000, Some(MAX_RUNS - 1)), (5500, Some(MAX_RUNS - 4)), (u64::MAX, Some(0))]
        {
            assert_eq!(merged_from(&runs, room), from, "{room}");
        }
    }
}
