//! Finds the shares that nobody can open, however well Samba works.

use gossamer_proto::name::is_folder;
use gossamer_proto::password::Protocol;
use gossamer_proto::rights::{MEMBER, Rights};
use gossamer_proto::setting::TextSetting;
use gossamer_proto::share::{Share, Shares};
use gossamer_proto::v1::{ClosedShare, ClosedShareCause};

use crate::storage::catalogue::Catalogue;
use crate::storage::catalogue::client_keys::ClientKeys;

/// Whether a requester may read something in a share, or has a drop folder there. The right to write a single file opens none.
pub(super) fn may_open(clients: &ClientKeys, by: u64, share: &Share) -> bool {
    let folder = share.folder.as_str();
    clients.check_prefix(by, folder).is_ok()
        || clients.rights(by, folder).has(Rights::WRITE)
        || clients.scopes_with(by, Rights::WRITE, folder).into_iter().any(is_folder)
}

/// Sorted by cause. A share counts as open while the catalogue cannot be read.
pub(super) fn list(catalogue: &Catalogue) -> Vec<ClosedShare> {
    let Some(access) = catalogue.access() else { return Vec::new() };
    let clients = &access.clients;
    let find_cause = |share: &Share| {
        let folder = share.folder.as_str();
        if !folder.is_empty() && !catalogue.has_folder_for(clients, MEMBER, folder).unwrap_or(true) {
            return Some(ClosedShareCause::NoFolder);
        }
        let is_open_to = |key: &u64| may_open(clients, Protocol::Smb.requester(*key), share);
        (!clients.keys.keys().any(is_open_to)).then_some(ClosedShareCause::NoAccess)
    };
    let shares: Shares = catalogue.text(TextSetting::Shares).parse().unwrap_or_default();
    let mut closed: Vec<ClosedShare> = shares
        .iter()
        .filter_map(|share| {
            Some(ClosedShare { cause: find_cause(share)?.into(), name: share.name.to_string() })
        })
        .collect();
    closed.sort_by_key(|share| share.cause);
    closed
}
