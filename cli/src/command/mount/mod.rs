//! `gossamer mount`: a folder of the store as a file system, until it is unmounted or its [`program`] ends. [`service`] hands it to systemd.
//! [`supervision`] tells the cluster how the program fares.

pub(super) mod owner;
mod program;
pub(super) mod service;
pub(super) mod supervision;

use std::time::Duration;

use gossamer_client::Client;
use gossamer_machine::application::{Holder, Reach};
use gossamer_machine::notify;
use gossamer_mount::{Access, Application, Config, Ending, Mount, MountPoint, Ownership};
use gossamer_proto::v1::Supervision;
use gossamer_volumes::{Notes, Supervisor};
use gossamer_world::World;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{client_of, full_entry, signals};
use crate::args::{self, Common};
use crate::failure::{Failure, REFUSED, USAGE};
use crate::show::progress::WaitReporter;
use crate::show::{self, inform, tell};
use crate::whereabouts::{self, ClusterAccess};
use program::Program;

/// The client never gives up, because that would leave changes in doubt. `--timeout` limits the calls that wait for it.
const PATIENCE: Duration = Duration::from_secs(365 * 24 * 3600);
/// How long a mount that has handed its folder over leaves it to the others, before it waits for it again.
const HANDOVER_PAUSE: Duration = Duration::from_secs(2);
const EVICTED: &str = "this machine has lost the folder: it was unreachable for too long, or its mount was ended. What was not \
    synced is dropped";

/// Why a mount has stopped without a failure.
enum Stop {
    /// It was unmounted or told to end, or its program has ended.
    Final,
    /// The cluster has asked it to leave its folder to a standby.
    Handover,
}

pub(super) async fn run(common: &Common, args: args::Mount) -> Result<(), Failure> {
    let shutdown = CancellationToken::new();
    signals::until_signal(Box::pin(supervise(common, &args, &shutdown)), shutdown.clone()).await
}

/// Serves, and lets the cluster know if a service ends although nobody has asked for that.
async fn supervise(common: &Common, args: &args::Mount, shutdown: &CancellationToken) -> Result<(), Failure> {
    let attended = supervision::find_attended(args);
    let served = loop {
        if let Some(application) = &attended {
            Notes::default().write(application);
        }
        let served = Box::pin(serve(common, args, shutdown)).await;
        if !matches!(served, Ok(Stop::Handover)) {
            break served.map(drop);
        }
        inform!(common, "{} was handed over; this machine waits for it again", args.folder);
        shutdown.run_until_cancelled(sleep(HANDOVER_PAUSE)).await;
    };
    if supervision::classify(args) != Supervision::Service {
        return served;
    }
    let failure = match &served {
        _ if shutdown.is_cancelled() => supervision::is_shutting_down().await.then(String::new),
        Err(failure) if failure.message.ends_with(EVICTED) => None,
        Err(failure) => {
            let noted = attended.and_then(|application| Notes::read(&application).failure);
            Some(noted.unwrap_or_else(|| failure.message.clone()))
        }
        Ok(()) => Some("the program has ended".to_owned()),
    };
    if let Some(failure) = failure {
        supervision::leave_note(common, args, failure).await;
    }
    served
}

async fn serve(common: &Common, args: &args::Mount, shutdown: &CancellationToken) -> Result<Stop, Failure> {
    let Some(mount) = Box::pin(start(common, args, shutdown)).await? else { return Ok(Stop::Final) };
    let holder = Holder::start(reach(args)?, mount.lease_check());
    if shutdown.run_until_cancelled(holder.settled()).await.is_none() {
        return stop(mount, holder).await.and(Ok(Stop::Final));
    }
    notify::ready();
    if common.json {
        // The mount does not depend on a reader.
        let _ = show::json(&serde_json::json!({ "folder": args.folder, "path": args.at.to_string_lossy() }));
    } else if !common.quiet {
        tell!("{} is mounted at {}", args.folder, args.at.display());
    }
    let mut program = match Program::start(&args.program, mount.path()) {
        Ok(program) => program,
        Err(failure) => return stop(mount, holder).await.and(Err(failure)),
    };
    let ended = tokio::select! {
        biased;
        ending = mount.ended() => match ending {
            Ending::Unmounted => Ok(Stop::Final),
            Ending::Evicted => {
                program.kill();
                mount.abandon();
                holder.release().await;
                return Err(Failure::new(REFUSED, format!("{}: {EVICTED}", args.folder)));
            }
        },
        () = shutdown.cancelled() => Ok(Stop::Final),
        ended = program.ended() => ended.and(Ok(Stop::Final)),
        () = mount.handover_requested(), if !args.program.is_empty() => Ok(Stop::Handover),
        () = supervision::relay_failing(args, &mount) => Ok(Stop::Final),
        never = mount.follow_rights(std::io::stdin()), if args.within.is_some() => never,
    };
    // The lease is renewed meanwhile, so the containers can have the time that their Compose file gives them.
    let patience =
        supervision::find_attended(args).map_or(program::STOP_TIMEOUT, |_| Supervisor::STOP_TIMEOUT);
    tokio::select! {
        () = program.stop(patience) => {}
        Ending::Evicted = mount.ended() => {}
    }
    program.kill();
    stop(mount, holder).await?;
    ended
}

/// The name and the addresses go first, so that the standby finds them free.
async fn stop(mount: Mount, holder: Holder) -> Result<(), Failure> {
    holder.release().await;
    Ok(Box::pin(mount.stop()).await?)
}

/// Returns `None` if `shutdown` comes first.
async fn start(
    common: &Common,
    args: &args::Mount,
    shutdown: &CancellationToken,
) -> Result<Option<Mount>, Failure> {
    let prepared = shutdown.run_until_cancelled(Box::pin(prepare(common, args))).await;
    let Some(Prepared { client, config, point, key }) = prepared.transpose()? else { return Ok(None) };
    let progress = WaitReporter::new(common.quiet);
    match Mount::start(client, config, point, &progress, shutdown.cancelled()).await {
        Err(gossamer_mount::Error::Stopped) => Ok(None),
        started => {
            let mount = started?;
            key.into_iter().for_each(|key| mount.watch_key(key));
            Ok(Some(mount))
        }
    }
}

struct Prepared {
    client: Client,
    config: Config,
    point: MountPoint,
    /// The name of a key that may ask for its own rights. The token has no name, and an SMB password may not.
    key: Option<String>,
}

/// Makes all checks that need no session.
async fn prepare(common: &Common, args: &args::Mount) -> Result<Prepared, Failure> {
    let config = config(common, args).await?;
    let point = MountPoint::check(&args.at)?;
    // A standby would otherwise notice a misspelt program only when it is needed.
    program::check(&args.program, point.path())?;
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    if !reach(args)?.is_empty() {
        check_cluster(&client_of(common, queues.clone(), trust.clone())?, args, &config).await?;
    }
    let client = client_of(&Common { timeout: PATIENCE, ..common.clone() }, queues, trust.clone())?;
    whereabouts::remember(common, &client, &trust).await;
    let token = trust.token().filter(|_| args.within.is_none());
    let key = token.and_then(|token| token.client().map(str::to_owned));
    Ok(Prepared { client, config, point, key })
}

/// Fails unless the cluster lets this client mount the folder, and no stranger has the name or an address.
pub(super) async fn check_cluster(
    client: &Client,
    args: &args::Mount,
    config: &Config,
) -> Result<(), Failure> {
    config.check(client).await?;
    Ok(Box::pin(reach(args)?.check_free(client, &config.folder)).await?)
}

fn reach(args: &args::Mount) -> Result<Reach, Failure> {
    let reach = Reach::parse(args.reach.name.as_deref(), &args.reach.address)?;
    if !reach.is_empty() && !args.exclusive {
        return Err(Failure::new(USAGE, "--name and --address need --exclusive: they move with the folder"));
    }
    Ok(reach)
}

pub(super) async fn config(common: &Common, args: &args::Mount) -> Result<Config, Failure> {
    let folder = folder(&args.folder)?;
    let access = match (args.read_only, args.exclusive) {
        (true, _) => Access::ReadOnly,
        (false, false) => args.within.map_or(Access::Shared, Access::Within),
        (false, true) if folder.is_empty() => {
            return Err(Failure::new(USAGE, "--exclusive needs a bucket or a folder, not /"));
        }
        (false, true) => Access::Exclusive,
    };
    let reach = reach(args)?;
    reach.check_machine()?;
    Ok(Config {
        folder,
        access,
        application: Application {
            supervision: supervision::classify(args).into(),
            ..reach.to_application()
        },
        owner: owner::find(args.owner.as_deref()).await?,
        ownership: if args.squash { Ownership::Squashed } else { Ownership::Stored },
        machine: World::real().host_name(),
        allows_others: args.allow_other,
        allows_programs: !args.no_exec,
        start_timeout: common.timeout,
        lease_timeout: args.lease_timeout,
        call_timeout: common.is_timeout_given.then_some(common.timeout),
    })
}

/// The full name of the folder that was typed; empty for all buckets. Only a folder can be meant, so the slash may be missing.
pub(super) fn folder(given: &str) -> Result<String, Failure> {
    match given {
        "/" => Ok(String::new()),
        _ if given.is_empty() || given.ends_with('/') => full_entry(given),
        _ => full_entry(&format!("{given}/")),
    }
}
