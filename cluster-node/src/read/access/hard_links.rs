//! Who reads a file of the place under a name outside it. Nobody changes a file that way: that takes rights for all of its names.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::object;
use gossamer_proto::rights::{self, EVERYTHING, Rights};
use gossamer_proto::v1::{Ability, AccessRow, Road};

use super::buckets::Buckets;
use super::{Page, Question, SurveyError, cluster, keys, make_row};
use crate::storage::catalogue::hard_links::{HardLinks, OutsidePage};

/// Returns the rows for the names that follow `after`.
pub(super) fn list(question: Question<'_>, after: &str) -> Result<Page, SurveyError> {
    let mut page = Page::default();
    // A key that asks about itself would learn names that it may not list.
    if question.place == EVERYTHING || !question.has_requester(Rights::OWN, question.place) {
        return Ok(page);
    }
    let OutsidePage { files, next } =
        HardLinks(&question.node.catalogue).find_outside(question.place, after)?;
    if !files.is_empty() {
        let readers = Readers::gather(Question { place: EVERYTHING, ..question })?;
        for (name, outside) in &files {
            page.add(readers.describe(name, outside)?);
            if page.is_full() {
                return Ok(page.go_on_at(0, name));
            }
        }
    }
    Ok(match next.filter(|next| rights::contains(question.place, next)) {
        Some(next) => page.go_on_at(0, &next),
        None => page,
    })
}

/// The rows of the whole store that let somebody read, by their places.
struct Readers<'a> {
    question: Question<'a>,
    buckets: Buckets,
    rows: BTreeMap<String, Vec<AccessRow>>,
}

impl<'a> Readers<'a> {
    fn gather(question: Question<'a>) -> Result<Self, SurveyError> {
        let buckets = Buckets::read(question)?;
        let all_keys = question.access.clients.keys.iter();
        let of_keys = all_keys.flat_map(|(number, key)| keys::list_rights(question, &buckets, *number, key));
        let mirrors = cluster::list(question)?.rows.into_iter().filter(|row| row.road() == Road::Mirror);
        let mut rows: BTreeMap<String, Vec<AccessRow>> = BTreeMap::new();
        for row in of_keys.chain(buckets.describe_all(question)).chain(mirrors) {
            if row.may().any(|ability| ability == Ability::Read) {
                rows.entry(row.place.clone()).or_default().push(row);
            }
        }
        Ok(Readers { question, buckets, rows })
    }

    /// Returns one row for each who reads one of the `outside` names, and does not surely read `name` itself.
    fn describe(&self, name: &str, outside: &[String]) -> Result<Vec<AccessRow>, SurveyError> {
        let is_sure = |row: &&AccessRow| !row.is_uncertain && row.road() != Road::AuthenticatedAcl;
        let mut listed: BTreeSet<&str> =
            self.list_around(name).filter(is_sure).map(|row| &*row.who).collect();
        let mut rows = Vec::new();
        for other in outside {
            let is_shown = self.question.has_requester(Rights::READ, other);
            let mut add = |reader: &AccessRow| {
                rows.push(AccessRow {
                    source: if is_shown { other.clone() } else { String::new() },
                    is_uncertain: !is_sure(&reader),
                    until_ms: reader.until_ms,
                    ..make_row(Road::HardLink, &reader.who, &[Ability::Read], name)
                });
            };
            self.list_around(other).filter(|reader| listed.insert(reader.who.as_str())).for_each(&mut add);
            let record = self.question.node.catalogue.file(other)?;
            if record.is_some_and(|record| object::is_public(&record.object))
                && let Some(reader) = self.buckets.describe_object(other)
                && listed.insert("")
            {
                add(&reader);
            }
        }
        Ok(rows)
    }

    fn list_around<'b>(&'b self, name: &'b str) -> impl Iterator<Item = &'b AccessRow> {
        rights::scopes_of(name).filter_map(move |scope| self.rows.get(scope)).flatten()
    }
}
