//! `--trash` and `--restore`. Both work without the cluster, beside a watch, and after the pairing has ended.

use std::path::Path;

use gossamer_pair::real::DiskFolder;
use gossamer_pair::state::{StateFolder, name_within};
use gossamer_pair::trash::{RestoreError, Restored, TrashedFile, find_bound, list_trash, restore_files};
use gossamer_pair::{Folder, Name};
use gossamer_sync::Exclude;
use serde::Serialize;

use crate::args::Common;
use crate::failure::{FAILED, Failure, NOT_FOUND, REFUSED, USAGE};
use crate::show::{self, inform, size, tell};

/// What `--status` says of the trash. Fields are only ever added.
#[derive(Serialize)]
pub(super) struct TrashUsage {
    files: u64,
    bytes: u64,
    max_bytes: Option<u64>,
}

#[derive(Serialize)]
struct TrashLine<'a> {
    name: &'a str,
    id: &'a str,
    size: u64,
    trashed_ms: u64,
    path: &'a str,
}

#[derive(Serialize)]
struct RestoredLine<'a> {
    verb: &'static str,
    name: &'a str,
    restored_as: &'a str,
}

impl TrashUsage {
    /// `None` if the trash cannot be read.
    pub(super) async fn measure(state: &StateFolder) -> Option<TrashUsage> {
        let folder = open_folder(state).await.ok()?;
        let files = list_trash(&folder).await.ok()?;
        let bytes = files.iter().map(TrashedFile::size).fold(0, u64::saturating_add);
        Some(TrashUsage {
            files: files.len() as u64,
            bytes,
            max_bytes: folder.measure_space().await.map(find_bound),
        })
    }

    pub(super) fn describe(&self) -> String {
        if self.files == 0 {
            return "trash: empty".to_owned();
        }
        let bound =
            self.max_bytes.map(|bytes| format!(" of at most {}", size::bytes(bytes))).unwrap_or_default();
        format!("trash: {}, {}{bound}; --trash lists it", size::files(self.files), size::bytes(self.bytes))
    }
}

async fn open_folder(state: &StateFolder) -> Result<DiskFolder, Failure> {
    let folder = DiskFolder::new(state.root(), "", Exclude::default());
    match folder.marker().await {
        Ok(Some(_)) => Ok(folder),
        Ok(None) => Err(state.refuse_unpaired().into()),
        Err(error) => Err(Failure::new(FAILED, format!("{}: {error}", state.root().display()))),
    }
}

/// `--trash`
pub(super) async fn list(common: &Common, state: &StateFolder) -> Result<(), Failure> {
    let listed = list_trash(&open_folder(state).await?).await;
    let files = listed.map_err(|error| Failure::new(FAILED, RestoreError::Unreadable(error)))?;
    for file in &files {
        let name = file.original().as_str();
        let id = &file.id();
        let trashed_ms = file.trashed_ms();
        if common.json {
            let path = state.root().join(file.path.as_str());
            show::json(&TrashLine {
                name,
                id,
                size: file.size(),
                trashed_ms,
                path: &path.to_string_lossy(),
            })?;
        } else {
            show::line(&format!(
                "{}  {id}  {:>10}  {name}",
                size::minute(trashed_ms),
                size::bytes(file.size())
            ))?;
        }
    }
    if files.is_empty() && !common.json {
        inform!(common, "gossamer: the trash of {} is empty", state.root().display());
    }
    Ok(())
}

/// `--restore`
pub(super) async fn restore(
    common: &Common,
    state: &StateFolder,
    typed: &str,
    id: Option<&str>,
) -> Result<(), Failure> {
    let folder = open_folder(state).await?;
    let wanted = parse_path(typed, state.root())?;
    let all = restore_files(&folder, &wanted, id).await.map_err(|error| {
        let code = match error {
            RestoreError::NotInTrash | RestoreError::NothingMissing => NOT_FOUND,
            RestoreError::InRepository => REFUSED,
            RestoreError::Unreadable(_) => FAILED,
        };
        Failure::new(
            code,
            format!("{typed} was not restored: {error}. `{} --trash` lists the trash", state.command()),
        )
    })?;
    for Restored { original, outcome } in &all {
        match outcome {
            Ok(name) if common.json => {
                show::json(&RestoredLine {
                    verb: "restored",
                    name: original.as_str(),
                    restored_as: name.as_str(),
                })?;
            }
            Ok(name) if name == original => inform!(common, "gossamer: restored {name}"),
            Ok(name) => tell!("gossamer: {original} exists, so its former version was restored as {name}"),
            Err(error) => tell!("gossamer: {original} was not restored, and stays in the trash: {error}"),
        }
    }
    if all.iter().all(|restored| restored.outcome.is_ok()) { Ok(()) } else { Err(Failure::new(FAILED, "")) }
}

/// Takes a name as `--trash` shows it, `.` for all, or a path that leads into the folder.
fn parse_path(typed: &str, root: &Path) -> Result<Name, Failure> {
    let path = Path::new(typed);
    let is_path = path.is_absolute() || path.starts_with(".") || path.starts_with("..");
    let text = match name_within(path, root).filter(|_| is_path) {
        Some(name) => name,
        None if path == Path::new(".") || path == root => return Ok(Name::top()),
        None => typed.strip_prefix("./").unwrap_or(typed).replace(std::path::MAIN_SEPARATOR, "/"),
    };
    let name = Name::parse(&text).ok().filter(|name| !name.is_top());
    name.ok_or_else(|| Failure::new(USAGE, format!("--restore: {typed:?} is not in {}", root.display())))
}
