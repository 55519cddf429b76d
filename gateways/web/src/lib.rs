//! The page on every machine: people see the cluster, and use its files, topics, settings and keys in a browser.
//!
//! # Layout
//! - [`Page`]: what all requests share; `route`: finds out what a request asks for; `assets`: the files of the page itself (`page/`)
//! - `guard`: keeps other pages out; `session`: who is signed in; `clients`: a client of the
//!   cluster for each key
//! - `second_secret`: keeps other servers on the same host out; `sign_outs`: sessions that have ended
//! - `cookie`: how a browser keeps its session; `logins`: invitations, passwords and login sessions; `proxy`: reverse proxies
//! - `revocable`: ends the requests that have begun under a former token
//! - `cluster`, `history`: the current and past state of the cluster, for everybody; `trust`: its root certificates
//! - `first_steps`: what a new cluster still needs
//! - `files`: lists, reads, stores, moves and removes files; `uploads`: large ones in parts; `tickets`: one
//!   file at any machine; `links`: a file or folder for somebody without a key
//! - `names`: proposes names to the page; `opened`: the host that addresses for others get
//! - `websocket`: hands MQTT clients to the machine's broker; `dav`: hands WebDAV to its gateway
//! - `access`, `alerts`, `applications`, `shares`, `topics`, `settings`, `storage`, `keys`, `groups`, `people`, `connect`, `join`, `qr`: the rest
//! - `machines`: lists, drains and removes them, and changes their disks; `member`: calls the services of any machine
//! - `backups`: the backup jobs of all machines
//! - `confirmation`: asks before a harmful change
//! - `answer`, `html`, `refusal`, `body`: what goes back and comes in; `request_log`: what is logged
//!
//! # Invariants
//! - The page is a client of the cluster, as the command line is. Its state is in the cluster, so any machine can answer any request.
//! - The cluster checks each request against the rights of the key that has signed in.
//! - Names and contents of users never become markup, script or header.
//! - Content in memory is limited for all requests together, and every wait ends.
//!
//! # What it does not guarantee
//! - Without a certificate, the network sees what browsers of other machines are shown.

mod access;
mod alerts;
mod answer;
mod applications;
mod assets;
mod backups;
mod body;
mod clients;
mod cluster;
mod confirmation;
mod connect;
mod cookie;
mod dav;
mod files;
mod first_steps;
mod groups;
mod guard;
mod history;
mod html;
mod join;
mod keys;
mod links;
mod logins;
mod machines;
mod member;
mod names;
mod opened;
mod page;
mod people;
mod proxy;
mod qr;
mod refusal;
mod request_log;
mod revocable;
mod route;
mod second_secret;
mod session;
mod settings;
mod shares;
mod sign_outs;
mod storage;
mod tickets;
mod topics;
mod trust;
mod unfinished;
mod uploads;
mod websocket;

pub use page::{Config, Page};
