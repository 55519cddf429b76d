//! Several hosts on one LAN, made of network namespaces by `deploy/lan-lab/lab`. The tests show how a cluster forms and
//! recovers, and what it does when the LAN changes or a machine on it is hostile. They need root, `iproute2`, `iptables` and
//! `socat`, and one of them `tcpdump`.

mod address;
mod backup;
mod clients;
mod clusters;
mod cold_start;
mod copied_folder;
mod copies;
mod cut_off;
mod disks;
mod doctor;
mod downgrade;
mod flood;
mod gateway;
mod health;
mod hidden;
mod hostile;
mod keys;
mod lab;
mod laptop;
mod library;
mod links;
mod machine_names;
mod minio_mode;
mod mount;
mod mqtt;
mod new_token;
mod no_broadcasts;
mod power_cycles;
mod recovered_apart;
mod relays;
mod released_backups;
mod releases;
mod renumber;
mod replaced;
mod resume;
mod revoked;
mod rise;
mod s3;
mod service;
mod silent;
mod slow_leader;
mod slow_link;
mod slow_voters;
mod sniffed;
mod tokens;
mod two_clusters;
mod undo;
mod unmounted;
mod wrong_clock;
mod wrong_token;

use gossamer_testbed::say;
