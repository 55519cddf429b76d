//! The files that a recovered cluster knows by name, but whose content no responding machine has in full.

use std::collections::BTreeSet;

use gossamer_client::Client;
use gossamer_client::history::{ListedVersion, Unreadable};
use gossamer_proto::name::internal;
use serde::Serialize;

use crate::failure::Failure;
use crate::show;

const WAYS_OUT: &str = "A machine that rejoins may still have their content. Otherwise, first add as many machines as the setting \
                        `copies` needs. Then `gossamer undo` restores former versions, `gossamer backup refill` uses a backup, and \
                        `gossamer verify --drop-lost` gives them up once the lost machines are removed";

/// Fields are only ever added.
#[derive(Debug, Default, PartialEq, Serialize)]
pub(super) struct Incomplete {
    /// Files whose current version is incomplete.
    files: BTreeSet<String>,
    /// Files with an incomplete version that was replaced or deleted, or with an incomplete upload in parts.
    old_versions: BTreeSet<String>,
}

impl Incomplete {
    /// Asks the leader of the recovered cluster.
    pub(super) async fn list(client: &Client) -> Result<Incomplete, Failure> {
        match Unreadable(client).list_records().await {
            Ok(records) => Ok(Incomplete::of(records)),
            Err(error) => {
                let doing =
                    "the cluster was recovered, but its files were not checked; run `gossamer verify`";
                Err(Failure::of(doing, error.kind(), &error))
            }
        }
    }

    fn of(records: Vec<ListedVersion>) -> Incomplete {
        let mut incomplete = Incomplete::default();
        for record in records {
            let Some(file) = record.file else { continue };
            if record.ending.is_none() && !internal::is_internal(&file.name) {
                incomplete.files.insert(file.name);
            } else {
                incomplete.old_versions.insert(internal::owner(&file.name).to_owned());
            }
        }
        incomplete
    }

    /// Prints each name, and what to do. Prints nothing if all content is there.
    pub(super) fn print(&self) -> Result<(), Failure> {
        if *self == Incomplete::default() {
            return Ok(());
        }
        for name in &self.files {
            show::line(&format!("incomplete: {name}"))?;
        }
        for name in &self.old_versions {
            show::line(&format!("incomplete old version: {name}"))?;
        }
        show::line(WAYS_OUT)
    }
}
