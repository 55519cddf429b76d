//! Lists the objects in a bucket, and all buckets.

use std::collections::BTreeSet;

use data_encoding::BASE64URL_NOPAD;
use futures_util::{StreamExt, stream};
use gossamer_client::{Client, Kind, ListError};
use gossamer_proto::limits::{LIST_PAGE, NAME_BYTES};
use gossamer_proto::name::internal;
use gossamer_proto::rights::EVERYTHING;
use gossamer_proto::v1::{List, Listed};

use super::encoding::{Encoding, read_marker};
use super::settings::owner;
use super::{CONCURRENT_LOOKUPS, list_metadata, region};
use crate::access::actions;
use crate::access::limits::Authorizer;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::etag;
use crate::rights::{self, Need};
use crate::text::{iso_time, number};
use crate::xml::Xml;

/// The three requests that list objects. They differ in how they say where the next page begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListApi {
    V1,
    V2,
    /// `ListObjectVersions`. This module answers it for buckets without versioning, where each object has one version.
    Versions,
}

/// One page of a bucket.
struct Page {
    objects: Vec<Listed>,
    groups: Vec<String>,
    /// The name after which the next page begins, if there is one.
    next: Option<String>,
}

pub(crate) async fn objects(gateway: &Gateway, call: &Call, api: ListApi) -> Result<String, S3Error> {
    let encoding = Encoding::of(&call.query)?;
    let settings = gateway.buckets.settings(&call.bucket).await?;
    let parameter = |name: &str| call.query.get(name).unwrap_or_default();
    let token = match parameter("continuation-token") {
        "" => None,
        token => Some(decode_token(token)?),
    };
    let after = &match (api, &token) {
        (ListApi::V1, _) => read_marker(&call.query, "marker"),
        (ListApi::Versions, _) => read_marker(&call.query, "key-marker"),
        (ListApi::V2, Some(token)) => token.clone(),
        (ListApi::V2, None) => parameter("start-after").to_owned(),
    };
    let (prefix, delimiter) = (parameter("prefix"), parameter("delimiter"));
    let limit = limit(call.query.get("max-keys"))?;
    let page = page(call.client(), &call.bucket, (prefix, delimiter), after, limit, token.is_some()).await?;
    let count = page.objects.len() + page.groups.len();
    // A list leaves out what the key may not read, so an empty one may only mean that a right is missing.
    if let Some(account) =
        call.requester.account.as_ref().filter(|_| count == 0 && !call.is_allowed_by_bucket)
    {
        rights::check_key(account, Need::AnyRight, call).await?;
    }
    let metadata = list_metadata::of_page(gateway, call, &page.objects).await?;
    let name = |name: &str| encoding.name(name);
    let with_owner = api != ListApi::V2 || parameter("fetch-owner").eq_ignore_ascii_case("true");
    let root = if api == ListApi::Versions { "ListVersionsResult" } else { "ListBucketResult" };
    Ok(Xml::document(root, true, |xml| {
        // Clients expect the prefix unencoded in version 1, and encoded in the other requests.
        let shown = if api == ListApi::V1 { prefix.to_owned() } else { name(prefix) };
        xml.text("Name", &call.bucket).text("Prefix", shown).text("MaxKeys", limit);
        xml.text("IsTruncated", page.next.is_some());
        xml.optional("Delimiter", call.query.value("delimiter").map(name));
        encoding.declare(xml);
        let next = page.next.as_deref();
        match api {
            ListApi::V1 => {
                xml.text("Marker", name(after));
                // Without a delimiter clients go on after the last key, if XML could carry it. MinIO always sends the marker.
                let is_expected = !delimiter.is_empty() || gateway.folders.get().is_some();
                if let Some(next) = next.filter(|next| is_expected || encoding.marker(next) != name(next)) {
                    xml.text("NextMarker", encoding.marker(next));
                }
            }
            ListApi::V2 => {
                xml.text("KeyCount", count);
                xml.optional("ContinuationToken", call.query.get("continuation-token"));
                xml.optional("StartAfter", call.query.value("start-after").map(name));
                xml.optional(
                    "NextContinuationToken",
                    next.map(|next| BASE64URL_NOPAD.encode(next.as_bytes())),
                );
            }
            ListApi::Versions => {
                xml.text("KeyMarker", name(after)).text("VersionIdMarker", "");
                if let Some(next) = next {
                    xml.text("NextKeyMarker", encoding.marker(next)).text("NextVersionIdMarker", "null");
                }
            }
        }
        for object in &page.objects {
            xml.within(if api == ListApi::Versions { "Version" } else { "Contents" }, |xml| {
                xml.text("Key", name(&object.name));
                if api == ListApi::Versions {
                    xml.text("VersionId", "null").text("IsLatest", true);
                }
                xml.text("LastModified", iso_time(object.modified_ms));
                xml.text("ETag", format!("\"{}\"", etag(&object.etag, &object.blake3)));
                xml.text("Size", object.size).text("StorageClass", "STANDARD");
                if let Some(metadata) = metadata.get(&object.name) {
                    metadata.write(xml);
                }
                if with_owner {
                    xml.within("Owner", |xml| owner(xml, &settings.owner));
                }
            });
        }
        for group in &page.groups {
            xml.within("CommonPrefixes", |xml| {
                xml.text("Prefix", name(group));
            });
        }
    }))
}

/// Reads how many names a page may have.
pub(crate) fn limit(given: Option<&str>) -> Result<usize, S3Error> {
    let limit = given.filter(|given| !given.is_empty()).map_or(Ok(LIST_PAGE), str::parse);
    limit
        .map(|limit| limit.min(LIST_PAGE))
        .map_err(|_| S3Error::invalid("the length of a page is not a number"))
}

fn decode_token(token: &str) -> Result<String, S3Error> {
    let name = BASE64URL_NOPAD.decode(token.as_bytes()).ok().and_then(|name| String::from_utf8(name).ok());
    name.ok_or_else(|| S3Error::invalid("the continuation token is not one of this bucket"))
}

/// Returns the names after `after`. `goes_on` means that a previous page ended there, so the group of `after` was already listed.
async fn page(
    client: &Client,
    bucket: &str,
    (prefix, delimiter): (&str, &str),
    after: &str,
    limit: usize,
    goes_on: bool,
) -> Result<Page, S3Error> {
    let in_bucket = |name: &str| format!("{bucket}/{name}");
    let list_start = list_start(after, NAME_BYTES.saturating_sub(bucket.len() + 1));
    let list = List {
        prefix: in_bucket(prefix),
        after: if list_start.is_empty() { String::new() } else { in_bucket(&list_start) },
        limit: limit as u32,
        delimiter: delimiter.to_owned(),
        ..List::default()
    };
    let mut page = Page { objects: Vec::new(), groups: Vec::new(), next: None };
    if limit == 0 {
        return Ok(page);
    }
    let (listed, more) = match client.list_objects(list).await {
        Ok(listed) => listed,
        // The prefix is not valid in names, so no name has it.
        Err(ListError::Ask(error)) if error.kind() == Kind::Usage => (Vec::new(), false),
        Err(error) => return Err(error.into()),
    };
    let last = listed.last().filter(|_| more);
    page.next =
        last.map(|last| next_marker(&last.name[bucket.len() + 1..], prefix, delimiter, bucket.len() + 1));
    let mut last =
        group(after, prefix, delimiter).filter(|group| goes_on || *group == after).map(str::to_owned);
    for mut object in listed {
        object.name = object.name.split_off(bucket.len() + 1);
        // For a key that may not read everything, the cluster lists names instead of groups.
        match group(&object.name, prefix, delimiter) {
            Some(group) if last.as_deref() == Some(group) => {}
            Some(group) => {
                page.groups.push(group.to_owned());
                last = Some(group.to_owned());
            }
            None => page.objects.push(object),
        }
    }
    Ok(page)
}

/// Turns `after` into a start position that the cluster accepts: without control characters, and with at most `bytes` bytes, like every
/// name. Only names close to that length may then be listed although they come before `after`.
pub(crate) fn list_start(after: &str, bytes: usize) -> String {
    let valid = after.split(char::is_control).next().unwrap_or_default();
    let mut list_start = valid.to_owned();
    // The control characters U+007F to U+009F sort after every ASCII character that a name can have, and before all non-ASCII ones. The
    // other control characters sort before both.
    if after[valid.len()..].starts_with(|letter: char| letter > ' ') {
        list_start.extend(['~', char::MAX]);
    }
    while list_start.len() > bytes {
        list_start.pop();
    }
    list_start
}

/// The group (common prefix) of a key: its beginning up to the first delimiter after the prefix.
pub(crate) fn group<'a>(key: &'a str, prefix: &str, delimiter: &str) -> Option<&'a str> {
    let at = key.strip_prefix(prefix)?.find(delimiter).filter(|_| !delimiter.is_empty())?;
    Some(&key[..prefix.len() + at + delimiter.len()])
}

/// Where the next page begins if this key is the last one in the list of the cluster. `before` is the length of what comes before the key
/// in the name of the file.
fn next_marker(key: &str, prefix: &str, delimiter: &str, before: usize) -> String {
    match group(key, prefix, delimiter) {
        // The other names of the group are not listed, so the next page begins after all of them.
        Some(group) if group != key && before + group.len() + char::MAX.len_utf8() <= NAME_BYTES => {
            format!("{group}{}", char::MAX)
        }
        _ => key.to_owned(),
    }
}

/// All buckets in which the key of the request has a right.
pub(crate) async fn buckets(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let name = call.requester.account.as_ref().map(|account| account.name.clone()).unwrap_or_default();
    let grants = match &call.requester.account {
        Some(account) => account.grants().await?,
        // Anonymous requests see no buckets. Public ones can be reached only by name.
        None => Default::default(),
    };
    let mut names: BTreeSet<String> = if grants.iter().any(|(scope, _)| scope == EVERYTHING) {
        all(gateway).await?
    } else {
        grants.iter().filter_map(|(scope, _)| Some(scope.split_once('/')?.0.to_owned())).collect()
    };
    if let Some(judge) = Authorizer::of(gateway, call) {
        names.retain(|name| judge.shows(name));
        if names.is_empty() {
            judge.require(actions::LIST_BUCKETS)?;
        }
    }
    let parameter = |name: &str| call.query.get(name).unwrap_or_default();
    let after = match parameter("continuation-token") {
        "" => String::new(),
        token => decode_token(token)?,
    };
    let most = match number("max-buckets", call.query.get("max-buckets"))? {
        Some(0) => return Err(S3Error::invalid("max-buckets is at least 1")),
        most => most.map_or(usize::MAX, |most| most as usize),
    };
    let wanted_region = call.query.value("bucket-region");
    let look_up = |name: String| async move {
        let settings = gateway.buckets.settings(&name).await;
        (name, settings)
    };
    let is_wanted = |name: &String| *name > after && name.starts_with(parameter("prefix"));
    let names: Vec<String> = names.into_iter().filter(is_wanted).collect();
    let (mut found, mut next) = (Vec::<(String, _)>::new(), None);
    let mut looked_up = stream::iter(names.into_iter().map(look_up)).buffered(CONCURRENT_LOOKUPS);
    while let Some((name, settings)) = looked_up.next().await {
        match settings {
            Ok(settings)
                if wanted_region.is_some_and(|wanted| wanted != region::find(gateway, &settings)) => {}
            Ok(_) if found.len() >= most => {
                next = found.last().map(|(last, _)| BASE64URL_NOPAD.encode(last.as_bytes()));
                break;
            }
            Ok(settings) => found.push((name, settings)),
            Err(error) if error.code == S3Error::no_bucket("").code => {}
            Err(error) => return Err(error),
        }
    }
    Ok(Xml::document("ListAllMyBucketsResult", true, |xml| {
        xml.within("Owner", |xml| owner(xml, &name));
        xml.within("Buckets", |xml| {
            for (name, settings) in &found {
                xml.within("Bucket", |xml| {
                    xml.text("Name", name).text("CreationDate", iso_time(settings.made_ms));
                    xml.text("BucketRegion", region::find(gateway, settings));
                });
            }
        });
        xml.optional("Prefix", call.query.value("prefix"));
        xml.optional("ContinuationToken", next);
    }))
}

/// The names of all buckets: of those with files, settings or versioning.
pub(crate) async fn all(gateway: &Gateway) -> Result<BTreeSet<String>, S3Error> {
    let mut names = BTreeSet::new();
    for prefix in ["".to_owned(), internal::MARK.to_string()] {
        let mut list = Some(List { prefix, delimiter: "/".to_owned(), ..List::default() });
        while let Some(groups) = gateway.accounts.member().next_page(&mut list).await? {
            let names_of = groups.iter().map(|group| group.name.trim_start_matches(internal::MARK));
            names.extend(names_of.map(|name| name.trim_end_matches('/').to_owned()));
        }
    }
    names.extend(gateway.buckets.versioned().await?);
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The next page leaves out the rest of a group, even if the client sends back only a name. Otherwise both pages would have the group.
    #[test]
    fn goes_on_after_group() {
        let next = next_marker("a/b/c", "a/", "/", 4);
        assert!(next.as_str() > "a/b/\u{ffff}" && next.as_str() < "a/c", "{next:?}");
        assert_eq!(
            [
                next_marker("a/b/", "a/", "/", 4),
                next_marker("a/b", "a/", "/", 4),
                next_marker("a/b", "", "", 4)
            ],
            ["a/b/", "a/b", "a/b"]
        );
    }

    /// A list may start after a string that is not a valid name. It has all names that sort later, and none that sort earlier.
    #[test]
    fn begins_anywhere() {
        let long = "x".repeat(30);
        for (after, before, next) in [
            ("a\u{85}b", "a~b", "a\u{a0}"),
            ("a\u{7f}", "a~", "aü"),
            ("a\nb", "a", "a b"),
            ("\u{9f}", "~", "ü"),
            (long.as_str(), &long[..20], "xy"),
            ("a/b", "a/b", "a/b "),
        ] {
            let list_start = list_start(after, 20);
            assert!(
                before <= list_start.as_str() && list_start.as_str() < next && list_start.len() <= 20,
                "{after:?}: {list_start:?}"
            );
        }
    }
}
