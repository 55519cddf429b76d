//! The outside world behind traits, so that a simulation can run the real services.
//!
//! # Layout
//! - [`network`]: TCP connections and listeners; `send_file`: lets the kernel send a file;
//!   `low_water`: lets it gather bytes before it wakes a reader
//! - [`files`]: positioned file I/O with explicit durability. [`disk`] is the real one, and [`memory`] forgets what was not
//!   synced; [`overlay`] keeps what is written apart from the original files, which [`read_only`] reads
//! - [`small_file`]: files that are read and replaced as a whole; [`text_file`]: text that people have saved, in any encoding
//! - [`env_file`]: files that set variables; [`user_file`]: the user's own files, on Linux and Windows
//! - [`pending`]: file calls that have not returned; [`detachable`]: a disk whose calls can be given up
//! - [`mounts`]: what is mounted where, according to the system; [`encryption`]: whether it encrypts a folder
//! - [`redundancy`]: the disks and arrays below a folder; [`cgroup`]: the memory limit of the process
//! - [`clock`]: the wall clock; monotonic time is `tokio::time`, which a simulation already controls
//! - `host_name`: the name of the machine
//! - [`random`]: unpredictable bytes
//! - [`blocking`]: where blocking calls run; [`workers`]: where tasks run
//! - [`alerts`]: what the operator is shown; [`metrics`]: what Prometheus is shown
//! - [`known_bug`]: bugs that are put back on purpose, in the simulation only
//!
//! # Invariants
//! - Nothing else in the workspace opens a socket or a file, reads a clock or draws a random number. The exceptions are discovery's
//!   datagram sockets (behind a trait of their own), the registry's connections to Redis, the certificates that hooks trust, sled's files,
//!   the random numbers of machine keys and TLS, and the user's files, which client library and command line read and write.
//!
//! # What it does not guarantee
//! - sled opens its own files, so a simulation uses another catalogue backend.
//! - On Windows, there is only what clients need.

pub mod alerts;
pub mod blocking;
#[cfg(unix)]
pub mod cgroup;
pub mod clock;
pub mod detachable;
pub mod disk;
pub mod encryption;
pub mod env_file;
pub mod files;
mod host_name;
pub mod known_bug;
#[cfg(target_os = "linux")]
mod low_water;
pub mod memory;
pub mod metrics;
#[cfg(unix)]
pub mod mounts;
pub mod network;
pub mod overlay;
pub mod pending;
pub mod random;
#[cfg(unix)]
pub mod read_only;
#[cfg(unix)]
pub mod redundancy;
#[cfg(target_os = "linux")]
mod send_file;
pub mod small_file;
pub mod text_file;
#[cfg(target_os = "linux")]
mod unconfirmed;
pub mod user_file;
pub mod workers;
#[cfg(target_os = "linux")]
mod write_back;

use std::sync::Arc;

pub use alerts::Alerts;
pub use blocking::Blocking;
pub use clock::Clock;
pub use files::{File, Files};
pub use metrics::Metrics;
pub use network::{Connection, Listener, Network, Stream};
pub use random::Random;

/// Everything that a component needs from its surroundings. Cheap to clone.
#[derive(Clone)]
pub struct World {
    /// Sockets.
    pub network: Arc<dyn Network>,
    /// Files and directories.
    pub files: Arc<dyn Files>,
    /// Wall-clock time.
    pub clock: Arc<dyn Clock>,
    /// Random bytes.
    pub random: Arc<dyn Random>,
    /// Where blocking calls run.
    pub blocking: Blocking,
    /// Problems and warnings for the operator.
    pub alerts: Alerts,
    /// Figures for Prometheus. Only clones of this world share them.
    pub metrics: Metrics,
}

impl World {
    /// The machine itself: kernel sockets, disks, clock and randomness, with blocking calls on threads of their own.
    pub fn real() -> Self {
        World {
            network: Arc::new(network::Tcp),
            files: Arc::new(disk::Disk),
            clock: Arc::new(clock::System),
            random: Arc::new(random::Kernel),
            blocking: Blocking::Threads,
            alerts: Alerts::of_process(),
            metrics: Metrics::default(),
        }
    }
}
