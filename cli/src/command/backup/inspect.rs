//! `gossamer backup ls TARGET` and `check`: which backups a target has, and whether they are whole.

use gossamer_backup::format::BackupId;
use gossamer_backup::{Checked, Damage, Error, LostRecord};
use gossamer_machine::backup::{explain_damage, report_damage};
use gossamer_proto::name::internal;
use serde::Serialize;

use super::opened::{Opened, own_job};
use crate::args::{BackupAccess, Common};
use crate::command::client_of;
use crate::failure::{FAILED, Failure};
use crate::show::{self, size, table, tell};
use crate::whereabouts;

/// A backup in JSON. Fields are only ever added, here and below.
#[derive(Serialize)]
struct BackupRow {
    backup: String,
    time: String,
    unix_ms: u64,
    /// None if the manifest is damaged.
    files: Option<u64>,
    bytes: Option<u64>,
    lost_files: Option<u64>,
}

#[derive(Serialize)]
struct CheckResult<'a> {
    ok: bool,
    backups: usize,
    packs: usize,
    bytes: u64,
    unusable: Vec<String>,
    #[serde(flatten)]
    findings: Findings<'a>,
}

/// What is wrong in a target.
#[derive(Serialize)]
pub(super) struct Findings<'a> {
    damaged: Vec<DamagedRow<'a>>,
    lost: Vec<LostRow<'a>>,
}

#[derive(Serialize)]
struct DamagedRow<'a> {
    file: &'a str,
    problem: &'a str,
}

#[derive(Serialize)]
struct LostRow<'a> {
    name: &'a str,
    version: u64,
    kind: &'static str,
    backups: Vec<String>,
}

impl<'a> Findings<'a> {
    pub(super) fn new(
        damage: impl IntoIterator<Item = &'a Damage>,
        lost: impl IntoIterator<Item = (&'a LostRecord, &'a Vec<BackupId>)>,
    ) -> Self {
        let row = |(record, backups): (&'a LostRecord, &Vec<BackupId>)| LostRow {
            name: internal::owner(&record.name),
            version: record.version,
            kind: match &record.name {
                name if internal::are_settings(name) => "bucket settings",
                name if internal::is_internal(name) => "unfinished upload",
                _ if record.is_current => "file",
                _ => "old version",
            },
            backups: backups.iter().map(BackupId::to_string).collect(),
        };
        Findings {
            damaged: damage
                .into_iter()
                .map(|damage| DamagedRow { file: &damage.file, problem: &damage.what })
                .collect(),
            lost: lost.into_iter().map(row).collect(),
        }
    }

    pub(super) fn print(&self) -> Result<(), Failure> {
        self.damaged
            .iter()
            .try_for_each(|DamagedRow { file, problem }| show::line(&format!("{file} {problem}")))?;
        self.lost.iter().try_for_each(|LostRow { name, version, kind, backups }| {
            let backups = match &backups[..] {
                [first, .., last] => format!("{} backups from {first} to {last}", backups.len()),
                one => one.concat(),
            };
            show::line(&format!("lost {kind}: {name} (version {version}, in {backups})"))
        })
    }
}

pub(super) async fn list(common: &Common, target: &str, access: &BackupAccess) -> Result<(), Failure> {
    let (opened, repository) = Opened::typed(common, target, access).await?;
    let read = move || {
        let row = |id: BackupId| {
            let manifest = match repository.manifest(id) {
                Err(Error::Damaged(_)) => None,
                read => Some(read?),
            };
            Ok(BackupRow {
                backup: id.to_string(),
                time: size::time(id.unix_ms()),
                unix_ms: id.unix_ms(),
                files: manifest.as_ref().map(|manifest| manifest.files),
                bytes: manifest.as_ref().map(|manifest| manifest.bytes),
                lost_files: manifest.map(|manifest| manifest.lost_files),
            })
        };
        repository.backups()?.into_iter().map(row).collect()
    };
    let rows: Vec<BackupRow> = opened.blocking("listing", read).await?;
    if rows.is_empty() && !common.quiet {
        tell!("gossamer: {}", Error::NoBackup);
    }
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    let line = |row: BackupRow| {
        vec![
            row.backup,
            row.time,
            row.files.map_or_else(|| "damaged".to_owned(), size::files),
            row.bytes.map(size::bytes).unwrap_or_default(),
            row.lost_files
                .filter(|lost| *lost > 0)
                .map(|lost| format!("lacks {}", size::files(lost)))
                .unwrap_or_default(),
        ]
    };
    table::lines(&rows.into_iter().map(line).collect::<Vec<_>>(), &[2, 3])
        .iter()
        .try_for_each(|line| show::line(line.trim_end()))
}

pub(super) async fn check(common: &Common, target: &str, access: &BackupAccess) -> Result<(), Failure> {
    let (opened, repository) = Opened::typed(common, target, access).await?;
    let checked = opened.blocking("checking", || gossamer_backup::check(repository)).await?;
    let Checked { backups, packs, bytes, .. } = checked;
    let (findings, ok) = (Findings::new(&checked.damage, &checked.lost), checked.is_sound());
    let unusable: Vec<String> = checked.unusable.iter().map(BackupId::to_string).collect();
    show::unless_closed(if common.json {
        show::json(&CheckResult { ok, backups, packs, bytes, unusable, findings })
    } else {
        let line =
            |id| show::line(&format!("backup {id} cannot be restored: its list of files is incomplete"));
        findings.print().and_then(|()| unusable.iter().try_for_each(line))
    })?;
    if !ok {
        if let Err(failure) = warn_cluster(common, target, access).await {
            tell!("gossamer: `gossamer status` will not show this: {}", failure.message);
        }
        return Err(Failure::new(FAILED, format!("{}: {}", opened.location, explain_damage(&checked))));
    }
    if !common.quiet && !common.json {
        tell!("gossamer: {}", checked.describe_sound());
    }
    Ok(())
}

/// Does nothing unless the name is that of a job of this machine.
async fn warn_cluster(common: &Common, name: &str, access: &BackupAccess) -> Result<(), Failure> {
    let Some(own) = own_job(common, name, access)? else { return Ok(()) };
    let cluster = whereabouts::cluster_of_folder(common, access.dir.as_deref()).await?;
    let client = client_of(common, cluster.queues, cluster.trust)?;
    Ok(report_damage(&client, name, &own).await?)
}
