//! `mc cp`, `mc mirror`, `mc cat` and `mc pipe`: between this machine and a store.

use std::fs::{self, File};
use std::future::ready;
use std::io::{self, Write};
use std::path::Path;

use futures_util::TryStreamExt;
use gossamer_s3_client::{Entry, Listing};
use serde_json::json;
use tokio::io::AsyncRead;

use super::args::{Cp, Mirror, Options};
use super::failed;
use super::list::absent;
use super::place::{Place, Remote, at};
use crate::failure::Failure;
use crate::show::{self, tell};

/// Each may have a part of 16 MiB in memory.
const CONCURRENT_COPIES: usize = 4;

pub(super) async fn cp(options: &Options, cp: &Cp, source: &str) -> Result<(), Failure> {
    let (from, to) = (Place::of(options, source).await?, Place::of(options, &cp.target).await?);
    let name = source.rsplit('/').next().unwrap_or_default();
    if from.file().await?.is_some() {
        let is_bucket = matches!(&to, Place::Remote(remote) if remote.key.is_empty());
        // A key that may only write cannot look for a folder. Other failures come back with the copy.
        let is_into = is_bucket
            || cp.sources.len() > 1
            || cp.target.ends_with('/')
            || to.is_folder().await.unwrap_or(false);
        return copy(options, &from, &if is_into { to.join(name)? } else { to }).await;
    }
    if !from.is_folder().await? {
        return Err(absent(&from));
    }
    if !cp.recursive {
        return Err(failed("this is a folder; --recursive copies it"));
    }
    // Unlike cp, MinIO's client takes `seed/.` for the folder itself.
    let resolved = [".", ".."].contains(&name).then(|| Path::new(source).canonicalize().unwrap_or_default());
    let name = resolved
        .as_ref()
        .map_or_else(|| name.into(), |path| path.file_name().unwrap_or_default().to_string_lossy());
    let to = if name.is_empty() { to } else { to.join(&name)? };
    each_file(&from, async |entry| copy(options, &from.join(&entry.key)?, &to.join(&entry.key)?).await).await
}

pub(super) async fn mirror(options: &Options, mirror: &Mirror) -> Result<(), Failure> {
    let (from, to) = (Place::of(options, &mirror.source).await?, Place::of(options, &mirror.target).await?);
    each_file(&from, async |entry| {
        let target = to.join(&entry.key)?;
        match target.file().await? {
            Some(there)
                if there.size == entry.size && there.modified_ms / 1000 >= entry.modified_ms / 1000 => {}
            // MinIO's client does not fail either.
            Some(_) if !mirror.overwrite => {
                tell!("mc: `{}` differs, and only --overwrite replaces it", entry.key)
            }
            _ => copy(options, &from.join(&entry.key)?, &target).await?,
        }
        Ok(())
    })
    .await
}

pub(super) async fn cat(options: &Options, path: &str) -> Result<(), Failure> {
    download(&object(options, path).await?, |piece| show::written(io::stdout().write_all(piece))).await?;
    show::written(io::stdout().flush())
}

pub(super) async fn pipe(options: &Options, path: &str) -> Result<(), Failure> {
    upload(&object(options, path).await?, Path::new(path), tokio::io::stdin()).await?;
    options.confirm(&format!("Stored `{path}`."), json!({"target": path}))
}

async fn object(options: &Options, path: &str) -> Result<Remote, Failure> {
    let remote = Remote::of(options, path).await?;
    if remote.key.is_empty() { Err(failed("the path needs a key after the bucket")) } else { Ok(remote) }
}

async fn each_file(folder: &Place, copy: impl AsyncFn(Entry) -> Result<(), Failure>) -> Result<(), Failure> {
    let is_marker = |entry: &Entry| entry.size == 0 && (entry.key.is_empty() || entry.key.ends_with('/'));
    let files = folder.entries(Listing::Objects)?.try_filter(|entry| ready(!is_marker(entry)));
    files.try_for_each_concurrent(CONCURRENT_COPIES, |entry| copy(entry)).await
}

async fn copy(options: &Options, from: &Place, to: &Place) -> Result<(), Failure> {
    match (from, to) {
        (Place::Local(path), Place::Remote(remote)) => {
            upload(remote, path, tokio::fs::File::open(path).await.map_err(at(path))?).await?
        }
        (Place::Remote(remote), Place::Local(path)) => save(remote, path).await?,
        (Place::Local(_), Place::Local(_)) => {
            return Err(failed("neither path begins with an alias; `mc alias set` makes one"));
        }
        (Place::Remote(_), Place::Remote(_)) => {
            return Err(failed(
                "one path has to be local; `gossamer cp` copies within a cluster, and `gossamer import` from another store",
            ));
        }
    }
    let [source, target] = [from, to].map(|place| match place {
        Place::Local(path) => path.display().to_string(),
        Place::Remote(remote) => format!("{}/{}", remote.bucket, remote.key),
    });
    options.confirm(&format!("`{source}` -> `{target}`"), json!({"source": source, "target": target}))
}

/// The content type follows from `name`.
async fn upload(to: &Remote, name: &Path, content: impl AsyncRead + Unpin) -> Result<(), Failure> {
    let content_type = mime_guess::from_path(name).first_or_octet_stream();
    Ok(to.store.put(&to.bucket, &to.key, content_type.as_ref(), content).await?)
}

async fn download(from: &Remote, mut write: impl FnMut(&[u8]) -> Result<(), Failure>) -> Result<(), Failure> {
    let mut download = from.store.get(&from.bucket, &from.key).await?;
    while let Some(piece) = download.next().await? {
        write(&piece)?;
    }
    Ok(())
}

/// Replaces a file only by a complete one.
async fn save(from: &Remote, path: &Path) -> Result<(), Failure> {
    let write_to = async |target: &Path| {
        let mut file = File::create(target).map_err(at(path))?;
        download(from, |piece| file.write_all(piece).map_err(at(path))).await
    };
    // A rename would replace a device or a link, such as /dev/stdout.
    if fs::symlink_metadata(path).is_ok_and(|found| !found.is_file()) {
        return write_to(path).await;
    }
    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(path))?;
    let draft = path.with_file_name(format!(".{}.part", blake3::hash(path.as_os_str().as_encoded_bytes())));
    let saved = write_to(&draft).await.and_then(|()| fs::rename(&draft, path).map_err(at(path)));
    saved.inspect_err(|_| drop(fs::remove_file(&draft)))
}
