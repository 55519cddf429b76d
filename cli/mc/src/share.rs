//! `mc share`. Scripts cut out the line that begins with `Share:`, or the field `share`, so these are the ones of MinIO's client.

use std::time::Duration;

use futures_util::TryStreamExt;
use gossamer_proto::input::typed::for_shell;
use gossamer_s3_client::{EntryKind, FormKeys, Listing, Method, Presigner, Request, StatusCode};
use gossamer_world::World;
use serde_json::json;

use super::args::{Options, Sharing};
use super::list::absent;
use super::place::{Place, Remote};
use super::{alias, failed};
use crate::failure::Failure;

pub(super) async fn download(options: &Options, sharing: &Sharing, path: &str) -> Result<(), Failure> {
    let remote = Remote::of(options, path).await?;
    let place = Place::Remote(remote.clone());
    let is_object = place.file().await?.is_some();
    if !is_object && !place.is_folder().await? {
        return Err(absent(&place));
    }
    let presigner = make_presigner(options, path, &remote, sharing.expire)?;
    let share = |key: &str| -> Result<(), Failure> {
        print(options, &presigner, &remote.bucket, key, &presigner.sign_download(&remote.bucket, key)?)
    };
    if is_object {
        return share(&remote.key);
    }
    let mut entries = place.entries(if sharing.recursive { Listing::Objects } else { Listing::Folder })?;
    while let Some(entry) = entries.try_next().await? {
        // An empty key is the marker of the listed folder.
        if entry.kind == EntryKind::Object && !entry.key.is_empty() {
            share(&format!("{}{}", remote.folder(), entry.key))?;
        }
    }
    Ok(())
}

/// Prints a command for `curl`, in which its user replaces `<FILE>`, and for a prefix also `<NAME>`.
pub(super) async fn upload(
    options: &Options,
    sharing: &Sharing,
    content_type: Option<&str>,
    path: &str,
) -> Result<(), Failure> {
    let remote = Remote::of(options, path).await?;
    let Remote { store, bucket, key } = &remote;
    if !sharing.recursive && *key == remote.folder() {
        return Err(failed("name an object, or share a folder with --recursive"));
    }
    // The store names its region in the answer. A key that may upload need not have the right to ask.
    if let Err(error) = store.call(&Request::new(Method::HEAD, bucket, "")).await
        && (error.is_transient() || error.status() == Some(StatusCode::NOT_FOUND))
    {
        return Err(error.into());
    }
    let presigner = make_presigner(options, path, &remote, sharing.expire)?;
    let (keys, name) =
        if sharing.recursive { (FormKeys::Prefixed(key), "<NAME>") } else { (FormKeys::One(key), "") };
    let mut words = vec!["curl".to_owned(), format!("{}/{bucket}/", presigner.endpoint)];
    // With -F, curl would take a value such as `@a` or `a;type=b` for an instruction.
    for (field, value) in presigner.sign_form(bucket, keys, content_type) {
        words.push(format!("--form-string {}", for_shell(&format!("{field}={value}"))));
    }
    words.push(format!("--form-string {}{name}", for_shell(&format!("key={key}"))));
    words.push("-F file=@<FILE>".to_owned());
    print(options, &presigner, bucket, key, &words.join(" "))
}

/// Call it after a request, by which the client learns the store's region.
fn make_presigner(
    options: &Options,
    path: &str,
    remote: &Remote,
    validity: Duration,
) -> Result<Presigner, Failure> {
    let config = alias::of_path(options, path)?;
    Ok(Presigner {
        endpoint: config.endpoint,
        credentials: config.credentials.ok_or_else(|| alias::keyless(path))?,
        region: remote.store.region(),
        now_ms: World::real().clock.unix_ms(),
        validity,
    })
}

fn print(
    options: &Options,
    presigner: &Presigner,
    bucket: &str,
    key: &str,
    share: &str,
) -> Result<(), Failure> {
    let url = format!("{}/{bucket}/{key}", presigner.endpoint);
    let lines = [
        format!("URL: {url}"),
        format!("Expire: {}", humantime::format_duration(presigner.validity)),
        format!("Share: {share}"),
    ];
    let nanoseconds = presigner.validity.as_secs() * 1_000_000_000;
    options.print_lines(&lines, json!({"url": url, "share": share, "timeLeft": nanoseconds}))
}
