//! `mc ls`, `mc find` and `mc stat`. Scripts cut the lines of `ls` into fields, so these are the ones of MinIO's client.

use futures_util::TryStreamExt;
use gossamer_actions::text::size;
use gossamer_proto::input::date;
use gossamer_s3_client::{Entry, EntryKind, Listing, Store};
use gossamer_terminal::tell;
use serde_json::json;

use super::args::{Ls, Options};
use super::place::Place;
use super::{alias, failed};
use crate::failure::Failure;

pub(super) async fn ls(options: &Options, ls: &Ls, path: &str) -> Result<(), Failure> {
    let listing = if ls.recursive { Listing::Objects } else { Listing::Folder };
    if let Some(config) = alias::find(options, path.trim_end_matches('/'))? {
        return buckets(options, &Store::new(config).await?, listing).await;
    }
    let place = Place::of(options, path).await?;
    let mut entries = match &place {
        Place::Remote(remote) => remote.entries(&remote.prefix().await?, listing),
        // MinIO's client takes it for a prefix. Scripts wait with `until mc ls NAME` before they set that alias.
        Place::Local(local) if !path.contains('/') && !local.exists() => {
            tell!("mc: `{path}` is neither an alias nor a local file");
            return Ok(());
        }
        Place::Local(local) if !local.is_dir() => return stat(options, path).await,
        Place::Local(_) => place.entries(listing)?,
    };
    while let Some(entry) = entries.try_next().await? {
        // An empty key is the marker of the listed folder.
        print(options, if entry.key.is_empty() { "/" } else { &entry.key }, &entry)?;
    }
    Ok(())
}

async fn buckets(options: &Options, store: &Store, listing: Listing) -> Result<(), Failure> {
    for bucket in store.buckets().await? {
        if listing == Listing::Folder {
            print(options, &format!("{}/", bucket.key), &bucket)?;
            continue;
        }
        let mut entries = store.list(&bucket.key, "", listing);
        while let Some(entry) = entries.try_next().await? {
            print(options, &format!("{}/{}", bucket.key, entry.key), &entry)?;
        }
    }
    Ok(())
}

pub(super) async fn find(options: &Options, path: &str) -> Result<(), Failure> {
    let place = Place::of(options, path).await?;
    let print = |path: &str, entry: &Entry| options.print(path, json!({"key": path, "size": entry.size}));
    if !place.is_folder().await? {
        return print(path, &place.file().await?.ok_or_else(|| absent(&place))?);
    }
    let mut entries = place.entries(Listing::Objects)?;
    while let Some(entry) = entries.try_next().await? {
        print(&format!("{}/{}", path.trim_end_matches('/'), entry.key), &entry)?;
    }
    Ok(())
}

pub(super) async fn stat(options: &Options, path: &str) -> Result<(), Failure> {
    if let Some(config) = alias::find(options, path.trim_end_matches('/'))? {
        return buckets(options, &Store::new(config).await?, Listing::Folder).await;
    }
    let place = Place::of(options, path).await?;
    match place.file().await? {
        Some(entry) => print(options, path, &entry),
        None if place.is_folder().await? => {
            print(options, path, &Entry { kind: EntryKind::Folder, ..Entry::default() })
        }
        None => Err(absent(&place)),
    }
}

pub(super) fn absent(place: &Place) -> Failure {
    failed(match place {
        Place::Remote(_) => "the object does not exist",
        Place::Local(_) => "the path does not exist on this machine, and begins with no alias",
    })
}

fn print(options: &Options, key: &str, entry: &Entry) -> Result<(), Failure> {
    let (kind, class) = if entry.kind == EntryKind::Folder { ("folder", "") } else { ("file", " STANDARD") };
    let (time, size) = (date::of_ms(entry.modified_ms), size::of(entry.size, false).replace(' ', ""));
    options.print(
        &format!("[{} UTC] {size:>6}{class} {key}", time.strftime("%F %T")),
        json!({"type": kind, "key": key, "size": entry.size, "etag": entry.etag, "lastModified": format!("{time}Z")}),
    )
}
