//! Applies committed entries to the catalogue.
//!
//! # Layout
//! - [`group`]: applies several entries in one batch of the backend
//! - [`draft`]: the changes of a group before they are written
//! - [`command`]: applies one command: recognizes repetitions, executes it, remembers the result
//! - [`put`], [`commit`], [`copy_file`], [`remove`], [`admit`], [`retire`], [`change_token`], [`set_setting`], [`set_placement`], [`collect`],
//!   [`expire`], [`alerts`], [`authorities`], [`client_key`], [`key_group`], [`login`], [`subscription`], [`user`]: one kind of command each,
//!   or several about the same rows
//! - [`transaction`]: several changes and conditions as one command; [`dry_run`]: finds out whether all of them would apply
//! - [`mount`]: sessions, leases and fencing; [`move_folder`]; [`revision`]: patches and POSIX metadata; [`references`]: those to chunks
//! - [`save`]: marks the records with which a save ends; [`links`]: lets the link to a file sleep while the file is gone
//! - [`acl`]: who makes an object public, and when it stays private
//! - [`receipt`]: counts what comes through an upload link
//! - [`quota`]: counts what each bucket holds, and refuses what it has no room for
//! - [`folder_times`]: stamps the folders in which names come and go
//! - [`hard_links`]: keeps the names of one file alike
//! - [`note`]: records which requester changed keys, machines, settings, hooks, mirrors or the token
//! - [`raise`]: an entry that raises the cluster's level
//! - [`overwrite`]: steps that put, commit, copy and remove share; [`history`]: what becomes of the records that they end
//!
//! # Invariants
//! - The effect of a command depends only on the entry and the replicated rows, not on the disk, the time or how entries are
//!   grouped. Limits come from the rules of the cluster's [`level`](gossamer_records::level), as constants may change with a release.

mod acl;
mod administrator;
mod admit;
mod alerts;
mod authorities;
mod backup;
mod change_token;
mod client_key;
mod collect;
mod command;
mod commit;
mod copy_file;
pub(super) mod draft;
mod dry_run;
mod expire;
mod folder_times;
mod group;
mod hard_links;
mod history;
mod key_group;
mod links;
mod login;
mod mount;
mod move_folder;
mod note;
mod overwrite;
mod provider;
mod put;
mod quota;
mod raise;
mod receipt;
pub(super) mod references;
mod remove;
mod retire;
mod revision;
mod save;
mod set_placement;
mod set_setting;
mod subscription;
mod transaction;
mod user;

use crate::position::Position;
use quota::Charge;

/// Position of a command in the log, when its leader proposed it, and for whom.
#[derive(Clone, Copy)]
struct CommandContext {
    at: Position,
    /// The command's index within the entry.
    ordinal: u32,
    /// The leader's Unix time in milliseconds.
    now_ms: u64,
    /// The time on which most voters agree.
    agreed_ms: Option<u64>,
    /// The requester: [`rights`](gossamer_records::rights).
    by: u64,
    /// The mount session that has sent it, or 0.
    mount: u64,
    /// Whether that session is a rollback's.
    rolls_back: bool,
    /// How a quota judges the record that is written next.
    charge: Charge,
}

impl CommandContext {
    /// The agreed time, or else the leader's.
    fn best_ms(self) -> u64 {
        self.agreed_ms.unwrap_or(self.now_ms)
    }
}
