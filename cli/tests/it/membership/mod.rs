//! Which nodes vote: settings, removed nodes, and replaced voters.

mod copied_folder;
mod generations;
mod machine_names;
mod remove;
mod replaced;
mod settings;
mod tree;
mod wrong_clock;

use crate::cluster::{Cluster, Who};

impl Cluster {
    /// The sorted ids of the voters according to the leader; None during a change of voters, or without a leader.
    fn voters(&self) -> Option<Vec<u64>> {
        let status = self.run(&["status", "--json"]).json().pop()?;
        status["leader"].as_u64()?;
        let ids: Vec<u64> = status["voter_ids"].as_array()?.iter().filter_map(|id| id.as_u64()).collect();
        (ids.len() % 2 == 1).then_some(ids)
    }

    /// Waits until there are this many voters; returns their ids.
    #[track_caller]
    fn wait_voters_count(&self, count: usize) -> Vec<u64> {
        self.wait(&format!("{count} voters"), || self.voters().filter(|voters| voters.len() == count))
    }

    /// Waits until the voters are exactly the nodes at these positions.
    #[track_caller]
    fn wait_voters_are(&self, positions: &[usize]) {
        let mut expected: Vec<u64> = positions.iter().map(|position| self.id(*position)).collect();
        expected.sort_unstable();
        self.wait(&format!("{expected:?} to be the voters"), || (self.voters()? == expected).then_some(()));
    }

    /// Kills the process of a removed node. It may have exited by itself already.
    fn kill_removed(&mut self, who: Who) {
        self.kill(who);
    }

    /// The ids of all members that `status` lists.
    fn members(&self) -> Vec<u64> {
        let status = self.run(&["status", "--json"]).json().pop().unwrap();
        let ids =
            ["voter_ids", "replica_ids"].into_iter().flat_map(|key| status[key].as_array().unwrap().clone());
        ids.filter_map(|id| id.as_u64()).collect()
    }
}
