//! `gossamer put PATH… [NAME]` and `gossamer put NAME -- COMMAND…`
//!
//! - [`several`]: several paths, and folders
//! - [`stream`]: content from a pipe, and when its end counts
//! - [`running`]: the command that writes it

mod running;
mod several;
mod stream;

use std::ffi::OsString;
use std::fs::Metadata;
use std::path::{Path, PathBuf};

use gossamer_actions::condition;
use gossamer_client::{Client, Condition, FileSource, PutOptions};
use gossamer_proto::input::typed::for_shell;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_sync::fit;
use gossamer_sync::rule::{Mode, Upload, put_within_mode};
use gossamer_world::{Blocking, World};
use serde::Serialize;

use self::running::ChildCommand;
use self::stream::Stream;
use super::{client, full_name};
use crate::args::{Common, Put};
use crate::copier::say;
use crate::failure::{FAILED, Failure, usage};
use crate::look_alike;
use crate::show::progress::Bar;
use crate::show::{self, size, tell};

#[derive(Serialize)]
struct Stored {
    name: String,
    size: u64,
    version: u64,
    blake3: String,
    modified: String,
    modified_ms: u64,
    sent_bytes: u64,
    resumed_bytes: u64,
}

/// Decides what `--` means. `put NAME -- COMMAND…` has exactly one word before it, and no command begins with a dash.
/// Otherwise `--` only ends the options, as in `put -- -file`, and files follow.
pub(super) fn settle(put: &mut Put) -> Result<(), Failure> {
    let is_name = |path: &Path| path != Path::new("-");
    let is_command = |word: &OsString| !word.as_encoded_bytes().starts_with(b"-");
    match (&put.paths[..], put.command.first()) {
        ([name], Some(first)) if put.to.is_none() && is_name(name) && is_command(first) => {
            let name = name.to_str().ok_or_else(|| {
                usage(format!("{} is not UTF-8, which names in the store require", name.display()))
            })?;
            put.to = Some(name.to_owned());
            put.paths.clear();
        }
        _ => put.paths.extend(put.command.drain(..).map(PathBuf::from)),
    }
    if cfg!(windows) {
        put.paths = put.paths.drain(..).flat_map(crate::here::expand_wildcards).collect();
    }
    Ok(())
}

/// Whether this stores a single file whose content is sent with the request.
pub(super) fn is_small(put: &Put) -> bool {
    let path = match &put.paths[..] {
        [path] => path,
        [path, _] if put.to.is_none() => path,
        _ => return false,
    };
    let fits = |metadata: Metadata| metadata.is_file() && metadata.len() <= INLINE_BYTES as u64;
    !put.tree.recursive && put.command.is_empty() && path.metadata().is_ok_and(fits)
}

pub(super) async fn run(common: &Common, put: Put) -> Result<(), Failure> {
    if !put.command.is_empty() {
        let nameless = "the output of a command needs a name: `gossamer put NAME -- COMMAND`";
        let name = put.to.as_deref().ok_or_else(|| usage(nameless))?;
        return of_command(common, name, &put).await;
    }
    let (paths, to) = split(&put)?;
    match paths {
        [path] if !(put.tree.recursive && path.is_dir()) => {
            one(common, path, &name(path, to.as_deref())?, &put).await
        }
        paths => several::run(common, paths, to.as_deref(), &put).await,
    }
}

/// The paths to store, and the name to store them under.
fn split(put: &Put) -> Result<(&[PathBuf], Option<String>), Failure> {
    let is_folder = |to: &str| to.ends_with('/');
    match (&put.to, &put.paths[..]) {
        (Some(to), paths) if paths.len() > 1 && !is_folder(to) => {
            Err(usage(format!("--to {to}: several files need a folder, whose name ends with a slash: {to}/")))
        }
        (Some(to), paths) => Ok((paths, Some(to.clone()))),
        (None, [_]) => Ok((&put.paths, None)),
        (None, [paths @ .., last]) => {
            let shown = last.display();
            if last.symlink_metadata().is_ok() {
                let (first, typed) = (typed(&paths[0]), typed(last));
                return Err(usage(format!(
                    "{shown} also exists here: is it the name in the store, or one more to store? Use \
                     `put {first} --to {typed}`, or `put {first} {typed} --to FOLDER/`"
                )));
            }
            let to = last
                .to_str()
                .ok_or_else(|| usage(format!("{shown} is not UTF-8, which names in the store require")))?;
            if paths.len() > 1 && !is_folder(to) {
                return Err(usage(format!(
                    "{shown} does not exist here. If it is the target folder in the store, end it with a slash: {shown}/"
                )));
            }
            Ok((paths, Some(to.to_owned())))
        }
        (None, []) => Err(usage("nothing to store")),
    }
}

/// A path as it is typed in a shell.
fn typed(path: &Path) -> String {
    for_shell(&path.to_string_lossy()).into_owned()
}

/// The full name under which one file is stored.
fn name(path: &Path, to: Option<&str>) -> Result<String, Failure> {
    match to {
        Some(to) if !to.ends_with('/') => full_name(to),
        to => full_name(&format!("{}{}", to.unwrap_or_default(), file_name(path)?)),
    }
}

fn file_name(path: &Path) -> Result<&str, Failure> {
    if is_standard_input(path) {
        return Err(nameless());
    }
    // The shell turns `<(command)` into such a path.
    if path.starts_with("/dev/fd") {
        return Err(usage(format!("{} needs a name: `gossamer put PATH NAME`", path.display())));
    }
    let shown = path.display();
    let name = path.file_name().ok_or_else(|| usage(format!("{shown} has no file name: give a NAME")))?;
    name.to_str().ok_or_else(|| usage(format!("{shown} is not UTF-8: give a NAME for it")))
}

fn nameless() -> Failure {
    usage("standard input needs a name: `gossamer put - NAME`")
}

async fn one(common: &Common, path: &Path, name: &str, put: &Put) -> Result<(), Failure> {
    if path.is_dir() {
        let (shown, typed) = (path.display(), typed(path));
        return Err(Failure::new(
            FAILED,
            format!("put {shown}: it is a folder; `put -r {typed}` stores it and its contents"),
        ));
    }
    let failed = |error| {
        look_alike::explain_local(path, Failure::new(FAILED, format!("put {}: {error}", path.display())))
    };
    // Starting a thread takes far longer than reading a small file.
    let blocking = if common.is_brief { Blocking::Inline } else { Blocking::Threads };
    let source = match is_stream(path) {
        true => None,
        false => Some(FileSource::open(&World { blocking, ..World::real() }, path).await.map_err(failed)?),
    };
    let Some(client) = client_for(common, name, put).await? else { return Ok(()) };
    let Some(source) = source else {
        let stream = match is_standard_input(path) {
            true => Stream::standard_input(),
            false => Stream::pipe(path).await.map_err(failed)?,
        };
        return store_stream(common, &client, name, stream, put).await;
    };
    let bar = Bar::new(name, common.quiet);
    let mut attributes = source.attributes();
    attributes.executable = fit::is_executable(&client, name, path, attributes.executable).await;
    let options = PutOptions { condition: condition(put), attributes: Some(attributes) };
    let mode = Mode::of(&path.metadata().map_err(failed)?);
    let stored = put_within_mode(&client, Upload { name, options, mode }, source, &bar).await;
    drop(bar);
    show_stored(common, stored?)
}

/// Whether the path means standard input. A regular file behind `/dev/stdin` is stored like any other file.
fn is_standard_input(path: &Path) -> bool {
    path == Path::new("-") || path == Path::new("/dev/stdin") && !path.is_file()
}

/// Whether the content can be read only once.
fn is_stream(path: &Path) -> bool {
    #[cfg(unix)]
    if std::fs::metadata(path).is_ok_and(|it| std::os::unix::fs::FileTypeExt::is_fifo(&it.file_type())) {
        return true;
    }
    is_standard_input(path)
}

/// Stores what a command writes, as in `put NAME -- COMMAND…`.
async fn of_command(common: &Common, name: &str, put: &Put) -> Result<(), Failure> {
    if put.tree.recursive {
        return Err(usage("-r is for folders; the output of a command is one file"));
    }
    let full = full_name(name)?;
    let Some(client) = client_for(common, &full, put).await? else { return Ok(()) };
    let command = ChildCommand::start(&put.command).map_err(|error| {
        let program = put.command[0].display();
        let hint = match Path::new(name).exists() {
            true => {
                let typed = for_shell(name);
                format!("; to store the file {name} under another name: `gossamer put {typed} --to NAME`")
            }
            false => String::new(),
        };
        Failure::new(FAILED, format!("{full} was not stored: {program} cannot be started: {error}{hint}"))
    })?;
    store_stream(common, &client, &full, Stream::of(command), put).await
}

/// A client for the cluster, once it is clear that a file may have this name there. None after a dry run, which has
/// then printed the name.
async fn client_for(common: &Common, name: &str, put: &Put) -> Result<Option<Client>, Failure> {
    let client = client(common).await?;
    client.check_free(name).await?;
    if !put.tree.choice.dry_run {
        return Ok(Some(client));
    }
    condition::check(&client, name, condition(put)).await?;
    if common.json { say(common, "put", name) } else { show::line(name) }.map(|()| None)
}

async fn store_stream(
    common: &Common,
    client: &Client,
    name: &str,
    stream: Stream,
    put: &Put,
) -> Result<(), Failure> {
    let stream = stream.begun(name).await?;
    let bar = Bar::new(name, common.quiet);
    let stored = stream.put(client, name, condition(put), put.allow_empty, &bar).await;
    drop(bar);
    show_stored(common, stored?)
}

fn condition(put: &Put) -> Option<Condition> {
    match (put.if_absent, put.if_version) {
        (true, _) => Some(Condition::IfAbsent),
        (false, version) => version.map(Condition::IfVersion),
    }
}

pub(super) fn show_stored(common: &Common, stored: gossamer_client::Stored) -> Result<(), Failure> {
    if common.json {
        return show::json(&Stored {
            name: stored.name,
            size: stored.size,
            version: stored.version,
            blake3: stored.blake3.to_string(),
            modified: size::time(stored.modified_ms),
            modified_ms: stored.modified_ms,
            sent_bytes: stored.sent_bytes,
            resumed_bytes: stored.resumed_bytes,
        });
    }
    if stored.resumed_bytes > 0 && !common.quiet {
        tell!(
            "gossamer: {} of {} were already there",
            size::bytes(stored.resumed_bytes),
            size::bytes(stored.size)
        );
    }
    show::line(&stored.name)
}

/// Whether the path means the content of a folder rather than the folder itself: `DIR/`, `.`, `..`.
pub(super) fn is_content(path: &Path) -> bool {
    let bytes = path.as_os_str().as_encoded_bytes();
    let last = bytes.strip_suffix(b".").unwrap_or(bytes).last();
    last.is_some_and(|last| std::path::is_separator(char::from(*last))) || path.file_name().is_none()
}
