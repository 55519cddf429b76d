//! `gossamer put PATH… [NAME]` and `gossamer put NAME -- COMMAND…`
//!
//! - [`stream`]: content from a pipe, and when its end counts
//! - [`running`]: the command that writes it

mod running;
mod stream;

use std::ffi::OsString;
use std::fs::Metadata;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

use futures_util::stream::{StreamExt, TryStreamExt, iter};
use gossamer_client::{Client, Condition, FileSource, PutOptions};
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::name::DEFAULT_BUCKET;
use gossamer_proto::typed::for_shell;
use gossamer_world::{Blocking, World};
use serde::Serialize;

use self::running::ChildCommand;
use self::stream::Stream;
use super::{client, dry_run, full_name};
use crate::args::{Common, Put};
use crate::failure::{FAILED, Failure, USAGE};
use crate::many::{Failures, LOOKUP_CONCURRENCY};
use crate::show::progress::Bar;
use crate::show::{self, size, tell};
use crate::tree;
use crate::tree::carry_out::Direction;
use crate::tree::compare::Plan;
use crate::tree::exclude::{Exclude, report_named};
use crate::tree::outcome::say;
use crate::tree::{Entry, Options, Pair, fit, survey};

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
    let is_command = |word: &OsString| !word.as_bytes().starts_with(b"-");
    match (&put.paths[..], put.command.first()) {
        ([name], Some(first)) if put.to.is_none() && is_name(name) && is_command(first) => {
            let name = name.to_str().ok_or_else(|| {
                usage(format!("{} is not UTF-8, as names in the store are", name.display()))
            })?;
            put.to = Some(name.to_owned());
            put.paths.clear();
        }
        _ => put.paths.extend(put.command.drain(..).map(PathBuf::from)),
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
        let name = put.to.as_deref().ok_or_else(|| usage(nameless.to_owned()))?;
        return of_command(common, name, &put).await;
    }
    let (paths, to) = split(&put)?;
    match paths {
        [path] if !(put.tree.recursive && path.is_dir()) => {
            one(common, path, &name(path, to.as_deref())?, &put).await
        }
        paths => many(common, &not_excluded(common, paths, to.as_deref(), &put)?, to.as_deref(), &put).await,
    }
}

/// The paths that `--exclude` does not leave out. Fails if there are none.
fn not_excluded(
    common: &Common,
    paths: &[PathBuf],
    to: Option<&str>,
    put: &Put,
) -> Result<Vec<PathBuf>, Failure> {
    let exclude = Exclude::new(&put.tree.choice.exclude)?;
    let Some(exclude) = exclude.of_named(paths.len()) else { return Ok(paths.to_vec()) };
    let there = to.filter(|to| to.ends_with('/')).unwrap_or_default();
    let (mut wanted, mut left_out) = (Vec::new(), Vec::new());
    for path in paths {
        let above =
            Pair { here: path.parent().map(Path::to_owned).unwrap_or_default(), there: there.to_owned() };
        let end = if path.is_dir() { "/" } else { "" };
        let last = path.file_name().filter(|_| !is_content(path) && !is_standard_input(path));
        if last.is_some_and(|last| exclude.fits_named(&above, &format!("{}{end}", last.to_string_lossy()))) {
            left_out.push(path.display().to_string());
        } else {
            wanted.push(path.clone());
        }
    }
    report_named(&left_out, paths.len(), common.quiet)?;
    Ok(wanted)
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
                .ok_or_else(|| usage(format!("{shown} is not UTF-8, as names in the store are")))?;
            if paths.len() > 1 && !is_folder(to) {
                return Err(usage(format!(
                    "{shown} does not exist here. If it is the target folder in the store, end it with a slash: {shown}/"
                )));
            }
            Ok((paths, Some(to.to_owned())))
        }
        (None, []) => Err(usage("nothing to store".to_owned())),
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
    usage("standard input needs a name: `gossamer put - NAME`".to_owned())
}

async fn one(common: &Common, path: &Path, name: &str, put: &Put) -> Result<(), Failure> {
    if path.is_dir() {
        let (shown, typed) = (path.display(), typed(path));
        return Err(Failure::new(
            FAILED,
            format!("put {shown}: it is a folder; `put -r {typed}` stores it with everything in it"),
        ));
    }
    let failed = |error| Failure::new(FAILED, format!("put {}: {error}", path.display()));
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
    let stored = client.put(name, source, options, &bar).await;
    drop(bar);
    show_stored(common, stored.map_err(|error| Failure::client(error.kind(), &error))?)
}

/// Whether the path means standard input. A regular file behind `/dev/stdin` is stored like any other file.
fn is_standard_input(path: &Path) -> bool {
    path == Path::new("-") || path == Path::new("/dev/stdin") && !path.is_file()
}

/// Whether the content can be read only once.
fn is_stream(path: &Path) -> bool {
    is_standard_input(path) || std::fs::metadata(path).is_ok_and(|metadata| metadata.file_type().is_fifo())
}

/// Stores what a command writes, as in `put NAME -- COMMAND…`.
async fn of_command(common: &Common, name: &str, put: &Put) -> Result<(), Failure> {
    if put.tree.recursive {
        return Err(usage("-r is for folders; the output of a command is one file".to_owned()));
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
    dry_run::check(&client, name, condition(put)).await?;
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

fn show_stored(common: &Common, stored: gossamer_client::Stored) -> Result<(), Failure> {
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

async fn many(common: &Common, paths: &[PathBuf], to: Option<&str>, put: &Put) -> Result<(), Failure> {
    if put.if_absent || put.if_version.is_some() {
        return Err(usage("--if-absent and --if-version are for one file".to_owned()));
    }
    let options = Options::of(common, &put.tree.choice, false)?;
    let mut places = Vec::new();
    for path in paths {
        places.push(place(path, to, put.tree.recursive)?);
    }
    let client = client(common).await?;
    let _looking = Bar::looking(common.quiet);
    let (client, options) = (&client, &options);
    let recursive = put.tree.recursive;
    let planned = places.into_iter().map(|place| planned(client, place, options, recursive));
    let planned: Vec<_> = iter(planned).buffered(LOOKUP_CONCURRENCY).try_collect().await?;
    let (mut failures, mut plans, mut targets) = (Failures::default(), Vec::new(), Vec::new());
    for PlannedCopy { plan, target, problems } in planned {
        failures.append(problems);
        targets.extend(target);
        plans.extend(plan);
    }
    tree::refuse_twice(targets.into_iter())?;
    drop(_looking);
    Direction::ToStore.carry_out(common, client, options, &plans, failures).await
}

/// The plan for one of several paths.
#[derive(Default)]
struct PlannedCopy {
    plan: Option<(Pair, Plan)>,
    target: Option<PathBuf>,
    problems: Failures,
}

async fn planned(
    client: &Client,
    place: PathKind,
    options: &Options,
    recursive: bool,
) -> Result<PlannedCopy, Failure> {
    let mut problems = Failures::default();
    let (pair, plan, target) = match place {
        PathKind::Nothing(failure) => {
            problems.add(failure);
            return Ok(PlannedCopy { problems, ..PlannedCopy::default() });
        }
        PathKind::Folder(pair) => {
            let plan = survey::to_store(client, &pair, options, &mut problems).await?;
            let target = pair.there.clone();
            (pair, plan, target)
        }
        PathKind::File(pair, mut entry) => {
            let name = format!("{}{}", pair.there, entry.path);
            client.check_free(&name).await?;
            // Without -r files are stored without comparing them first, as `cp` does.
            let plan = match recursive {
                true => survey::file_to_store(client, &pair, entry, options, &mut problems).await?,
                false => {
                    let here = pair.here.join(&entry.path);
                    entry.executable = fit::is_executable(client, &name, &here, entry.executable).await;
                    Plan { files: vec![entry], ..Plan::default() }
                }
            };
            (pair, plan, name)
        }
    };
    Ok(PlannedCopy { plan: Some((pair, plan)), target: Some(target.into()), problems })
}

/// What one of several paths is.
enum PathKind {
    Folder(Pair),
    File(Pair, Entry),
    Nothing(Failure),
}

fn place(path: &Path, to: Option<&str>, recursive: bool) -> Result<PathKind, Failure> {
    let shown = path.display();
    let folder = match to {
        None => format!("{DEFAULT_BUCKET}/"),
        Some(to) => to.to_owned(),
    };
    let metadata = match std::fs::metadata(path) {
        Ok(metadata) => metadata,
        Err(_) if is_standard_input(path) => return Err(nameless()),
        Err(error) => {
            let failure = Failure::new(FAILED, format!("put {shown}: {error}"));
            return Ok(PathKind::Nothing(failure.named(None, Some(path))));
        }
    };
    if metadata.is_dir() && !recursive {
        return Err(Failure::new(
            FAILED,
            format!("{shown} is a folder; -r stores folders with everything in them"),
        ));
    }
    if metadata.is_dir() {
        let there = match (is_content(path), folder.strip_suffix('/')) {
            // `put -r DIR/ x/` and `put -r DIR x` store the content of the folder directly in `x`.
            (true, Some(_)) => folder,
            (_, None) => full_name(&folder)? + "/",
            (false, Some(_)) => format!("{folder}{}/", file_name(path)?),
        };
        return Ok(PathKind::Folder(Pair { here: path.to_owned(), there }));
    }
    let name = name(path, to)?;
    let (there, last) = name.rsplit_once('/').unwrap_or_default();
    if file_name(path)? != last {
        return Err(usage(format!("{shown}: several files need a folder, whose name ends with a slash")));
    }
    let here = path.parent().map(Path::to_owned).unwrap_or_default();
    let entry = Entry::here(last.to_owned(), &metadata, false);
    Ok(PathKind::File(Pair { here, there: format!("{there}/") }, entry))
}

/// Whether the path means the content of a folder rather than the folder itself: `DIR/`, `.`, `..`.
pub(super) fn is_content(path: &Path) -> bool {
    let bytes = path.as_os_str().as_bytes();
    bytes.ends_with(b"/") || bytes.ends_with(b"/.") || path.file_name().is_none()
}

fn usage(what: String) -> Failure {
    Failure::new(USAGE, what)
}
