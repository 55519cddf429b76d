//! How nodes reach each other.
//!
//! # Layout
//! - [`peers`]: addresses of the other nodes, and connections to them; [`own_address`]: where others reach this node
//! - `service`: the port for small calls between nodes
//! - [`reported_queues`]: queue servers that other nodes report
//! - `data_ports`: checks that the data ports of other nodes can be reached

pub(crate) mod data_ports;
pub mod own_address;
pub mod peers;
pub mod reported_queues;
pub(crate) mod service;
