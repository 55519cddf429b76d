//! Scans a store together with newer writes that are not in it yet.

use std::iter;

use bytes::Bytes;

use super::backend::{BackendError, FrozenRows, Row, after};

/// Keys and values, in order.
pub(super) type Rows = Vec<(Bytes, Bytes)>;

/// Number of rows requested from the store at once after writes have hidden some of them.
const MIN_PAGE_ROWS: usize = 16;
/// Further pages double up to this number of rows. Each is a search in all runs, and a mass deletion hides tens of thousands of rows.
const MAX_PAGE_ROWS: usize = 1024;

/// Returns at most `limit` rows with from <= key < to. `page` returns rows from a key on: as many rows of the store as
/// requested, merged with the writes up to [`page_end`].
pub(super) fn scan(
    from: &[u8],
    to: &[u8],
    limit: usize,
    mut page: impl FnMut(&[u8], usize) -> Result<(Rows, Bytes), BackendError>,
) -> Result<Rows, BackendError> {
    let mut rows = Rows::new();
    let mut from = Bytes::copy_from_slice(from);
    let mut asked = limit;
    while rows.len() < limit && from[..] < *to {
        let (merged, end) = page(&from, asked)?;
        rows.extend(merged);
        (from, asked) = (end, limit.max(asked.saturating_mul(2).clamp(MIN_PAGE_ROWS, MAX_PAGE_ROWS)));
    }
    rows.truncate(limit);
    Ok(rows)
}

/// Returns the key up to which a page of the store is complete, if `asked` rows before `to` were requested.
pub(super) fn page_end(page: &Rows, asked: usize, to: &[u8]) -> Bytes {
    match page.last() {
        Some((last, _)) if page.len() == asked => after(last),
        _ => Bytes::copy_from_slice(to),
    }
}

/// Merges a page of the store with the writes within its bounds, and returns the first `asked` rows.
pub(super) fn merged(page: Rows, asked: usize, writes: impl Iterator<Item = Row>) -> Rows {
    let mut writes = writes.peekable();
    if writes.peek().is_none() {
        return page;
    }
    let mut rows = Rows::new();
    let mut page = page.into_iter().peekable();
    for (key, written) in writes {
        while let Some(row) = page.next_if(|row| row.0 < key) {
            rows.push(row);
        }
        if rows.len() >= asked {
            return rows;
        }
        page.next_if(|row| row.0 == key);
        rows.extend(written.map(|value| (key, value)));
    }
    rows.extend(page);
    rows
}

/// Merges frozen rows of the store with sorted writes.
pub(super) fn frozen<'a>(stored: FrozenRows<'a>, writes: impl Iterator<Item = Row> + 'a) -> FrozenRows<'a> {
    let (mut stored, mut writes) = (stored.peekable(), writes.peekable());
    Box::new(iter::from_fn(move || {
        while let Some((key, value)) = writes.next_if(|(key, _)| {
            stored.peek().is_none_or(|next| next.as_ref().is_ok_and(|(stored_key, _)| key <= stored_key))
        }) {
            stored.next_if(|next| next.as_ref().is_ok_and(|(stored_key, _)| *stored_key == key));
            if let Some(value) = value {
                return Some(Ok((key, value)));
            }
        }
        stored.next()
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The one row behind 50,000 hidden ones is found with few pages.
    #[test]
    fn many_hidden_rows() {
        let key = |number: u16| Bytes::copy_from_slice(&number.to_be_bytes());
        let stored: Rows = (0..=50_000).map(|number| (key(number), Bytes::new())).collect();
        let mut pages = 0;
        let found = scan(b"", b"\xff", 1, |from, asked| {
            pages += 1;
            let first = stored.partition_point(|(key, _)| key[..] < *from);
            let page: Rows = stored[first..].iter().take(asked).cloned().collect();
            let end = page_end(&page, asked, b"\xff");
            let removed = page.iter().filter(|row| row.0 < key(50_000)).map(|row| (row.0.clone(), None));
            Ok((merged(page.clone(), asked, removed), end))
        });
        assert_eq!(found.unwrap(), stored[50_000..]);
        assert!(pages < 60, "{pages} pages");
    }
}
