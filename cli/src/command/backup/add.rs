//! `gossamer backup add`: checks a target, gives it to a new job of this machine, and hands out its key.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use gossamer_backup::format::Owner;
use gossamer_backup::target::Location;
use gossamer_backup::{Error, Key};
use gossamer_machine::backup::Job;
use gossamer_machine::folders::{self, resolved};
use gossamer_proto::hex;
use gossamer_proto::v1::{BackupJob, BackupPlan, Backups, backup_change::Kind};
use gossamer_world::World;
use serde::Serialize;

use super::opened::{Opened, bad_file, data_folders, location, read_key};
use crate::args::{BackupAdd, Common};
use crate::command::{client_of, credential};
use crate::failure::{Failure, NOT_FOUND, REFUSED, USAGE};
use crate::show::{self, tell};
use crate::whereabouts::{self, ClusterAccess};

/// The result in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Added<'a> {
    name: &'a str,
    target: String,
    /// None with `--key-file`.
    key: Option<String>,
}

pub(super) async fn run(common: &Common, add: BackupAdd) -> Result<(), Failure> {
    let (world, location) = (World::real(), location(&add.target, &add.access)?);
    let elsewhere = "a job belongs to one machine of the cluster, and no data folder of `gossamer up` was found here: run this on the \
                     machine that is to make the backups, as a user who can read its folder (sudo, --dir DIR)";
    let dir = data_folders(common, &add.access)?
        .into_iter()
        .next()
        .ok_or_else(|| Failure::new(REFUSED, elsewhere))?;
    if let Location::Folder(root) = &location {
        check_folder(root, &dir)?;
        let key_file = add.access.key_file.as_deref().filter(|file| *file != "-" && !is_key(file));
        if key_file.is_some_and(|file| resolved(file).starts_with(resolved(root))) {
            let why = "--key-file lies in the target, so whoever has that disk could read the backups; choose another place";
            return Err(Failure::new(USAGE, why));
        }
    }
    let given = add.access.key_file.as_deref().filter(|file| file.exists() || *file == "-" || is_key(file));
    let key = given.map_or_else(|| Ok(Key::generate()), read_key)?;
    let job = Job {
        id: world.random.id(),
        location,
        key,
        retention: add.retention(),
        bytes_per_second: add.limit_rate,
    };

    let ClusterAccess { queues, trust } = whereabouts::cluster_of_folder(common, Some(&dir)).await?;
    let owner = Owner::new(&credential(&trust)?, &job.id, &job.key);
    let client = client_of(common, queues, trust)?;
    let backups = client.backups().await?;
    if backups.job(&add.name).is_some() {
        let next = "to change it, end it with `gossamer backup rm`, and add it again with --key-file";
        return Err(Failure::new(REFUSED, format!("there is a backup job {} already; {next}", add.name)));
    }
    let (opened, repository) = Opened::at(common, job.location.clone(), job.key.clone()).await?;
    let (former, repository, owner) =
        opened.blocking("looking", move || Ok((repository.predecessor(&owner), repository, owner))).await?;
    match former {
        Err(Error::WrongKey) if given.is_none() => {
            let why = "has backups of this cluster; to go on with them, give their key with --key-file";
            return Err(Failure::new(REFUSED, format!("{} {why}", job.location)));
        }
        former => check_unused(former.map_err(|error| opened.failure(&error))?, &backups)?,
    }

    let listed = BackupJob { name: add.name.clone(), id: job.id.to_vec().into(), ..BackupJob::default() };
    let plan = BackupPlan {
        machine: world.host_name(),
        every_ms: u64::try_from(add.every.as_millis()).unwrap_or(u64::MAX),
    };
    client.change_backup(&listed, Kind::Add(plan)).await?;
    // The job runs once its file is there, so no backup is made with a key that the user has not got.
    let installed = opened.blocking("preparing", move || repository.claim(&owner)).await.and_then(|()| {
        hand_out(common, &add, &job, add.access.key_file.as_deref().filter(|_| given.is_none()))?;
        Ok(job.write(&dir, &add.name)?)
    });
    if installed.is_err() {
        // The first error matters more. `backup ls` shows a job that stays.
        let _ = client.change_backup(&listed, Kind::Remove(true)).await;
    } else if !common.quiet {
        advise(&add, &job);
    }
    installed
}

/// Whether the key itself was typed in the place of its file, which must not be created.
fn is_key(file: &Path) -> bool {
    Key::find(&file.to_string_lossy()).is_ok()
}

fn check_folder(root: &Path, dir: &Path) -> Result<(), Failure> {
    if resolved(root).starts_with(resolved(dir)) {
        return Err(Failure::new(
            USAGE,
            format!("{} lies in the data folder, and would be lost with it", root.display()),
        ));
    }
    if let Some(parent) = root.parent().filter(|parent| !parent.exists()) {
        return Err(Failure::new(
            NOT_FOUND,
            format!("{} does not exist: is its disk mounted?", parent.display()),
        ));
    }
    Ok(folders::check_fstab(root)?)
}

fn check_unused(former: Option<Owner>, backups: &Backups) -> Result<(), Failure> {
    match former.and_then(|former| backups.jobs.iter().find(|job| hex(&job.id) == former.job)) {
        Some(job) => Err(Failure::new(
            REFUSED,
            format!("the job {0} writes to this target; `gossamer backup rm {0}` ends it", job.name),
        )),
        None => Ok(()),
    }
}

fn hand_out(common: &Common, add: &BackupAdd, job: &Job, new_file: Option<&Path>) -> Result<(), Failure> {
    let key = String::from(job.key.clone());
    if let Some(path) = new_file {
        let created = File::options().write(true).create_new(true).mode(0o600).open(path);
        created
            .and_then(|mut file| writeln!(file, "{key}").and_then(|()| file.sync_all()))
            .map_err(|why| bad_file("--key-file", path, why))?;
    }
    match add.access.key_file.is_none().then_some(key) {
        key if common.json => show::json(&Added { name: &add.name, target: job.location.to_string(), key }),
        key => key.map_or(Ok(()), |key| show::line(&key)),
    }
}

fn advise(add: &BackupAdd, job: &Job) {
    let when = if add.every.is_zero() {
        "on request".to_owned()
    } else {
        format!("every {}", humantime::format_duration(add.every))
    };
    let key = add
        .access
        .key_file
        .as_ref()
        .map_or_else(|| "this key".to_owned(), |file| format!("the key in {}", file.display()));
    tell!("gossamer: this machine backs up the cluster to {} {when}", job.location);
    tell!("Keep {key} away from these machines: without it, nothing can be restored.");
    tell!("It opens all files, the token, password hashes and the keys of the certificate authorities.");
    tell!("To make the first backup now: gossamer backup run {}", add.name);
}
