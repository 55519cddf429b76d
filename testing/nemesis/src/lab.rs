//! Hosts on a LAN of network namespaces, code that runs on them, and faults of their network.

mod firewall;
mod host_runtime;
mod packets;

pub use firewall::Firewall;
pub use gossamer_testbed::lab::{Host, Lab, Process};
pub use host_runtime::HostRuntime;
pub use packets::{Impairment, PacketCounts};
