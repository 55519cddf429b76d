//! Tests of the cluster, the tree and drip under simulated faults.

mod simulation;
