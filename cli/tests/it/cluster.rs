//! A cluster of the program under test, on loopback.

use std::ops::{Deref, DerefMut};

pub(crate) use gossamer_testbed::{WAIT_TIMEOUT, Who, address, wait, wait_lasting};
use serde_json::Value;

use crate::program::{CommandResult, PROGRAM};

/// A [`gossamer_testbed::Cluster`], to which test modules add their own helper methods.
pub(crate) struct Cluster(gossamer_testbed::Cluster);

impl Cluster {
    /// Starts a queue server and `nodes` nodes; waits until as many of them vote as an odd number of voters allows.
    pub(crate) fn start(nodes: usize) -> Self {
        Self::tuned(1, nodes, &[])
    }

    /// Starts a cluster like [`Cluster::start`], with several queue servers and with options for every node.
    pub(crate) fn tuned(queues: usize, nodes: usize, tuning: &[&str]) -> Self {
        Cluster(gossamer_testbed::Cluster::start(PROGRAM, queues, nodes, tuning))
    }

    /// Starts queue servers, but no nodes yet.
    pub(crate) fn empty(queues: usize, tuning: &[&str]) -> Self {
        Cluster(gossamer_testbed::Cluster::empty(PROGRAM, queues, tuning))
    }

    /// The output of `status --json`, as soon as there is a leader: on a busy machine there may be none for a moment.
    #[track_caller]
    pub(crate) fn status(&self) -> Value {
        self.wait("a leader", || {
            let ran = self.run(&["status", "--json"]);
            (ran.code == 0).then(|| ran.json().remove(0))
        })
    }

    /// Runs a command that the cluster cannot carry out, and expects the queue server to say so. If a busy machine delays that answer, the
    /// command runs again.
    #[track_caller]
    pub(crate) fn unavailable(&self, args: &[&str]) -> CommandResult {
        self.wait("the queue server to say why", || {
            Some(self.run(args).exit(5)).filter(|ran| !ran.stderr.contains("no answer so far"))
        })
    }
}

impl Deref for Cluster {
    type Target = gossamer_testbed::Cluster;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}
