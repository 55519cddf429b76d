//! The rows of the catalogue, one file per kind. The first byte of a key is the row's kind.
//!
//! - Lower-case kinds are replicated: they are the same on every node that has applied the same entries, and are part of digest and
//!   snapshot. `f` [`file`], `g` [`globals`], `m` and `s` [`member`], `o` [`operation`], `c` [`setting`], `r` [`retired`], `t`
//!   [`capacity`], `k` [`machine_key`], `a` [`token`], `u`, `v` and `l` [`client_key`], `j` [`change`], `h` and `p` [`subscription`],
//!   `i` [`authorities`]; for history, `w` and `e` [`old`], `n` and `z` [`noncurrent`], `b` [`bucket`], `x` [`snapshot`], `d` [`timeline`],
//!   `y` [`burst`]; `q` [`backups`]; `ga` [`alerts`].
//!   Kinds with two letters: `gm`, `gl` and `gt` [`mount`], `gs` [`shared`], `gx` [`schedule`], `gf` and `gb` [`folder`],
//!   `gv` [`folder_move`], `gi` and `gn` [`hard_link`], `gu` [`link_use`], `gq` and `gc` [`quota`], `gp`, `gk` and `gg` [`user`],
//!   `go`, `gr` and `ge` [`provider`], `ap` [`placement`], `tf` [`far`].
//! - Upper-case kinds are local to the node, and part of neither digest nor snapshot. `A` [`state`]; all others belong to the chunk index.

pub(super) mod alerts;
pub(super) mod authorities;
pub(super) mod backups;
pub(super) mod bucket;
pub(super) mod burst;
pub(super) mod capacity;
pub(super) mod change;
pub(super) mod client_key;
pub(super) mod far;
pub(super) mod file;
pub(super) mod folder;
pub(super) mod folder_move;
pub(super) mod globals;
pub(super) mod hard_link;
pub(super) mod link_use;
pub(super) mod machine_key;
pub(super) mod member;
pub(super) mod mount;
pub(super) mod noncurrent;
pub(super) mod old;
pub(super) mod operation;
pub(super) mod placement;
pub(super) mod provider;
pub(super) mod quota;
pub(super) mod retired;
pub(super) mod schedule;
pub(super) mod setting;
pub(super) mod shared;
pub(super) mod snapshot;
pub(super) mod state;
pub(super) mod subscription;
pub(super) mod timeline;
pub(super) mod token;
pub(super) mod user;
pub(super) mod versioned;

use bytes::Bytes;
use prost::Message;

use crate::kv::backend::BackendError;

/// Key range of all replicated rows.
pub(super) const REPLICATED_RANGE: (&[u8], &[u8]) = (b"a", b"{");

/// Decodes the value of a row. `what` names it in the error.
pub(super) fn message<T: Message + Default>(value: Bytes, what: &str) -> Result<T, BackendError> {
    T::decode(value).map_err(|error| BackendError::Row(format!("{what}: {error}")))
}
