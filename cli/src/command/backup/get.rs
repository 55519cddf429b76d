//! `gossamer backup get`: writes a file or folder of a backup as `get -r` does.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use gossamer_backup::format::Manifest;
use gossamer_backup::{Error, Reader};
use gossamer_client::Info;
use gossamer_cluster_node::storage::catalogue::backup::SavedRecord;
use gossamer_proto::name::internal;
use gossamer_proto::v1::FileRecord;
use gossamer_sync::{Entry, Failures, Pair, Plan, survey, there};

use super::opened::Opened;
use super::origin::Files;
use crate::args::{BackupGet, Common, time};
use crate::command::rescue::is_within;
use crate::copier::Copier;
use crate::failure::{FAILED, Failure, NOT_FOUND, USAGE};
use crate::here;
use crate::show::tell;

/// The current records that a typed name stands for.
#[derive(Default)]
struct Selection {
    records: BTreeMap<String, FileRecord>,
    /// Some of them may be missing.
    is_incomplete: bool,
}

pub(super) async fn run(common: &Common, get: BackupGet) -> Result<(), Failure> {
    here::check(&get.out)?;
    if get.out == Path::new("-") {
        return Err(Failure::new(
            USAGE,
            "`backup get` does not write to standard output; name a file or folder",
        ));
    }
    let (copier, mut failures) = (Copier::new(common, &get.choice)?, Failures::default());
    let (opened, repository) = Opened::typed(common, &get.target, &get.access).await?;
    let (manifest, repository) = opened.choose(repository, get.at.as_deref()).await?;
    if !common.quiet {
        tell!("gossamer: from the backup of {}", time::shown(manifest.unix_ms));
    }
    let name = get.name.trim_start_matches('/').to_owned();
    let folder = if name.is_empty() || name.ends_with('/') { name.clone() } else { format!("{name}/") };
    let scope = (name.clone(), folder.clone());
    let read = move || {
        let reader = Reader::open(repository)?;
        Ok((select(&reader, &manifest, &scope.0, &scope.1)?, reader, manifest))
    };
    let (Selection { mut records, is_incomplete }, reader, manifest) =
        opened.blocking("listing", read).await?;
    let file = records.get(&name).filter(|_| name != folder).cloned();
    if is_incomplete && file.is_none() {
        failures.add(
            Failure::new(FAILED, format!("{}, so files may be missing", Error::RowsLost)).named(None, None),
        );
    } else if records.is_empty() {
        return Err(Failure::new(NOT_FOUND, format!("the backup {} has no {}", manifest.id(), get.name)));
    }
    let (pair, plan) = if let Some(record) = file {
        let (pair, path) = place_of_file(&name, &get.out)?;
        let files =
            Vec::from_iter(Info::of_record(&name, &record).map(|info| Entry::there(path.clone(), &info)));
        records = [(path, record)].into();
        (pair, Plan { files, ..Plan::default() })
    } else {
        let pair = Pair { here: get.out, there: folder };
        let (mut entries, exclude) = (Vec::new(), copier.options.exclude.of(&pair));
        for info in records.iter().filter_map(|(name, record)| Info::of_record(name, record)) {
            match &info.name[pair.there.len()..] {
                path if is_within(path) => there::add(&mut entries, path, &info, &exclude),
                _ => failures
                    .add(gossamer_sync::Error::because(&info.name, "this name leads out of the folder")),
            }
        }
        let mut plan = survey::listed_to_here(None, &pair, entries, &copier.options, &mut failures).await?;
        // Neighbours in a pack are fetched and decrypted together.
        plan.files.sort_by_cached_key(|entry| {
            records.get(&format!("{}{}", pair.there, entry.path)).map(|it| reader.position(it))
        });
        (pair, plan)
    };
    let files = Files { reader: Arc::new(reader), records };
    let tally = Box::pin(copier.fetch(&files, &[(pair, plan)], &mut failures)).await?;
    files.reader.damage(&manifest).iter().for_each(|damage| tell!("gossamer: {damage}"));
    copier.end("fetched", &tally, None, &failures)
}

fn select(reader: &Reader, manifest: &Manifest, name: &str, folder: &str) -> Result<Selection, Error> {
    let mut selection = Selection::default();
    for row in reader.rows(manifest) {
        if let Err(Error::RowsLost) = row {
            selection.is_incomplete = true;
        } else if let Some(saved) =
            SavedRecord::of(row?)?.filter(|saved| saved.is_current && !internal::is_internal(&saved.name))
        {
            if saved.name == name || saved.name.starts_with(folder) {
                selection.records.insert(saved.name, saved.record);
            } else if saved.name.as_str() > folder {
                break;
            }
        }
    }
    Ok(selection)
}

/// Returns the folder into which a single file is written, and its name there.
fn place_of_file(name: &str, out: &Path) -> Result<(Pair, String), Failure> {
    let is_folder = out.is_dir() || out.as_os_str().as_encoded_bytes().ends_with(b"/");
    let path = here::absolute(if is_folder {
        out.join(name.rsplit('/').next().unwrap_or(name))
    } else {
        out.to_owned()
    })?;
    match path.parent().zip(path.file_name().and_then(|name| name.to_str())) {
        Some((folder, name)) => Ok((Pair { here: folder.to_owned(), there: String::new() }, name.to_owned())),
        None => {
            Err(Failure::new(USAGE, format!("{} does not end with a file's name in UTF-8", out.display())))
        }
    }
}
