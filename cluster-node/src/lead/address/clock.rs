//! The time on which the voters agree, to within what matters for a certificate.

use gossamer_proto::v1::NodeReport;

/// Clocks that are this close agree.
const TOLERANCE_MS: u64 = 24 * 3600 * 1000;

/// The median of the voters' clocks. If some are silent, a majority of all has to agree with it: of two clocks, either may be wrong.
pub(super) fn agreed_ms(voters: &[u64], reports: &[NodeReport]) -> Option<u64> {
    let mut times: Vec<u64> =
        reports.iter().filter(|it| voters.contains(&it.id)).map(|it| it.unix_ms).collect();
    times.sort_unstable();
    let median = *times.get(times.len() / 2)?;
    let agreeing = times.iter().filter(|time| time.abs_diff(median) <= TOLERANCE_MS).count();
    (times.len() == voters.len() || agreeing > voters.len() / 2).then_some(median)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One wrong clock never decides, not even while another voter is away.
    #[test]
    fn outvoted() {
        let agreed = |days: &[u64]| {
            let report = |(id, day)| NodeReport { id, unix_ms: day * TOLERANCE_MS, ..NodeReport::default() };
            let reports: Vec<_> = (1..).zip(days.iter().copied()).map(report).collect();
            agreed_ms(&[1, 2, 3], &reports).map(|ms| ms / TOLERANCE_MS)
        };
        assert_eq!([agreed(&[90, 0, 50]), agreed(&[50, 50]), agreed(&[50, 50, 90, 90, 90])], [Some(50); 3]);
        assert_eq!([agreed(&[50, 90]), agreed(&[50]), agreed(&[])], [None; 3]);
    }
}
