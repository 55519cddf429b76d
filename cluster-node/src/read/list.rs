//! Lists names in pages. Names that the client may not read are left out, as if they did not exist.

use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::name::{self, internal};
use gossamer_proto::v1::{self, Code, outcome};

use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Catalogue;

/// Number of records that one task searches for public objects. That takes some milliseconds.
const SEARCHED_RECORDS: usize = 10_000;

/// Returns one page of names. A `limit` of 0 or above [`LIST_PAGE`] gives a full page. Blocks.
pub(super) fn list(catalogue: &Catalogue, by: u64, list: &v1::List) -> Answer {
    if let Err(error) =
        internal::check_prefix(&list.prefix).and_then(|()| internal::check_prefix(&list.after))
    {
        return definite(Code::Invalid, error);
    }
    let Some(access) = catalogue.access() else { return unavailable("no catalogue here yet") };
    let names = (&*list.prefix, &*list.delimiter);
    match catalogue.list_grouped_for(&access.clients, by, names, &list.after, page(list.limit)) {
        Ok((files, more)) => {
            let files = name::shared::shorten(files);
            Answer::Done(outcome::Kind::Listing(v1::Listing { files, more }))
        }
        // Only this node's catalogue is being replaced or has failed, so another node can answer.
        Err(error) => unavailable(error),
    }
}

/// Returns one page of public objects and settings of buckets. Blocks.
pub(super) fn published(catalogue: &Catalogue, read: &v1::ReadPublished) -> Answer {
    if let Err(error) =
        internal::check_prefix(&read.prefix).and_then(|()| internal::check_prefix(&read.after))
    {
        return definite(Code::Invalid, error);
    }
    match catalogue.published(&read.prefix, &read.after, SEARCHED_RECORDS) {
        Ok((found, next)) => Answer::Done(outcome::Kind::Published(v1::PublishedPage { found, next })),
        Err(error) => unavailable(error),
    }
}

fn page(limit: u32) -> usize {
    match limit as usize {
        0 => LIST_PAGE,
        limit => limit.min(LIST_PAGE),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A page without a limit is not empty, and no page is larger than the wire allows.
    #[test]
    fn pages_are_bounded() {
        assert_eq!([0, 1, 1000, 1001, u32::MAX].map(page), [LIST_PAGE, 1, 1000, LIST_PAGE, LIST_PAGE]);
    }
}
