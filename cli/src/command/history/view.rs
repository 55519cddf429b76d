//! `--at` and `--version`: gives a command a client that reads the past, and says which moment that is.

use gossamer_actions::versions;
use gossamer_client::folders::common_folder;
use gossamer_client::history::time::TimeError;
use gossamer_client::history::{FolderSnapshot, Moment};
use gossamer_client::{AskError, Client, Info, StatError};
use gossamer_proto::input::typed::for_shell;
use gossamer_proto::name;

use crate::args::{At, Common, Past, When, time};
use crate::command::full_entry;
use crate::epilogue::Step;
use crate::failure::{Failure, NOT_FOUND, USAGE};
use crate::show::inform;

/// A client that reads these files and folders, whose names are as typed.
pub(crate) async fn of_names(
    common: &Common,
    client: Client,
    past: &Past,
    names: &[String],
) -> Result<Client, Failure> {
    if !past.is_given() {
        return Ok(client);
    }
    let names = names.iter().map(|given| full_entry(given)).collect::<Result<Vec<_>, _>>()?;
    if let Some(version) = past.version {
        let name = one_file(&names)?;
        let former = find_version(&client, name, version).await?.name;
        if former != name {
            let why =
                format!("version {version} of {name} has its former name; read it as {}", for_shell(&former));
            return Err(Failure::new(NOT_FOUND, why));
        }
        return Ok(client.at_version(version));
    }
    Ok(of_prefix(common, client, &past.at, common_folder(names.iter().map(String::as_str))).await?.0)
}

/// A client that reads the names with this prefix, and the prefix to list: in a snapshot of a folder, that folder stands for everything.
pub(crate) async fn of_prefix(
    common: &Common,
    client: Client,
    at: &At,
    prefix: &str,
) -> Result<(Client, String), Failure> {
    let mut prefix = prefix.to_owned();
    let (moment, understood) = match &at.when {
        None => return Ok((client, prefix)),
        Some(When::Now) => {
            let snapshot = client.temporary_snapshot(common_folder([prefix.as_str()])).await?;
            let moment = snapshot.moment();
            common.epilogue.set(Step::Release(snapshot)).await;
            (moment, time::shown(moment.unix_ms))
        }
        Some(When::Time { unix_ms }) => described(*unix_ms, client.moment_at(*unix_ms).await)?,
        Some(When::Snapshot(name)) => {
            let (snapshot, understood) = find_snapshot(&client, name).await?;
            if prefix.is_empty() {
                prefix.clone_from(&snapshot.folder);
            }
            (snapshot.moment(), understood)
        }
    };
    inform!(common, "gossamer: as of {understood}");
    Ok((client.at(moment), prefix))
}

/// The moment that the cluster has found for a typed time, and how to tell it.
pub(super) fn described(typed_ms: u64, found: Result<Moment, AskError>) -> Result<(Moment, String), Failure> {
    let moment = found.map_err(|error| match error {
        AskError::Failure { failure, .. } => AskError::Failure { doing: time::shown(typed_ms), failure },
        other => other,
    })?;
    let why = match moment.unix_ms / 1000 < typed_ms / 1000 {
        true => ", the last complete moment before that time: a file was rewritten very often",
        false => "",
    };
    Ok((moment, format!("{}{why}", time::shown(moment.unix_ms))))
}

/// The snapshot of this name, and how to tell its moment.
pub(super) async fn find_snapshot(client: &Client, name: &str) -> Result<(FolderSnapshot, String), Failure> {
    let Some(snapshot) = client.snapshots().await?.into_iter().find(|snapshot| snapshot.name == name) else {
        let why = format!("{name}: no such snapshot (see `gossamer snapshot ls`), and {}", TimeError::NoTime);
        return Err(Failure::new(NOT_FOUND, why));
    };
    let understood = format!("{} (snapshot {name})", time::shown(snapshot.created_ms));
    Ok((snapshot, understood))
}

/// The file to which `--version` belongs.
pub(super) fn one_file(names: &[String]) -> Result<&str, Failure> {
    match names {
        [name] if name::check(name).is_ok() => Ok(name),
        _ => Err(Failure::new(USAGE, "--version belongs to one file, not to several or to a folder")),
    }
}

/// The record may have a former name of the file.
pub(super) async fn find_version(client: &Client, name: &str, version: u64) -> Result<Info, Failure> {
    let found = match client.at_version(version).stat(name).await {
        Err(StatError::NotFound(_)) => Box::pin(versions::find(client, name, version)).await?,
        own => Some(own?),
    };
    found.ok_or_else(|| {
        let how = format!("`gossamer ls --versions {}` shows those that are retained", for_shell(name));
        Failure::new(NOT_FOUND, format!("{name} has no version {version}; {how}"))
    })
}
