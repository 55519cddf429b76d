//! The private folder that an invitation gives a new person.
//!
//! # Invariants
//! - It has no files, and no former ones that undo or a snapshot could bring back. So nobody inherits from an earlier person of that name.

use std::collections::BTreeSet;
use std::pin::pin;

use futures_util::TryStreamExt;
use gossamer_client::history::{self, HistorySelection};
use gossamer_client::{Client, Kind};
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{Ability, Road};

use crate::access::{Length, Report, ShownRow, is_credential};
use crate::{Error, folder};

/// The bucket of all such folders.
const BUCKET: &str = "home/";

/// A folder that is free for a new person.
pub struct Home {
    /// Its name.
    pub folder: String,
    /// Who else can read it, apart from the token, the machines and backups.
    others: BTreeSet<String>,
}

impl Home {
    /// Fails if the folder for this name has, or had, files.
    pub async fn find(client: &Client, person: &str) -> Result<Home, Error> {
        let folder = format!("{BUCKET}{person}/");
        let report = Report::make(client, &folder, None, Length::Short).await?;
        let mut records = pin!(client.history(history::of(&folder, HistorySelection::All)));
        while let Some(record) = records.try_next().await? {
            if record.file.is_some_and(|file| file.name != folder) {
                let why = format!(
                    "{folder} has or had files, so it is not given to a new person. Choose another name, or grant it with --read and --write"
                );
                return Err(Error::new(Kind::Condition, why));
            }
        }
        let is_expected =
            |road| matches!(road, Road::Token | Road::Machines | Road::Backup) || is_credential(road);
        let readers = report.rows.iter().filter(|row| row.may().any(|ability| ability == Ability::Read));
        let others =
            readers.filter(|row| !is_expected(row.road())).map(|row| ShownRow::of(row).who).collect();
        Ok(Home { folder, others })
    }

    /// Adds the person's rights there to their other grants.
    pub fn add_grant(&self, grants: &mut Vec<(String, Rights)>) {
        grants.push((self.folder.clone(), Rights::READ | Rights::WRITE));
    }

    /// Makes the folder. Returns what the inviter should know: the invitation holds in any case.
    pub async fn make(self, client: &Client) -> Vec<String> {
        let Home { folder, others } = self;
        let mut warnings = Vec::new();
        if let Err(error) = Box::pin(folder::make(client, &folder)).await {
            warnings.push(format!("{folder} appears only with its first file: {error}"));
        }
        if !others.is_empty() {
            let others = Vec::from_iter(others).join(", ");
            warnings.push(format!("Others can read {folder}, too: {others}. See `gossamer access {folder}`"));
        }
        warnings
    }
}
