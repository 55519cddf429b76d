//! Who can do what in a place, why, and what ends it (ADR 148). The nodes find the roads, and this puts them in order and into words.
//!
//! # Layout
//! - this file: the [`Report`]; `row`: the words for one road; `remedy`: the command that closes it

mod remedy;
mod row;

use std::collections::BTreeMap;

use gossamer_client::roads::Roads;
use gossamer_client::{Client, Kind};
use gossamer_proto::name::is_folder;
use gossamer_proto::rights::{EVERYTHING, topics_of};
use gossamer_proto::v1::{AccessRow, Road};

pub use self::remedy::Remedy;
pub use self::row::{ShownRow, is_credential};
use crate::text::size;
use crate::{Error, usage};

/// Number of public objects that a short report names, and of the hard links of each reader.
const MAX_NAMED_FILES: u64 = 20;

/// How many of the single files a report names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    /// It counts all but the first ones.
    Short,
    /// It names all.
    Full,
}

/// All roads into a place.
pub struct Report {
    /// The scope that it is about.
    pub place: String,
    /// The cluster's own roads, then those of each key, then those that need no key.
    pub rows: Vec<AccessRow>,
    /// Says how many rows for single files are left out.
    pub left_out: Vec<String>,
}

impl Report {
    /// Asks about a scope, or only about the roads of one key or group there. A folder may lack its last slash.
    pub async fn make(
        client: &Client,
        scope: &str,
        key: Option<&str>,
        length: Length,
    ) -> Result<Report, Error> {
        let place = complete_folder(client, scope).await?;
        let mut rows = Vec::new();
        let mut counts: BTreeMap<(Road, String), u64> = BTreeMap::new();
        let add = |row: AccessRow| {
            if length == Length::Short && matches!(row.road(), Road::PublicObject | Road::HardLink) {
                let count = counts.entry((row.road(), row.who.clone())).or_default();
                *count += 1;
                if *count > MAX_NAMED_FILES {
                    return;
                }
            }
            rows.push(row);
        };
        Roads(client).list(&place, key, add).await?;
        rows.sort_by(|one, other| rank(one).cmp(&rank(other)));
        let too_many = counts.into_iter().filter(|(_, count)| *count > MAX_NAMED_FILES);
        let left_out =
            too_many.map(|((road, who), count)| describe_rest(road, &who, count - MAX_NAMED_FILES));
        Ok(Report { place, rows, left_out: left_out.collect() })
    }
}

/// Taken for a file, a folder would seem to be open to fewer than it is.
async fn complete_folder(client: &Client, scope: &str) -> Result<String, Error> {
    if topics_of(scope).is_some() {
        return Err(usage("name a file or folder; the rights for topics are listed for /"));
    }
    if scope == EVERYTHING || is_folder(scope) {
        return Ok(scope.to_owned());
    }
    let folder = format!("{scope}/");
    match client.has_folder(&folder).await {
        Ok(true) => Ok(folder),
        Err(error) if error.kind() != Kind::Refused => Err(error.into()),
        _ => Ok(scope.to_owned()),
    }
}

fn rank(row: &AccessRow) -> (u8, &str, bool) {
    let section = match row.road() {
        Road::NoToken | Road::Token | Road::Machines => 0,
        Road::Link | Road::GuardedLink => 2,
        Road::Hook | Road::Mirror | Road::Backup | Road::Lifecycle => 4,
        _ if row.who.is_empty() => 3,
        _ => 1,
    };
    (section, &row.who, is_credential(row.road()))
}

fn describe_rest(road: Road, who: &str, count: u64) -> String {
    let files = size::files(count);
    match road {
        Road::PublicObject => format!("not listed: {files} that everybody may read"),
        _ if who.is_empty() => format!("not listed: {files} that everybody may read through hard links"),
        _ => format!("not listed: {files} that {who} may read through hard links"),
    }
}
