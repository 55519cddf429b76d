//! Passes arbitrary bytes to everything that reads from the network or a disk, in functions that panic if an invariant is violated.
//!
//! # Layout
//! - [`datagram`], [`proof`], [`token`], [`ticket`]: admission; [`message`], [`request`], [`frames`], [`question`]: data on the wire
//! - [`address`]: network addresses; [`name`]: names of files; [`apply`]: committed commands; [`patch`]: small changes of files
//! - [`record`]: what other clusters publish about themselves; [`drip`]: calls to a member of a registry without a server
//! - [`log`], [`snapshot`], [`extent`], [`bundle`], [`runs`]: what a disk returns; [`disk`]: a disk in memory, which the input damages
//! - [`mqtt`]: packets of MQTT clients; [`journal`], [`saved`]: what their broker has saved
//! - [`relay`]: frames between MQTT relays; [`transaction`]: the transactions of clients
//! - [`body`], [`document`], [`header`], [`policy`], [`envelope`]: requests of S3 clients and browsers
//! - [`exclude_list`]: files of `--exclude-from`; [`time`]: what follows `--at`; [`drives`]: the arguments of `server`
//! - [`backup`]: the files of a backup, its key, and the address and credentials of its target
//! - [`webdav`]: addresses, conditions and XML of its requests
//! - [`env_file`]: files that set variables; [`mount_options`]: options of a mount in fstab; [`spelling`]: names that it escapes
//! - [`fstab`]: what a machine reports about its mounts; [`certificate`]: files with certificates and keys
//! - [`neighbour`]: ARP and neighbour discovery; [`shares`]: the setting of that name; [`logon`]: Samba's audit log
//! - [`volumes`]: Docker's requests to the plugin, and what Compose prints; [`picture`]: what thumbnails are made of
//! - [`piece`]: pieces of chunks, from disks and other nodes
//! - [`git_index`]: the index of a git repository in a paired folder; [`pack_index`]: that of a pack
//! - `libfuzzer/`: one program for each target, which only cargo-fuzz builds; the script `run` runs them
//! - `corpus/`: inputs that once reached new code, and inputs that found a bug
//!
//! # How to run
//! `testing/fuzz/run 60` runs each target for a minute with libFuzzer, and `testing/fuzz/run 60 log` only one of them. `./test -p gossamer-fuzz` replays
//! the corpus and a few thousand mutated inputs, which are the same in every run.
//!
//! # Invariants
//! - The same input always has the same result: there is no clock and no file. Only TLS uses real randomness, which changes no result.
//!
//! # What it does not guarantee
//! - That a deliberately forged checksum is detected: MACs and hashes protect against that, CRCs only against accidents.
#![allow(clippy::unwrap_used, reason = "what fails here is what is looked for")]

pub mod address;
pub mod apply;
pub mod backup;
pub mod body;
pub mod bundle;
pub mod certificate;
pub mod datagram;
pub mod disk;
pub mod document;
pub mod drip;
pub mod drives;
pub mod env_file;
pub mod envelope;
pub mod exclude_list;
pub mod extent;
pub mod frames;
pub mod fstab;
pub mod git_index;
pub mod header;
pub mod journal;
pub mod log;
pub mod logon;
pub mod message;
pub mod mount_options;
pub mod mqtt;
pub mod name;
pub mod neighbour;
pub mod pack_index;
pub mod patch;
pub mod picture;
pub mod piece;
pub mod policy;
pub mod proof;
pub mod question;
pub mod record;
pub mod relay;
pub mod request;
pub mod runs;
pub mod saved;
pub mod shares;
pub mod snapshot;
pub mod spelling;
pub mod ticket;
pub mod time;
pub mod token;
pub mod transaction;
pub mod volumes;
pub mod webdav;

/// Name and function of a target.
pub type FuzzTarget = (&'static str, fn(&[u8]));

/// All targets.
pub const TARGETS: [FuzzTarget; 47] = [
    ("address", address::run),
    ("apply", apply::run),
    ("backup", backup::run),
    ("body", body::run),
    ("certificate", certificate::run),
    ("datagram", datagram::run),
    ("document", document::run),
    ("drip", drip::run),
    ("env_file", env_file::run),
    ("envelope", envelope::run),
    ("exclude_list", exclude_list::run),
    ("extent", extent::run),
    ("frames", frames::run),
    ("fstab", fstab::run),
    ("header", header::run),
    ("journal", journal::run),
    ("log", log::run),
    ("logon", logon::run),
    ("message", message::run),
    ("mqtt", mqtt::run),
    ("name", name::run),
    ("neighbour", neighbour::run),
    ("picture", picture::run),
    ("policy", policy::run),
    ("proof", proof::run),
    ("question", question::run),
    ("record", record::run),
    ("relay", relay::run),
    ("request", request::run),
    ("runs", runs::run),
    ("saved", saved::run),
    ("shares", shares::run),
    ("snapshot", snapshot::run),
    ("spelling", spelling::run),
    ("ticket", ticket::run),
    ("time", time::run),
    ("token", token::run),
    ("volumes", volumes::run),
    ("webdav", webdav::run),
    ("patch", patch::run),
    ("mount_options", mount_options::run),
    ("drives", drives::run),
    ("bundle", bundle::run),
    ("transaction", transaction::run),
    ("git_index", git_index::run),
    ("pack_index", pack_index::run),
    ("piece", piece::run),
];

/// Runs a future to completion.
pub(crate) fn wait<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap().block_on(future)
}
