//! Copies MinIO's users with their policies, groups and access keys, which it calls IAM, into a cluster (ADR 167).
//!
//! # How the data flows
//! 1. `export` reads the archive of `mc admin cluster iam export`
//! 2. `policies`, `groups`, `users` and `access_keys` each compare one of them with the `target`, and store it; each needs those before it
//! 3. the caller gets an [`Item`] for each; nothing is printed
//!
//! `document` narrows and compares the documents of policies, and `names` finds a free name for a policy or group.
//!
//! # Invariants
//! - No credential may do more than in MinIO, also if the import is killed. It gets all its restrictions, or does not work.
//! - No policy or group that is in use here is changed. A user or access key changes only with [`Existing::Overwrite`].
//! - No item and no error contains a secret.
//!
//! # What it does not guarantee
//! - Restrictions that the export does not show, such as those of an authorization plugin.
//! - The invariants, while somebody else changes the same users here.

mod access_keys;
mod document;
mod export;
mod groups;
mod item;
mod names;
mod policies;
mod target;
mod users;

use gossamer_client::{Client, Token};

pub use self::export::{Export, ExportError, MAX_EXPORT_BYTES};
pub use self::item::{Item, ItemKind, Outcome};
pub use self::target::Mode;

use self::item::{Obstacle, Report};
use self::target::Target;
use crate::Error;

/// What happens to a user or access key that exists here, and differs from MinIO's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Existing {
    /// It is reported.
    Keep,
    /// It becomes like MinIO's.
    Overwrite,
}

/// The two sides of an import of users.
pub struct IamImport {
    /// What MinIO has.
    pub export: Export,
    /// The id of MinIO's root user, which the export does not name.
    pub root_user: Option<String>,
    /// The cluster that is written.
    pub client: Client,
    /// Its token. Only that may read users.
    pub token: Token,
    /// What may be replaced.
    pub existing: Existing,
    /// Whether anything is written.
    pub mode: Mode,
}

impl IamImport {
    /// Imports all that it can. Fails only if the cluster does.
    pub async fn run(&self) -> Result<Vec<Item>, Error> {
        let target = Target::open(&self.client, self.mode).await?;
        let mut report = Report::default();
        let policies = Box::pin(policies::import_all(&self.export, &target, &mut report)).await?;
        let groups = Box::pin(groups::import_all(&self.export, &policies, &target, &mut report)).await?;
        let names = users::StoredNames { policies: &policies, groups: &groups };
        let users = Box::pin(users::import_all(self, names, &target, &mut report)).await?;
        Box::pin(access_keys::import_all(self, &users, &target, &mut report)).await?;
        for name in self.export.list_external() {
            report.record(Item::new(ItemKind::Mapping, name), Err(Obstacle::ExternalMapping))?;
        }
        Ok(report.into_items())
    }
}

/// Reads arbitrary bytes as an export, and as the document of a policy.
#[doc(hidden)]
pub fn fuzz(bytes: &[u8]) {
    let _ = Export::read(bytes);
    let Ok(written) = serde_json::from_slice::<serde_json::Value>(bytes) else { return };
    let narrowed = document::narrow(&written).text;
    assert_eq!(gossamer_s3_policy::user::UserPolicy::check(&narrowed), Ok(()));
    let _ = document::normalize(&narrowed);
}
