//! What a change of the setting `copies` means for capacity and safety.
//!
//! # What it does not guarantee
//! - The figures follow from the last reports of the machines. The leader decides whether the change is possible.

use gossamer_client::{Client, Kind, best_informed, is_incomplete};
use gossamer_proto::placement::{Copies, capacity_bytes, check_machines, for_uploads};
use gossamer_proto::report::outage::replicas;
use gossamer_proto::v1::{Description, Duty, NodeReport, PlacedNode};

use crate::Error;
use crate::text::size;

/// A change of the setting `copies`, before it is made.
pub(super) struct CopiesChange {
    before: Copies,
    after: Copies,
    /// The machines on which large files can be placed.
    nodes: Vec<PlacedNode>,
    /// Of large files, each counted once.
    used_bytes: u64,
    /// Whether the cluster may have further machines.
    is_incomplete: bool,
    /// Whether some members do not count because they do not answer.
    has_silent_members: bool,
}

impl CopiesChange {
    /// Asks the cluster for its machines. `before` and `after` are values of the setting.
    pub(super) async fn plan(client: &Client, before: u64, after: u64) -> Result<CopiesChange, Error> {
        Ok(CopiesChange::of(&client.describe().await?, decode(before)?, decode(after)?))
    }

    fn of(description: &Description, before: Copies, after: Copies) -> CopiesChange {
        let reports = list_members(description);
        let shares = reports.iter().filter_map(|report| report.share.as_ref());
        let assigned_bytes = shares.map(|share| share.assigned_bytes).max().unwrap_or(0);
        let spread = best_informed(description).and_then(|best| best.spread.as_ref());
        let members =
            best_informed(description).map_or(0, |best| best.voters.len()) + replicas(description).len();
        CopiesChange {
            has_silent_members: reports.len() < members,
            before,
            after,
            nodes: reports.into_iter().filter_map(place).collect(),
            used_bytes: spread.map_or(assigned_bytes, |spread| spread.used_bytes),
            is_incomplete: is_incomplete(description),
        }
    }

    /// What the user should know, one line each. Empty if nothing changes, or if the machines do not suffice.
    pub(super) fn consequences(&self) -> Vec<String> {
        if self.before == self.after || check_machines(self.after, &self.nodes).is_err() {
            return Vec::new();
        }
        let mut lines = vec![
            format!("before, with {}", self.describe(self.before)),
            format!("after, with {}", self.describe(self.after)),
        ];
        if let Copies::Parity { data, parity } = self.after {
            let whole = Copies::Whole(parity + 1);
            if self.measure_capacity(whole) > self.measure_capacity(self.after) {
                lines.push(format!("whole copies would hold more, with {}", self.describe(whole)));
            }
            lines.push(format!(
                "no machine has a large file by itself: it takes {data} to read or rescue one"
            ));
        }
        if (1..=self.measure_capacity(self.after)).contains(&self.used_bytes) {
            lines.push(format!(
                "{} of large files are converted in the background",
                size::bytes(self.used_bytes)
            ));
        }
        lines
    }

    /// What the user has to agree to. Nothing if the files stay whole and on at least as many machines. Fails instead of asking for a
    /// change that the machines rule out.
    pub(super) fn question(&self) -> Result<Option<String>, Error> {
        let fatal = self.after.survives().map_or(0, |machines| machines + 1);
        let what = match self.after {
            _ if self.before == self.after => return Ok(None),
            Copies::All => return Ok(None),
            Copies::Whole(_) if self.before.survives().is_some_and(|before| before < fatal) => {
                return Ok(None);
            }
            Copies::Whole(copies) => format!("keep only {copies} copies of large files"),
            Copies::Parity { .. } => format!("store large files as {} pieces", self.after),
        };
        if !self.is_incomplete
            && let Err(why) = check_machines(self.after, &self.nodes)
        {
            let advice = if self.has_silent_members { "; start the unreachable machines" } else { "" };
            return Err(Error::new(Kind::Refused, format!("{why}{advice}; nothing was changed")));
        }
        Ok(Some(format!("{what}, so that losing {fatal} machines at once loses most of them")))
    }

    fn describe(&self, copies: Copies) -> String {
        let machines = self.nodes.iter().filter(|node| node.takes_shards()).count();
        let spare = machines.saturating_sub(copies.data_pieces());
        let loss = match copies.survives().map_or(spare, |survives| survives.min(spare)) {
            0 => "no machine".to_owned(),
            1 => "1 machine".to_owned(),
            count => format!("{count} machines"),
        };
        let capacity = size::bytes(self.measure_capacity(copies));
        format!("copies {copies}: capacity {capacity}, files survive the loss of {loss}")
    }

    fn measure_capacity(&self, copies: Copies) -> u64 {
        if copies != Copies::All {
            return for_uploads(capacity_bytes(copies, &self.nodes));
        }
        let holders = self.nodes.iter().filter(|node| node.takes_shards());
        holders.map(|node| node.space_bytes).min().unwrap_or(0)
    }
}

fn decode(value: u64) -> Result<Copies, Error> {
    Copies::from_setting(value).ok_or_else(|| {
        Error::new(Kind::Refused, "this version does not know the cluster's `copies`: upgrade it")
    })
}

/// The last reports of the members that answer or have shards, by id.
fn list_members(description: &Description) -> Vec<&NodeReport> {
    let Some(best) = best_informed(description) else { return Vec::new() };
    let members = [best.voters.clone(), replicas(description)].concat();
    let has_shards = |id| best.spread.as_ref().is_some_and(|spread| spread.assignees.contains(&id));
    let mut reports = Vec::new();
    for node in &description.nodes {
        let Some(report) = &node.report else { continue };
        if members.contains(&report.id) && (node.connected || has_shards(report.id)) {
            reports.push(report);
        }
    }
    reports.sort_by_key(|report| report.id);
    reports
}

fn place(report: &NodeReport) -> Option<PlacedNode> {
    let share = report.share.as_ref()?;
    let duty = match share.duty() {
        Duty::Draining => Duty::Draining,
        _ if share.is_arbiter => Duty::Arbiter,
        _ => Duty::Data,
    };
    let zone = share.zone.clone();
    Some(PlacedNode { id: report.id, space_bytes: share.space_bytes, zone, duty: duty.into() })
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{NodeState, ShareReport};

    use super::*;

    /// Machines with so many TiB, each of which stores half a TiB.
    fn describe_cluster(tebibytes: &[u64]) -> Description {
        let state = |(id, tebibytes): (u64, &u64)| {
            let share = ShareReport {
                space_bytes: tebibytes << 40,
                assigned_bytes: 1 << 39,
                ..ShareReport::default()
            };
            let report = NodeReport { id, leading: id == 1, share: Some(share), ..NodeReport::default() };
            NodeState { report: Some(report), age_ms: 0, connected: true }
        };
        let mut nodes: Vec<NodeState> = (1..).zip(tebibytes).map(state).collect();
        for report in nodes.iter_mut().filter_map(|node| node.report.as_mut()) {
            report.voters = (1..=tebibytes.len() as u64).collect();
        }
        Description { cluster_id: vec![7; 16].into(), nodes, ..Description::default() }
    }

    fn plan(tebibytes: &[u64], before: &str, after: &str) -> CopiesChange {
        CopiesChange::of(&describe_cluster(tebibytes), before.parse().unwrap(), after.parse().unwrap())
    }

    #[test]
    fn parity_doubles_the_capacity_of_three_machines() {
        assert_eq!(
            plan(&[8; 3], "all", "2+1").consequences(),
            [
                "before, with copies all: capacity 8.0 TiB, files survive the loss of 2 machines",
                "after, with copies 2+1: capacity 15.5 TiB, files survive the loss of 1 machine",
                "no machine has a large file by itself: it takes 2 to read or rescue one",
                "512.0 GiB of large files are converted in the background",
            ]
        );
    }

    #[test]
    fn whole_copies_hold_more_on_uneven_machines() {
        let lines = plan(&[8, 4, 2, 2, 1], "2+1", "3+2").consequences();
        assert_eq!(
            lines[1],
            "after, with copies 3+2: capacity 2.9 TiB, files survive the loss of 2 machines"
        );
        assert!(
            lines[2].starts_with("whole copies would hold more, with copies 3: capacity 4.4 TiB"),
            "{lines:?}"
        );
    }

    #[test]
    fn only_parity_and_fewer_copies_need_consent() {
        for (before, after, is_asked) in [
            ("all", "3", true),
            ("3", "2", true),
            ("2", "3", false),
            ("2", "all", false),
            ("2", "2+1", true),
            ("2+1", "3+2", true),
            ("2+1", "2+1", false),
            ("2+1", "2", false),
            ("3+2", "2", true),
            ("3+2", "all", false),
        ] {
            assert_eq!(
                plan(&[8; 5], before, after).question().unwrap().is_some(),
                is_asked,
                "{before} to {after}"
            );
        }
        assert_eq!(plan(&[8; 4], "all", "3+2").question().unwrap_err().kind, Kind::Refused);
    }

    #[test]
    fn a_machine_that_is_down_has_to_be_started() {
        let mut description = describe_cluster(&[8; 3]);
        description.nodes[2].connected = false;
        let change = CopiesChange::of(&description, Copies::All, Copies::Parity { data: 2, parity: 1 });
        let refusal = change.question().unwrap_err().to_string();
        assert!(refusal.contains("start the unreachable machines"), "{refusal}");
    }

    #[test]
    fn files_that_do_not_fit_are_not_converted() {
        let change = CopiesChange { used_bytes: 15 << 40, ..plan(&[8; 3], "2+1", "2") };
        assert_eq!(change.consequences().len(), 2);
    }
}
