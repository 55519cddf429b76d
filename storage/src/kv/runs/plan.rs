//! Decides which runs are merged.

use crate::kv::packed::RowRef;

/// If there are more runs than this, some are merged. Each run is one more place in which to search for a row.
const MAX_RUNS: usize = 12;
/// All runs are merged once more than one in this many rows is a tombstone. By then, half of the files are gone. Scans have to skip
/// tombstones, and the rows that they hide take space. The merge leaves no tombstone.
const ROWS_PER_TOMBSTONE: u64 = 3;
/// The kinds of rows that listings scan: files, S3 versions and old records. Their tombstones are also counted by themselves, because
/// deleting a file adds more rows of other kinds than it removes.
const LISTED_KINDS: [u8; 3] = *b"fnw";
/// The tombstones of one kind are worth a merge that rewrites this many rows for each of them.
const MERGED_ROWS_PER_TOMBSTONE: u64 = 16;

/// Counts rows and tombstones: of each of the [`LISTED_KINDS`], and last of all other kinds.
#[derive(Clone, Copy, Default)]
pub(super) struct Census([Count; LISTED_KINDS.len() + 1]);

#[derive(Clone, Copy, Default)]
struct Count {
    rows: u64,
    tombstones: u64,
}

impl Census {
    pub(super) fn from_words(words: &[u64]) -> Option<Self> {
        let counts: [[u64; 2]; LISTED_KINDS.len() + 1] = words.as_chunks().0.try_into().ok()?;
        Some(Census(counts.map(|[rows, tombstones]| Count { rows, tombstones })))
    }

    pub(super) fn to_words(self) -> [[u64; 2]; LISTED_KINDS.len() + 1] {
        self.0.map(|count| [count.rows, count.tombstones])
    }

    pub(super) fn tombstones(self) -> u64 {
        Count::sum(self.0.into_iter()).tombstones
    }

    pub(super) fn note(&mut self, (key, value): RowRef<'_>) {
        let kind = LISTED_KINDS.iter().position(|kind| key.first() == Some(kind));
        let count = &mut self.0[kind.unwrap_or(LISTED_KINDS.len())];
        count.rows += 1;
        count.tombstones += u64::from(value.is_none());
    }
}

impl Count {
    fn sum(counts: impl Iterator<Item = Count>) -> Count {
        counts.fold(Count::default(), |sum, it| Count {
            rows: sum.rows + it.rows,
            tombstones: sum.tombstones + it.tombstones,
        })
    }

    fn is_sparse(self) -> bool {
        self.tombstones * ROWS_PER_TOMBSTONE > self.rows
    }
}

/// Returns whether all runs should be merged because many of their rows were removed.
pub(super) fn is_sparse(runs: &[Census]) -> bool {
    let all = Count::sum(runs.iter().flat_map(|run| run.0));
    let mut listed = (0..LISTED_KINDS.len()).map(|kind| Count::sum(runs.iter().map(|run| run.0[kind])));
    all.is_sparse()
        || listed.any(|kind| kind.is_sparse() && kind.tombstones * MERGED_ROWS_PER_TOMBSTONE > all.rows)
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
