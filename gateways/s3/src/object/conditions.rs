//! Preconditions of a request on the current object: `If-Match` and the like.

use gossamer_client::{Client, Condition, Kind, Lookup, Object};
use hyper::{HeaderMap, StatusCode};

use super::properties::etag_of;
use crate::error::S3Error;
use crate::text::read_http_date;

/// The value of a header with a condition. One that is not ASCII counts as empty, so it matches no object and the condition stays in force.
fn condition<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

/// Checks the conditions of a read, or those on the source of a copy. `prefix` comes before the usual header names.
pub(crate) fn check_read(headers: &HeaderMap, prefix: &str, object: &Object) -> Result<(), S3Error> {
    let text = |name: &str| condition(headers, &format!("{prefix}{name}"));
    let date = |name: &str| text(name).and_then(read_http_date);
    // Dates in headers have no fractions.
    let modified = object.info.modified_ms / 1000 * 1000;
    let etag = etag_of(object);
    let is_since = |date: u64| modified > date;
    match text("if-match") {
        Some(wanted) if !matches_etag(wanted, &etag) => return Err(S3Error::condition()),
        None if date("if-unmodified-since").is_some_and(is_since) => return Err(S3Error::condition()),
        _ => {}
    }
    let is_known = match text("if-none-match") {
        Some(known) => matches_weakly(known, &etag),
        None => date("if-modified-since").is_some_and(|date| !is_since(date)),
    };
    if is_known && prefix.is_empty() {
        return Err(S3Error::new(StatusCode::NOT_MODIFIED, "NotModified", "the client has this version"));
    }
    if is_known { Err(S3Error::condition()) } else { Ok(()) }
}

/// Whether the requested range applies. With `If-Range`, the client has part of one version, and cannot use a part of another.
pub(crate) fn is_range_usable(headers: &HeaderMap, object: &Object) -> bool {
    let known = condition(headers, "if-range");
    known.is_none_or(|known| is_version(known, &etag_of(object), object.info.modified_ms))
}

/// Whether an ETag or a date names exactly this version. A weak ETag never does.
fn is_version(known: &str, etag: &str, modified_ms: u64) -> bool {
    match read_http_date(known) {
        Some(date) => date == modified_ms / 1000 * 1000,
        None => known.trim_matches('"') == etag,
    }
}

/// Whether a list of ETags has this one, possibly as a weak one. That is enough only for `If-None-Match`.
fn matches_weakly(list: &str, etag: &str) -> bool {
    list.split(',').any(|one| matches_etag(one.trim().trim_start_matches("W/"), etag))
}

/// Whether a list of ETags, with or without quotes, has this one. `*` stands for any.
fn matches_etag(list: &str, etag: &str) -> bool {
    let mut each = list.split(',').map(|one| one.trim().trim_matches('"'));
    each.any(|one| one == "*" || one == etag)
}

/// The condition of a write or delete. `is_first` says that this is certainly the first attempt, which is refused at once if the condition
/// does not hold.
pub(crate) async fn of_write(
    client: &Client,
    name: &str,
    headers: &HeaderMap,
    is_first: bool,
) -> Result<Option<Condition>, S3Error> {
    let text = |name: &str| condition(headers, name);
    match (text("if-match"), text("if-none-match")) {
        (None, None) => Ok(None),
        (None, Some("*")) => {
            if is_first {
                match client.find_object(name).await {
                    Ok(Some(_)) => return Err(S3Error::condition()),
                    Err(error) if error.kind() != Kind::Refused => return Err(error.into()),
                    // The key may be one that only writes. The cluster checks its rights and the condition with the write.
                    Ok(None) | Err(_) => {}
                }
            }
            Ok(Some(Condition::IfAbsent))
        }
        (Some(wanted), None) => match client.find_object(name).await? {
            Some(found) if matches_etag(wanted, &etag_of(&found)) => {
                Ok(Some(Condition::IfVersion(found.info.version)))
            }
            // If the first attempt has succeeded, the cluster answers with its outcome, whatever the condition is.
            _ if !is_first => Ok(Some(Condition::IfVersion(0))),
            None => Err(S3Error::no_key()),
            _ => Err(S3Error::condition()),
        },
        (None, Some(known)) => match client.find_object(name).await? {
            Some(found) if !matches_weakly(known, &etag_of(&found)) => {
                Ok(Some(Condition::IfVersion(found.info.version)))
            }
            // This may be what the first attempt has stored.
            Some(_) if !is_first => Ok(Some(Condition::IfVersion(0))),
            Some(_) => Err(S3Error::condition()),
            None => Ok(Some(Condition::IfAbsent)),
        },
        _ => Err(S3Error::unsupported("writes with two conditions")),
    }
}

/// The conditions under which an object is deleted.
#[derive(Debug, Default)]
pub(crate) struct DeleteConditions {
    pub(crate) etag: Option<String>,
    pub(crate) size: Option<String>,
    /// When it was written, as HTTP has it.
    pub(crate) modified: Option<String>,
}

impl DeleteConditions {
    /// The conditions that a request to delete one object has.
    pub(crate) fn of(headers: &HeaderMap) -> DeleteConditions {
        let text = |name: &str| condition(headers, name).map(str::to_owned);
        let modified = text("x-amz-if-match-last-modified-time");
        DeleteConditions { etag: text("if-match"), size: text("x-amz-if-match-size"), modified }
    }

    /// What must hold for the object to be deleted. None if the request has no conditions.
    pub(crate) async fn version(&self, client: &Client, name: &str) -> Result<Option<Condition>, S3Error> {
        if self.is_empty() {
            return Ok(None);
        }
        match client.look_up(name, false).await? {
            Lookup::Object(found) => self.check(Some(&found)).map(Some),
            Lookup::Marker(_) => Err(S3Error::condition()),
            Lookup::Nothing => self.check(None).map(Some),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.etag.is_none() && self.size.is_none() && self.modified.is_none()
    }

    fn check(&self, found: Option<&Object>) -> Result<Condition, S3Error> {
        // An object that is created in the meantime stays, because the conditions were not checked for it.
        let Some(found) = found else { return Ok(Condition::IfAbsent) };
        if self.hold_for(found) {
            Ok(Condition::IfVersion(found.info.version))
        } else {
            Err(S3Error::condition())
        }
    }

    pub(crate) fn hold_for(&self, found: &Object) -> bool {
        let modified = found.info.modified_ms / 1000 * 1000;
        self.etag.as_ref().is_none_or(|etag| matches_etag(etag, &etag_of(found)))
            && self.size.as_ref().is_none_or(|size| size.parse::<u64>().ok() == Some(found.info.size))
            && self.modified.as_ref().is_none_or(|date| read_http_date(date) == Some(modified))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A client resumes a download only of the version with which it began.
    #[test]
    fn other_version() {
        let is = |known: &str| is_version(known, "0f", 1_278_539_584_900);
        assert!(is("\"0f\"") && is("Wed, 07 Jul 2010 21:53:04 GMT"));
        assert!(!is("\"0e\"") && !is("W/\"0f\"") && !is("Wed, 07 Jul 2010 21:53:05 GMT"));
    }

    /// A conditional delete that finds no object does not delete one that is created before the delete is carried out.
    #[test]
    fn appears_meanwhile() {
        let wanted = DeleteConditions { size: Some("1".to_owned()), ..DeleteConditions::default() };
        assert_eq!(wanted.check(None).map_err(|error| error.code), Ok(Condition::IfAbsent));
    }
}
