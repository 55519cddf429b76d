//! Discovery: finds the queue servers of the token's cluster on the LAN, which announce themselves. The results are only hints: a client
//! that connects to one gives and demands a proof again.
//!
//! # Layout
//! - [`packet`]: the datagrams and their proof; [`exchange`]: the protocol as a pure state machine; `recent`: its limited memory
//! - [`lan`]: traits for interfaces and sockets; [`socket`]: those of the kernel
//! - `running`: asks and answers until it is stopped; `schedule`: when it asks; `links`: its sockets; `shared`: what their readers share
//! - [`find()`], [`census`]: for commands that ask once
//! - `found`: what is known; [`own_address()`]: the address at which others reach this machine; [`event`]: what happens, for the user;
//!   [`counters`]: how often
//! - [`neighbour`]: the packets by which a floating address is claimed
//!
//! # Protocol
//! ```text
//! asks, broadcast to 255.255.255.255:8888             has a queue server
//! Request(nonce)                            ────────▶ proof good, nonce new, source not answered lately?
//!                                           ◀──────── Answer(nonce, challenge, port), to where it came from
//! queue server at source : port
//! Confirm(challenge, port), if it has one too ──────▶ queue server at source : port
//!
//! Census(nonce)                             ────────▶ no proof: for those without a token, or with another's
//!                                           ◀──────── CensusAnswer(nonce, cluster, port)
//! ```
//! Each address of each interface has two sockets: one receives broadcasts on the port, the other sends everything and receives the
//! replies. So the processes of one machine share the port, and none gets replies that are meant for another.
//!
//! # Invariants
//! - A queue server is added only if it holds the token or a former one and answers a fresh nonce, and only at the address that it sends
//!   from. A replay adds nothing, and gets no answer while its nonce is among the last 4096.
//! - No reply is longer than the datagram that it answers. A source gets one answer a second (to a request, and one to a census). Censuses
//!   get at most 100 answers a second in all.
//! - Only datagrams from the subnet of the interface are accepted.
//! - Every table has a limit, and unproven entries cannot evict proven ones.
//! - No error and no datagram ends discovery. It reads no wall clock.
//!
//! # What it does not guarantee
//! - That a result still works, or is genuine: an attacker who relays the datagrams of others unchanged can get their own address listed.
//!   The proof on the connection then fails.
//! - That a census is true.
//! - Anything beyond the link: routers forward no broadcasts.

mod config;
pub mod counters;
pub mod event;
pub mod exchange;
mod find;
mod found;
pub mod lan;
mod links;
pub mod neighbour;
mod own_address;
pub mod packet;
mod recent;
mod running;
mod schedule;
mod shared;
pub mod socket;

pub use config::Config;
pub use event::Event;
pub use find::{FindError, census, clusters, find};
pub use found::{Found, Heard};
pub use own_address::{addresses, is_for_others, own_address};
pub use running::{Handle, Running, prepare};
