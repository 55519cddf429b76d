//! Says who has access to a place, and by which road (ADR 148). An answer has several parts, each of one or more pages.
//!
//! # Layout
//! - `cluster`: the token, machines, hooks, mirrors and backups; `keys`: keys, groups, links and users; `credentials`: those of a key
//! - `buckets`: what S3 opens without a right; `hard_links`: who reads a file under another name
//!
//! # Invariants
//! - No rule is stated here. Rights come from [`Reasons`](crate::storage::catalogue::reasons::Reasons), and policies are read by the
//!   statements that the S3 gateway obeys.
//! - What cannot be read fails the page.
//! - The records of files are read only while public access control lists are obeyed.
//!
//! # What it does not guarantee
//! - Pages are of different moments.

mod buckets;
mod cluster;
mod credentials;
mod hard_links;
mod keys;

use gossamer_proto::name;
use gossamer_proto::rights::{self, Rights};
use gossamer_proto::v1::{
    self, Ability, AccessCursor, AccessPage, AccessPart, AccessRow, Code, Road, outcome,
};
use prost::Message;

use crate::context::NodeContext;
use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::access::Access;
use crate::storage::catalogue::client_keys::ClientKey;
use crate::storage::kv::backend::BackendError;

/// A page ends at the first opportunity after this many bytes.
const PAGE_BYTES: usize = 1 << 20;

/// Why this node cannot answer. Another one may.
#[derive(Debug, thiserror::Error)]
enum SurveyError {
    #[error(transparent)]
    Backend(#[from] BackendError),
    #[error("the settings of the bucket {0} are not on this node yet")]
    NoSettings(String),
}

/// What is asked, and by whom.
#[derive(Clone, Copy)]
struct Question<'a> {
    node: &'a NodeContext,
    access: &'a Access,
    by: u64,
    place: &'a str,
    /// The only key whose roads are wanted.
    key: Option<u64>,
}

impl Question<'_> {
    fn has_requester(self, needed: Rights, name: &str) -> bool {
        self.access.clients.rights(self.by, name).has(needed)
    }
}

/// The rows of a page, and where its part goes on.
#[derive(Default)]
struct Page {
    rows: Vec<AccessRow>,
    bytes: usize,
    next: Option<AccessCursor>,
}

impl Page {
    fn add(&mut self, rows: impl IntoIterator<Item = AccessRow>) {
        for row in rows {
            self.bytes += row.encoded_len();
            self.rows.push(row);
        }
    }

    fn is_full(&self) -> bool {
        self.bytes >= PAGE_BYTES
    }

    fn go_on_at(self, number: u64, name: &str) -> Page {
        Page { next: Some(AccessCursor { number, name: name.to_owned(), ..AccessCursor::default() }), ..self }
    }
}

/// Returns one page. The caller has passed a read barrier. Blocks.
pub(super) fn answer(node: &NodeContext, by: u64, read: &v1::ReadAccess) -> Answer {
    let from = read.from.clone().unwrap_or_default();
    if let Err(error) = name::check_scope(&read.place) {
        return definite(Code::Invalid, error);
    }
    let Some(access) = node.catalogue.access() else { return unavailable("no catalogue here yet") };
    let key = access.clients.named(&read.key).map(|(number, _)| number);
    if let Err(missing) = access.clients.check(by, Rights::OWN, &read.place)
        && key != Some(by)
    {
        return crate::rights::refused(&access.clients, by, &missing);
    }
    // Guests have no row until their first grant.
    let key = key.or_else(|| (read.key == rights::GUESTS_NAME).then_some(rights::GUESTS));
    if key.is_none() && !read.key.is_empty() {
        return definite(Code::NotFound, format!("there is no key or group {}", read.key));
    }
    let question = Question { node, access: &access, by, place: &read.place, key };
    match read_page(question, &from) {
        Ok(mut page) => {
            if let Some(number) = key {
                let holder = access.clients.keys.get(&number).filter(|_| number != rights::GUESTS);
                let is_let_in = holder.is_some_and(|holder| gains_by_authenticated_acl(holder));
                let is_open_to_key = |row: &AccessRow| is_let_in && row.road() == Road::AuthenticatedAcl;
                page.rows.retain(|row| row.who == read.key || is_open_to_key(row));
            }
            Answer::Done(outcome::Kind::Access(page))
        }
        Err(error) => unavailable(error),
    }
}

/// Links and groups sign no requests. The policies of a user have to allow a request anyway, and then its own rows say so.
fn gains_by_authenticated_acl(key: &ClientKey) -> bool {
    !key.is_link() && !key.is_group() && !key.is_user()
}

fn read_page(question: Question<'_>, from: &AccessCursor) -> Result<AccessPage, SurveyError> {
    let (page, following) = match from.part() {
        AccessPart::Cluster => (cluster::list(question)?, Some(AccessPart::Keys)),
        AccessPart::Keys => (keys::list(question, from)?, Some(AccessPart::Buckets)),
        AccessPart::Buckets => (buckets::list(question, &from.name)?, Some(AccessPart::PublicObjects)),
        AccessPart::PublicObjects => {
            (buckets::list_objects(question, &from.name)?, Some(AccessPart::HardLinks))
        }
        AccessPart::HardLinks => (hard_links::list(question, &from.name)?, None),
    };
    let next = match page.next {
        Some(next) => Some(AccessCursor { part: from.part, ..next }),
        None => following.map(|part| AccessCursor { part: part.into(), ..AccessCursor::default() }),
    };
    Ok(AccessPage { rows: page.rows, next })
}

fn make_row(road: Road, who: &str, may: &[Ability], place: &str) -> AccessRow {
    AccessRow {
        road: road.into(),
        who: who.to_owned(),
        may: may.iter().map(|ability| (*ability).into()).collect(),
        place: place.to_owned(),
        ..AccessRow::default()
    }
}

fn list_abilities(rights: Rights) -> Vec<Ability> {
    let needs = [
        (Ability::List, Rights::READ),
        (Ability::Read, Rights::READ),
        (Ability::Write, Rights::WRITE),
        (Ability::Delete, Rights::WRITE),
        (Ability::Manage, Rights::OWN),
    ];
    needs.into_iter().filter(|(_, needed)| rights.has(*needed)).map(|(ability, _)| ability).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acl_gives_a_user_nothing_beyond_its_policies() {
        let record = v1::AddKey { name: "s3-door".to_owned(), ..Default::default() };
        let mut key = ClientKey { record, ..Default::default() };
        assert!(gains_by_authenticated_acl(&key));
        key.record.user = Some(Default::default());
        assert!(!gains_by_authenticated_acl(&key));
    }
}
