//! Adds a job for the web UI, in two requests. The first checks the target and draws a key. The second brings that key back, once the
//! person has saved it.
//!
//! # Invariants
//! - The first request leaves nothing behind. So no lost answer leads to a job whose key nobody has.
//! - The job is new, has the usual retention, and its target has no backups.
//! - A machine adds one job at a time, so that the targets of two cannot overlap.

use std::time::Duration;

use gossamer_backup::target::{Credentials, Location, S3Address, Target};
use gossamer_backup::{Error, Key, Meter, PolicyChange, Repository, TimeOfDay};
use gossamer_client::Client;
use gossamer_cluster_node::check_operator_address;
use gossamer_proto::history::MINUTE_MS;
use gossamer_proto::input::date;
use gossamer_proto::report::backup::{NAME_RULE, is_name};
use gossamer_proto::schedule::TimingChange;
use gossamer_proto::v1::{NewBackupJob, PreparedBackupJob, backup_change, new_backup_job};
use gossamer_world::World;
use tokio::time::timeout;

use super::Service;
use super::error::RequestError;
use super::new_target::{self, Unfit};
use super::threads::TARGET_TIMEOUT;
use crate::backup::{Addition, JobError, Prepared};

/// Longer than the name of any time zone.
const MAX_ZONE_BYTES: usize = 64;
/// How long an addition waits for another one.
const TURN_TIMEOUT: Duration = Duration::from_secs(4);

pub(super) async fn prepare(
    service: &Service,
    request: NewBackupJob,
) -> Result<PreparedBackupJob, RequestError> {
    let key = Key::generate();
    let addition = read_addition(service, request, key.clone())?;
    let dir = addition.dir.clone();
    let location = addition.location.clone();
    let prepared = check_addition(service, addition).await?;
    let warning = if service.threads.run(move || Ok(new_target::is_temporary(&dir, &location))).await? {
        "the target is a temporary folder, which a restart of the machine empties".to_owned()
    } else {
        prepared.risk.map(|risk| risk.to_string()).unwrap_or_default()
    };
    Ok(PreparedBackupJob { key: key.into(), retention: prepared.policy.retention.to_string(), warning })
}

pub(super) async fn add(service: &Service, request: NewBackupJob) -> Result<(), RequestError> {
    let key =
        Key::find(&request.key).map_err(|_| RequestError::invalid("the key is missing or incomplete"))?;
    let addition = read_addition(service, request, key)?;
    let turn = timeout(TURN_TIMEOUT, service.adding.clone().lock_owned()).await;
    let turn =
        turn.map_err(|_| RequestError::Busy("this machine is adding a backup job; try again in a moment"))?;
    let is_repeated = service.read_jobs().await?.iter().any(|(name, job)| {
        *name == addition.name && job.key == addition.key && job.location.is_same_place(&addition.location)
    });
    if is_repeated {
        return Ok(());
    }
    let name = addition.name.clone();
    let prepared = check_addition(service, addition).await?;
    // A caller that leaves must not stop it between the log entry and the job's file.
    let client = service.client.clone();
    let installing = tokio::spawn(async move {
        let _turn = turn;
        Box::pin(install(client, prepared, name)).await
    });
    Ok(installing.await.map_err(|_| RequestError::Crashed)??)
}

async fn install(client: Client, prepared: Prepared, name: String) -> Result<(), JobError> {
    prepared.install(&client, || Ok(()), std::convert::identity).await?;
    // If this fails, the schedule begins the first run a little later.
    if let Ok(backups) = client.backups().await
        && let Some(job) = backups.job(&name)
    {
        let _ = client.change_backup(job, backup_change::Kind::Request(true)).await;
    }
    Ok(())
}

async fn check_addition(service: &Service, addition: Addition) -> Result<Prepared, RequestError> {
    let name = addition.name.clone();
    if service.client.backups().await?.job(&name).is_some() {
        return Err(Unfit::NameTaken(name).into());
    }
    if let Location::S3 { address, .. } = &addition.location {
        let host = address.host_and_port().unwrap_or_default();
        check_operator_address(&World::real(), "backups", &host).await.map_err(RequestError::Invalid)?;
    }
    let target = Target::open(&addition.location, addition.meter.clone()).await?;
    let repository = Repository::new(target, addition.key.clone());
    let dir = addition.dir.clone();
    let location = addition.location.clone();
    let check = move || new_target::check(&dir, &name, &location, &repository);
    service.threads.run(check).await?;

    let shown = addition.location.to_string();
    let token = service.credentials.token();
    let preparing = timeout(TARGET_TIMEOUT, Box::pin(addition.prepare(&service.client, &token)));
    let prepared = preparing.await.map_err(|_| Error::Silent(TARGET_TIMEOUT.as_secs()))??;
    // Another request may have been quicker, or a disk was mounted meanwhile.
    if prepared.is_adoption || prepared.inherited.is_some() {
        return Err(Unfit::NotEmpty(shown).into());
    }
    Ok(prepared)
}

fn read_addition(service: &Service, request: NewBackupJob, key: Key) -> Result<Addition, RequestError> {
    if !is_name(&request.name) {
        return Err(RequestError::invalid(NAME_RULE));
    }
    let TimingChange { every_ms, time } = read_timing(&request).map_err(RequestError::invalid)?;
    Ok(Addition {
        dir: service.dir.clone(),
        name: request.name,
        location: read_location(request.target).map_err(RequestError::invalid)?,
        key,
        // Only the person has said so. The key therefore stays in the data folder when the job ends.
        is_key_saved: false,
        change: PolicyChange { every_ms, time, ..PolicyChange::default() },
        bytes_per_second: None,
        meter: Meter::default(),
    })
}

fn read_timing(request: &NewBackupJob) -> Result<TimingChange, &'static str> {
    if (1..MINUTE_MS).contains(&request.every_ms) {
        return Err("the interval between backups has to be at least a minute");
    }
    if request.zone.len() > MAX_ZONE_BYTES {
        return Err("this is no time zone");
    }
    let mut change = TimingChange { every_ms: Some(request.every_ms), time: None };
    if !request.time.is_empty() {
        let (hour, minute) =
            date::read_time_of_day(&request.time).ok_or("give a time from 00:00 to 23:59")?;
        let zone = Some(request.zone.clone()).filter(|zone| !zone.is_empty());
        change.time = Some(Some(TimeOfDay { hour, minute, zone }));
    }
    if change.is_contradictory() {
        return Err("with a time of day, the interval has to be a number of days");
    }
    Ok(change)
}

fn read_location(target: Option<new_backup_job::Target>) -> Result<Location, &'static str> {
    match target.ok_or("name a folder or an S3 bucket for the backups")? {
        new_backup_job::Target::Folder(path) if !path.starts_with('/') || path.contains(char::is_control) => {
            Err("give the full path of the folder, such as /mnt/usb/backups")
        }
        new_backup_job::Target::Folder(path) => Ok(Location::Folder(path.into())),
        new_backup_job::Target::Bucket(bucket) => Ok(Location::S3 {
            address: S3Address::parse(&bucket.url)?,
            credentials: Credentials::new(bucket.access_key, bucket.secret, bucket.region)?,
            ca: Some(bucket.ca.into_bytes()).filter(|ca| !ca.is_empty()),
        }),
    }
}
