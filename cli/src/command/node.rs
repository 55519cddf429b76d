//! `gossamer node`: runs a node.

use std::io;
use std::path::Path;

use gossamer_client::connect::HintFile;
use gossamer_cluster_node::config::Config;
use gossamer_cluster_node::enter::EnterError;
use gossamer_cluster_node::folder::{Folder, FolderError};
use gossamer_cluster_node::node::{self, RunError};
use gossamer_proto::level::Wish;
use gossamer_proto::listener::Bound;
use gossamer_world::World;
use gossamer_world::files::is_full;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::broker;
use super::signals::until_signal;
use super::up::all;
use crate::args::{Common, Mqtt, MqttAt, Node, Rise, Tuning};
use crate::credentials::{self, machine, members};
use crate::failure::{FAILED, Failure, REFUSED};
use crate::folders::{self, Server};
use crate::show::tell;
use crate::{here, lan, notify, owner_only, place, whereabouts};

pub(super) async fn run(common: &Common, args: Node) -> Result<(), Failure> {
    let world = World::real();
    let dir = match args.dir {
        Some(dir) => absolute(dir)?,
        None => place::base()?,
    };
    let kept = credentials::of_server(common, &dir, false)?;
    let trust = machine::trust(&dir, kept.as_ref().map(|kept| kept.token.clone()), common);
    let fixed = match (&common.queue[..], trust.token()) {
        ([], None) => vec![gossamer_client::Config::DEFAULT_QUEUE.to_owned()],
        (said, _) => said.to_vec(),
    };
    // This comes before the folder is created, so that a refused address leaves nothing behind.
    drop(super::client_of(common, fixed.clone(), trust.clone())?);
    folders::look(&dir, Server::Node, credentials::is_given(common), args.begin.new)?;
    folders::check_names(&dir)?;
    if args.begin.new {
        folders::replace_diverged(&world, &dir)?;
    }
    whereabouts::check(common, &trust).await?;
    owner_only::close(&dir);
    let folder = open(&world, &dir, args.rise)?;
    if let Some(kept) = kept.filter(|kept| !kept.is_kept) {
        if folder.identity().member.is_some() {
            credentials::check(&dir, &kept.token)?;
            folders::check_cluster(&dir, &kept.token)?;
        }
        credentials::keep(&dir, &kept)?;
    }
    machine::keep(&dir, &trust)?;
    let (control, data) = place::bind_node(&world, &folder, args.listen, args.data, &trust).await?;
    let member = super::drip::member(&world, args.member.drip_listen, None, &trust).await?;
    // A plain node serves only gossamer's own MQTT clients. Other clients connect to machines that run `up`.
    let mqtt = Mqtt { mqtt: Some(MqttAt::Off), ..Mqtt::default() };
    let mqtt = broker::bind(&world, &dir, &mqtt, None, &trust).await?;
    tell!("node on {} (gRPC) and {} (data), folder {}", control.addr(), data.addr(), dir.display());
    let listens = Some(control.addr().ip()).filter(|ip| !ip.is_unspecified());
    let advertise = args.advertise.or_else(|| listens.map(|ip| ip.to_string()));
    let shutdown = CancellationToken::new();
    let (told, access, has_token) =
        (watch::Sender::default(), watch::Sender::default(), trust.token().is_some());
    let options = lan::SearchOptions {
        trust: trust.clone(),
        tokens: members::follow(&dir, &trust, &access),
        announce: None,
        fixed: fixed.clone(),
        // Without a token, nothing proves that the addresses reported by other nodes belong to the same cluster.
        told: if has_token { told.subscribe() } else { watch::Sender::default().subscribe() },
        advertise,
        search: common.queue.is_empty(),
        remembered: has_token.then(|| HintFile::of_server(&dir)),
    };
    let network = lan::search(options, &shutdown).await;
    let mut config = Config::new(world, Vec::new(), String::new());
    (config.queues, config.advertise, config.trust) = (network.queues, network.host, trust);
    (config.own_queues, config.told, config.access, config.drip) = (fixed, told, access, member);
    tune(&mut config, &args.tuning);
    folders::note_member(&config, &dir);
    tokio::spawn(notify::follow(config.standing.subscribe()));
    config.broker = Some(mqtt.broker.clone());
    let mut servers = JoinSet::new();
    servers.spawn(serve(config, folder, control, data, shutdown.clone()));
    servers.spawn(broker::serve(mqtt, shutdown.clone()));
    until_signal(all(servers, shutdown.clone()), shutdown).await
}

/// Opens the data folder of a node.
pub(super) fn open(world: &World, dir: &Path, rise: Rise) -> Result<Folder, Failure> {
    let opened = Folder::open(world, dir).and_then(|mut folder| {
        if rise.hold_level {
            folder.decide(Wish::Hold)?;
        }
        Ok(folder)
    });
    opened.map_err(|error| open_failure(&error))
}

/// The failure for a data folder that cannot be opened. It says what to do. The exit code is [`REFUSED`] if only a newer program can open
/// the folder.
fn open_failure(error: &FolderError) -> Failure {
    let next = match error {
        FolderError::Newer { .. } => return Failure::new(REFUSED, error),
        FolderError::Io(_, why) if is_full(why) => "; make some room on its disk",
        FolderError::Io(_, why) => match why.kind() {
            io::ErrorKind::ReadOnlyFilesystem => {
                "; its disk has to be mounted for writing: if it was, `dmesg` shows what has failed"
            }
            io::ErrorKind::PermissionDenied => {
                "; it has to belong to the user that runs gossamer: change its owner, or give another --dir"
            }
            _ => "",
        },
        _ => "",
    };
    Failure::new(FAILED, format!("{error}{next}"))
}

/// Runs a node until shutdown.
pub(super) async fn serve(
    config: Config,
    folder: Folder,
    control: Bound,
    data: Bound,
    shutdown: CancellationToken,
) -> Result<(), Failure> {
    let dir = folder.dir().display().to_string();
    match node::run(config, folder, control, data, shutdown).await {
        Ok(()) | Err(RunError::Enter(EnterError::Stopped)) => Ok(()),
        Err(error @ RunError::Enter(EnterError::Refused(_))) => {
            Err(Failure::new(REFUSED, format!("node in {dir}: {error}")))
        }
        Err(error) => Err(Failure::new(FAILED, format!("node: {error}"))),
    }
}

pub(super) fn tune(config: &mut Config, tuning: &Tuning) {
    if let Some(mib) = tuning.reserve {
        config.reserve_bytes = mib << 20;
    }
    if let Some(every) = tuning.collect_every {
        config.collect_every = every;
    }
    if let Some(entries) = tuning.snapshot_entries {
        config.compaction.entries = entries;
    }
    if let Some(entries) = tuning.keep_entries {
        config.compaction.keep = entries;
    }
    if let Some(children) = tuning.children {
        config.children = children;
    }
    if let Some(replicas) = tuning.leaders_replicas {
        config.leaders_replicas = replicas as usize;
    }
}

/// Makes a path absolute, relative to the current folder. Refuses a new folder whose path looks like a mistake: in `--dir=~/data`, no shell
/// expands the `~`. An existing folder is always accepted, because a server may already have its data there.
pub(super) fn absolute(dir: std::path::PathBuf) -> Result<std::path::PathBuf, Failure> {
    if !dir.exists() {
        here::check(&dir)?;
    }
    std::path::absolute(&dir).map_err(|error| Failure::new(FAILED, format!("{}: {error}", dir.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::USAGE;

    /// Paths that look like mistakes are refused, and all others are accepted.
    #[test]
    fn folders() {
        for dir in ["", "~/not/there"] {
            assert!(absolute(dir.into()).is_err_and(|failure| failure.code == USAGE), "{dir}");
        }
        for dir in ["not/there", "/not/there/~"] {
            assert!(absolute(dir.into()).is_ok_and(|dir| dir.is_absolute()), "{dir}");
        }
    }

    /// The failure explains why a folder cannot be opened. A folder of a newer program is refused, so that a service does not keep
    /// retrying.
    #[test]
    fn unopened_folders() {
        let failed = |kind: io::ErrorKind| FolderError::Io("/data".into(), kind.into());
        let newer = FolderError::Newer { dir: "/data".into(), found: 9, known: 2 };
        for (error, code, next) in [
            (newer, REFUSED, "a newer gossamer"),
            (failed(io::ErrorKind::StorageFull), FAILED, "make some room"),
            (failed(io::ErrorKind::ReadOnlyFilesystem), FAILED, "mounted for writing"),
            (failed(io::ErrorKind::PermissionDenied), FAILED, "change its owner"),
        ] {
            let failure = open_failure(&error);
            assert!(failure.code == code && failure.message.contains(next), "{failure:?}");
        }
    }
}
