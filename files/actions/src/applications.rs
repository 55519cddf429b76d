//! Applications: the folders that are mounted exclusively, or waited for. Lists them, and moves one to another machine (ADR 163).

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_client::mount::SessionId;
use gossamer_client::{Client, Kind};
use gossamer_proto::mount::MAX_SILENCE;
use gossamer_proto::v1::MountState;
use serde::{Serialize, Serializer};
use tokio::time::{Instant, sleep};

use crate::{Consequences, Error, usage};

/// A standby that is silent for this long is listed only because its application runs nowhere.
const GONE_MS: u64 = 5000;
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Containers may take ten minutes to stop, and their mount a minute more to store the rest.
const MOVE_TIMEOUT: Duration = Duration::from_secs(12 * 60);

/// One exclusive folder.
#[derive(Default, Serialize)]
pub struct Application {
    folder: String,
    /// Name and addresses are those of the machine that has the folder, or else of one that waits.
    name: Option<String>,
    addresses: Vec<String>,
    /// `None` while nobody has the folder.
    holder: Option<Instance>,
    /// Sorted by machine.
    standbys: Vec<Instance>,
}

/// The mount of an application on one machine.
#[derive(Clone, Serialize)]
struct Instance {
    #[serde(serialize_with = "serialize_id")]
    id: SessionId,
    machine: String,
    is_reachable: bool,
    has_program: bool,
    /// Whether the application is being moved there.
    is_successor: bool,
}

/// A move that has not begun.
pub struct Move {
    folder: String,
    from: Instance,
    to: Instance,
}

/// Returns the applications in the folders that a client may read, sorted by folder.
pub async fn list(client: &Client) -> Result<Vec<Application>, Error> {
    let mounts = client.mounts().await.map_err(|error| Error::new(error.kind(), error))?;
    let mut all: BTreeMap<String, Application> = BTreeMap::new();
    for MountState { session, silent_ms, has_program, is_successor, .. } in mounts {
        let Some(session) = session.filter(|it| it.exclusive.is_some() || it.is_standby()) else { continue };
        let is_standby = session.is_standby();
        let reach = session.application.unwrap_or_default();
        let application = all.entry(session.folder.clone()).or_default();
        application.folder = session.folder;
        if !is_standby || application.holder.is_none() {
            application.name = Some(reach.name).filter(|name| !name.is_empty());
            application.addresses = reach.addresses;
        }
        let is_reachable = Duration::from_millis(silent_ms) < MAX_SILENCE;
        let id = SessionId(session.id);
        let instance = Instance { id, machine: session.machine, is_reachable, has_program, is_successor };
        if !is_standby {
            application.holder = Some(instance);
        } else if silent_ms < GONE_MS && reach.failure.is_empty() {
            let at = application.standbys.partition_point(|other| other.machine < instance.machine);
            application.standbys.insert(at, instance);
        }
    }
    Ok(all.into_values().collect())
}

impl Move {
    /// `to` is the machine of a standby, or the id of its mount. It may be left out if there is only one.
    pub async fn plan(client: &Client, folder: &str, to: Option<&str>) -> Result<Move, Error> {
        let refuse = |why: String| Error::new(Kind::Refused, why);
        let Application { holder, mut standbys, .. } = find(client, folder).await?;
        let from = holder.ok_or_else(|| refuse(format!("no machine runs {folder} at the moment")))?;
        if !from.has_program {
            let machine = &from.machine;
            return Err(refuse(format!(
                "{folder} cannot be moved: its mount on {machine} runs no program, or is of an older release. Stop it there"
            )));
        }
        standbys.retain(|it| it.is_reachable && it.has_program && to.is_none_or(|to| it.is_called(to)));
        match (&standbys[..], to) {
            ([only], _) => Ok(Move { folder: folder.to_owned(), from, to: only.clone() }),
            ([], None) => Err(refuse(format!("no other machine waits for {folder}"))),
            ([], Some(to)) if from.is_called(to) => {
                Err(refuse(format!("{folder} already runs on {}", from.machine)))
            }
            ([], Some(_)) => Err(refuse(format!("that machine does not wait for {folder}"))),
            (several, _) => {
                let names: Vec<_> = several.iter().map(|it| format!("{} ({})", it.machine, it.id)).collect();
                Err(usage(format!("several standbys wait for {folder}; choose one of {}", names.join(", "))))
            }
        }
    }

    /// The machine that gets the application.
    pub fn destination(&self) -> &str {
        &self.to.machine
    }

    /// What the user has to agree to.
    pub fn consequences(&self) -> Consequences {
        let (folder, from, to) = (&self.folder, &self.from.machine, &self.to.machine);
        let lines = vec![
            format!(
                "the application is stopped on {from}, and all that it has written is stored before it starts on {to}"
            ),
            "it is unavailable in between, and its users have to connect again".to_owned(),
            format!("afterwards, {from} waits for it"),
        ];
        Consequences { lines, question: Some(format!("move {folder} to {to}")) }
    }

    /// Begins the move, which the machines then carry out by themselves.
    pub async fn begin(&self, client: &Client) -> Result<(), Error> {
        Ok(client.request_handover(&self.folder, self.to.id).await?)
    }

    /// Begins the move, and waits until the other machine has the folder.
    pub async fn run(&self, client: &Client) -> Result<(), Error> {
        let deadline = Instant::now() + MOVE_TIMEOUT;
        while Instant::now() < deadline {
            let Application { holder, standbys, .. } = find(client, &self.folder).await?;
            if holder.is_some_and(|it| it.id == self.to.id) {
                return Ok(());
            }
            // A new leader does not know of the move. Two commands must not keep overruling each other.
            match standbys.iter().find(|it| it.is_successor) {
                None => self.begin(client).await?,
                Some(successor) if successor.id == self.to.id => {}
                Some(other) => {
                    let why = format!("{} is being moved to {}", self.folder, other.machine);
                    return Err(Error::new(Kind::Refused, why));
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(Error::new(
            Kind::Unknown,
            format!("{} has not handed {} over yet", self.from.machine, self.folder),
        ))
    }
}

impl Instance {
    fn is_called(&self, typed: &str) -> bool {
        self.machine.eq_ignore_ascii_case(typed) || self.id.to_string() == typed
    }
}

async fn find(client: &Client, folder: &str) -> Result<Application, Error> {
    let found = list(client).await?.into_iter().find(|it| it.folder == folder);
    found.ok_or_else(|| Error::new(Kind::NotFound, format!("no application has the folder {folder}")))
}

/// JavaScript would round the number.
fn serialize_id<S: Serializer>(id: &SessionId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(id)
}
