//! `GET /api/files`: a folder in pages, or the results of a search in it. A page costs the same however many names there are.

use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_actions::folder::{self, top};
use gossamer_client::folders::{Sum, last_within};
use gossamer_client::quota::Quotas;
use gossamer_client::{Client, Info, Listing, Modified, StatError};
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::name::{self, is_folder};
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::List;
use hyper::Response;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::search::Search;
use super::{get, order};
use crate::answer::json;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;

/// The number of names in a page if the browser does not ask for another.
const DEFAULT_PAGE_SIZE: usize = 500;
/// How long a search goes on before it shows what it has found.
const SEARCH_TIME_LIMIT: Duration = Duration::from_millis(150);
/// How long counting may take. The dialog that confirms the deletion of a folder shows the number if it comes in time.
const COUNT_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of names that are looked up at a time.
const PARALLEL_LOOKUPS: usize = 32;

#[derive(Deserialize)]
pub(crate) struct Names {
    #[serde(deserialize_with = "crate::body::names")]
    names: Vec<String>,
}

#[derive(Serialize)]
struct Count {
    files: u64,
    bytes: u64,
}

/// One page of a folder or a search. Fields are only ever added.
#[derive(Default, Serialize)]
pub(crate) struct ListResponse {
    pub(crate) folders: Vec<Folder>,
    pub(crate) files: Vec<File>,
    /// Where the next page begins.
    pub(crate) next: Option<String>,
    /// There is no such folder, as opposed to an empty one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_missing: bool,
}

#[derive(Serialize)]
pub(crate) struct Folder {
    pub(crate) name: String,
    /// Its key for sorting.
    pub(super) order: String,
}

impl Folder {
    fn of(name: &str, prefix: &str) -> Self {
        Folder { name: name.to_owned(), order: make_key_below(name, prefix) }
    }
}

#[derive(Serialize)]
pub(crate) struct File {
    pub(crate) name: String,
    /// Its key for sorting.
    pub(super) order: String,
    pub(crate) size: u64,
    modified_ms: i64,
    #[serde(rename = "type")]
    pub(crate) kind: &'static str,
}

impl File {
    fn of(info: Info, prefix: &str) -> Self {
        let order = make_key_below(&info.name, prefix);
        let (size, modified_ms) = (info.size, unix_ms(info.modified()));
        File { kind: get::guess_type(&info.name), name: info.name, order, size, modified_ms }
    }
}

fn make_key_below(name: &str, prefix: &str) -> String {
    order::make_key(name.strip_prefix(prefix).unwrap_or(name))
}

/// Unix time in milliseconds; negative before 1970.
fn unix_ms(modified: Modified) -> i64 {
    modified.seconds.saturating_mul(1000).saturating_add(i64::from(modified.nanos / 1_000_000))
}

pub(crate) async fn list(client: &Client, call: &Call) -> Result<Response<Body>, Refusal> {
    let (prefix, after, search) = (call.query("prefix"), call.query("after"), call.query("search"));
    name::check_prefix(prefix)?;
    name::check_prefix(after)?;
    let limit = call.query("limit").parse().unwrap_or(DEFAULT_PAGE_SIZE).clamp(1, LIST_PAGE);
    let response = match search {
        "" if prefix.is_empty() && after.is_empty() => {
            let mut first = page(client, prefix, after, limit).await?;
            let listed = first.folders.iter().map(|folder| folder.name.as_str()).collect();
            let empty = Box::pin(top::list_empty_beside(client, &listed, first.next.as_deref())).await?;
            first.folders.extend(empty.iter().map(|bucket| Folder::of(bucket, prefix)));
            first
        }
        "" if is_folder(prefix) && after.is_empty() => {
            let mut first = page(client, prefix, after, limit).await?;
            let is_empty = first.folders.is_empty() && first.files.is_empty() && first.next.is_none();
            first.is_missing = is_empty && !Box::pin(folder::exists(client, prefix)).await?;
            first
        }
        "" => page(client, prefix, after, limit).await?,
        search => search_page(client, prefix, after.to_owned(), limit, &Search::new(search)?).await?,
    };
    Ok(json(&response))
}

pub(crate) async fn page(
    client: &Client,
    prefix: &str,
    after: &str,
    limit: usize,
) -> Result<ListResponse, Refusal> {
    // If the last page ended with a folder, this one begins after everything in that folder.
    let after = if is_folder(after) && after != prefix { last_within(after) } else { after.to_owned() };
    let list = List {
        prefix: prefix.to_owned(),
        after,
        limit: limit as u32,
        delimiter: "/".to_owned(),
        ..List::default()
    };
    let (listed, more) = client.list_objects(list).await?;
    let mut response = ListResponse::default();
    for listed in listed {
        // A key that may not read everything here gets the names in a folder instead of the folder.
        let end = listed.name[prefix.len().min(listed.name.len())..].find('/');
        let entry = end.map_or(listed.name.len(), |end| prefix.len() + end + 1);
        response.next = more.then(|| listed.name[..entry].to_owned());
        if entry == prefix.len() && is_folder(prefix) {
            // The record of the folder itself.
            continue;
        }
        if end.is_none() {
            response.files.extend(Info::of_listed(listed).map(|info| File::of(info, prefix)));
        } else if response.folders.last().is_none_or(|last| last.name != listed.name[..entry]) {
            response.folders.push(Folder::of(&listed.name[..entry], prefix));
        }
    }
    Ok(response)
}

/// `GET /api/count`: how much there is in a folder. Fails if counting takes long.
pub(crate) async fn count(client: &Client, folder: &str) -> Result<Response<Body>, Refusal> {
    name::check_scope(folder)?;
    if let Some(buckets) = Box::pin(Quotas(client).sum_buckets(folder)).await? {
        let Sum { files, bytes } = buckets.into_iter().fold(Sum::default(), |all, (_, sum)| all + sum);
        return Ok(json(&Count { files, bytes }));
    }
    let (mut listing, mut sum) = (Listing::new(client, folder), Sum::default());
    let counted = async {
        while let Some(info) = listing.next().await? {
            sum = sum + Sum::of(&info);
        }
        Ok::<_, Refusal>(json(&Count { files: sum.files, bytes: sum.bytes }))
    };
    let late = |_| Refusal::new(RefusalKind::Busy, "there is too much in this folder to count it now");
    timeout(COUNT_TIMEOUT, counted).await.map_err(late)?
}

/// `POST /api/missing`: those of the files and folders that do not exist.
pub(crate) async fn list_missing(client: &Client, request: Names) -> Result<Response<Body>, Refusal> {
    let client = client.clone();
    let found: Vec<Option<String>> = stream::iter(request.names)
        .map(move |name| keep_if_missing(client.clone(), name))
        .buffered(PARALLEL_LOOKUPS)
        .boxed()
        .try_collect()
        .await?;
    Ok(json(&found.into_iter().flatten().collect::<Vec<_>>()))
}

async fn keep_if_missing(client: Client, name: String) -> Result<Option<String>, Refusal> {
    name::check_scope(&name)?;
    if is_folder(&name) {
        let exists = Box::pin(folder::exists(&client, &name)).await?;
        return Ok((!exists).then_some(name));
    }
    match client.stat(&name).await {
        Ok(_) => Ok(None),
        Err(StatError::NotFound(_)) => Ok(Some(name)),
        Err(error) => Err(error.into()),
    }
}

/// Searches the names below the prefix, until the page is full or the time is up.
async fn search_page(
    client: &Client,
    prefix: &str,
    mut after: String,
    limit: usize,
    search: &Search,
) -> Result<ListResponse, Refusal> {
    let (began, mut response) = (Instant::now(), ListResponse::default());
    loop {
        let (listed, more) = client.list(prefix, &after, LIST_PAGE).await?;
        for info in listed {
            after.clone_from(&info.name);
            match search.finds(&info.name[prefix.len()..]) {
                true if info.is_folder() => response.folders.push(Folder::of(&info.name, prefix)),
                true => response.files.push(File::of(info, prefix)),
                false => {}
            }
            if response.files.len() + response.folders.len() == limit {
                response.next = Some(after);
                return Ok(response);
            }
        }
        if !more || began.elapsed() >= SEARCH_TIME_LIMIT {
            response.next = more.then_some(after);
            return Ok(response);
        }
    }
}
