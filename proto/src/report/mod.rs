//! Reads what nodes report of themselves. [`health`](crate::health) judges the cluster by it.
//!
//! # Layout
//! - [`outage`]: what a cluster without a leader lacks; [`standing`]: what a starting server still waits for
//! - [`outdated`]: a cluster that is too old for this program; [`far`]: far replicas
//! - [`disk`]: whether a node can store; `usage`: what a bucket holds; [`machine_names`]: the host names of nodes
//! - [`redundancy`]: the arrays below its disks; `spread`: what the placement moves or converts
//! - [`backup`]: backup jobs; [`smb`]: how shares are served; [`application`]: programs in exclusive mounts; [`relays`]: MQTT relays

pub mod application;
pub mod backup;
pub mod disk;
pub mod far;
pub mod machine_names;
pub mod outage;
pub mod outdated;
pub mod redundancy;
pub mod relays;
pub mod smb;
mod spread;
pub mod standing;
mod usage;
