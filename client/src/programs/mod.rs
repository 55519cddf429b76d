//! Connects other programs to the cluster, for `gossamer connect` and the page.
//!
//! # Layout
//! - this file: chooses an endpoint and makes a key; `settings`: how each program is told of them
//!
//! # Invariants
//! - No key is made for a request that is refused.

mod settings;

use std::fmt;
use std::str::FromStr;

use gossamer_proto::hex;
use gossamer_proto::rights::{EVERYTHING, Rights, TOPICS, topics_of};

pub use self::settings::{Pairs, Setup};
use crate::endpoints::{Endpoint, Endpoints};
use crate::{AskError, Client, Kind, Token, logins};

/// Where restic keeps its repository, unless its key is for another folder.
const RESTIC_FOLDER: &str = "restic/";

/// A program whose settings are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// The AWS command line, and its libraries.
    Aws,
    /// rclone, by S3.
    Rclone,
    /// restic, by S3.
    Restic,
    /// Home Assistant, by MQTT.
    HomeAssistant,
}

/// What is asked for.
pub struct Request {
    /// Who gets the key.
    pub program: Program,
    /// What the key may do. If that is empty, the token gives the program what it usually needs, and a key gives S3 clients its own rights.
    pub grants: Vec<(String, Rights)>,
    /// Where the program runs, for `gossamer session ls`.
    pub device: String,
}

/// Why a program was not connected.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// There are no settings for a program of this name.
    #[error("write aws, rclone, restic or home-assistant; other S3 programs take the values for aws")]
    Program,
    /// The protocol with this setting is off.
    #[error(
        "no machine serves {0} to the network. That takes `gossamer config set {0} on`, `gossamer config set lan tls`, and a machine \
         that was not started with `--{0}` on loopback"
    )]
    NotServed(&'static str),
    /// The defaults of the settings open no port on such machines.
    #[error(
        "the machines of this cluster listen only on loopback, so none serves {0} to the network. Start them with `gossamer up`, \
         without `--listen`"
    )]
    OnLoopback(&'static str),
    /// The program could not work with these rights.
    #[error("{0} needs {1}")]
    Rights(Program, &'static str),
    /// Rights were named, but the requester cannot make keys.
    #[error("only owners can choose the rights of a program. Leave the rights out, and it gets those of {0}")]
    NoOwner(String),
    /// The cluster has refused, or does not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl SetupError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            SetupError::Program | SetupError::Rights(..) => Kind::Usage,
            SetupError::NotServed(_) | SetupError::OnLoopback(_) | SetupError::NoOwner(_) => Kind::Refused,
            SetupError::Ask(error) => error.kind(),
        }
    }
}

impl Program {
    /// All of them.
    pub const ALL: [Program; 4] = [Program::Aws, Program::Rclone, Program::Restic, Program::HomeAssistant];

    /// As it is typed.
    pub fn name(self) -> &'static str {
        match self {
            Program::Aws => "aws",
            Program::Rclone => "rclone",
            Program::Restic => "restic",
            Program::HomeAssistant => "home-assistant",
        }
    }

    /// Whether it finds names that end with `.local`. The usual builds of rclone and restic ask only DNS.
    pub fn resolves_mdns(self) -> bool {
        matches!(self, Program::Aws | Program::HomeAssistant)
    }

    /// The best endpoint that the program can reach.
    fn endpoint(self, endpoints: &Endpoints) -> Result<&Endpoint, SetupError> {
        let (all, setting) =
            if self == Program::HomeAssistant { (&endpoints.mqtt, "mqtt") } else { (&endpoints.s3, "s3") };
        match all.iter().find(|at| self.resolves_mdns() || !at.is_mdns()) {
            Some(endpoint) => Ok(endpoint),
            None if endpoints.is_on_loopback => Err(SetupError::OnLoopback(setting)),
            None => Err(SetupError::NotServed(setting)),
        }
    }

    fn usual_grant(self) -> (String, Rights) {
        match self {
            Program::Aws | Program::Rclone => (EVERYTHING.to_owned(), Rights::OWN),
            Program::Restic => (RESTIC_FOLDER.to_owned(), Rights::OWN),
            Program::HomeAssistant => (format!("{TOPICS}#"), Rights::READ | Rights::WRITE),
        }
    }

    fn check(self, grants: &[(String, Rights)]) -> Result<(), SetupError> {
        let mut scopes = grants.iter().map(|(scope, _)| scope.as_str());
        let (has, needed) = match self {
            Program::Aws | Program::Rclone => {
                (scopes.any(|scope| topics_of(scope).is_none()), "rights for files")
            }
            Program::Restic => {
                (writable_folder(grants).is_some(), "a folder that it may both read and write")
            }
            Program::HomeAssistant => {
                (scopes.any(|scope| scope == EVERYTHING || topics_of(scope).is_some()), "rights for topics")
            }
        };
        if has { Ok(()) } else { Err(SetupError::Rights(self, needed)) }
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Program {
    type Err = SetupError;

    fn from_str(name: &str) -> Result<Self, SetupError> {
        Program::ALL.into_iter().find(|program| program.name() == name).ok_or(SetupError::Program)
    }
}

fn writable_folder(grants: &[(String, Rights)]) -> Option<&str> {
    let writable = grants.iter().filter(|(_, rights)| rights.has(Rights::READ | Rights::WRITE));
    let is_folder =
        |scope: &&str| *scope == EVERYTHING || (scope.ends_with('/') && topics_of(scope).is_none());
    writable.map(|(scope, _)| scope.as_str()).find(is_folder)
}

impl Client {
    /// Makes a key for a program. `own` is the token or key of this client. A queue server may need a moment more to know the new key.
    pub async fn set_up(
        &self,
        own: &Token,
        endpoints: &Endpoints,
        request: Request,
    ) -> Result<Setup, SetupError> {
        let Request { program, grants, device } = request;
        let endpoint = program.endpoint(endpoints)?.clone();
        let maker = match own.client() {
            Some(name) => self.find_holder(name).await?,
            None => None,
        };
        // Only owners can make keys, but everybody can have a child key. Brokers accept none.
        let parent = match maker.as_ref().filter(|_| program != Program::HomeAssistant) {
            maker if grants.is_empty() => maker,
            Some(maker) if !maker.grants.iter().any(|(_, rights)| rights.has(Rights::OWN)) => {
                return Err(SetupError::NoOwner(maker.name.clone()));
            }
            _ => None,
        };
        let random = &self.0.world.random;
        let new_name = format!("{program}-{}", hex(&random.id()[..3]));
        let (name, grants) = match parent {
            Some(parent) => (parent.name.clone(), parent.grants.clone()),
            None if grants.is_empty() => (new_name, vec![program.usual_grant()]),
            None => (new_name, grants),
        };
        program.check(&grants)?;
        let secret = hex(&[random.id(), random.id()].concat());
        let nonsense =
            |_| AskError::Nonsense { doing: format!("connect {program}"), what: "a key has an invalid name" };
        let key = own.of_secret(&name, &secret).map_err(nonsense)?;
        let id = if parent.is_some() {
            self.add_s3_key(&key, &secret, &format!("{program}, {device}")).await?;
            logins::id_of(&key).to_string()
        } else {
            self.add_login(&key, (&name, &secret), &grants, None).await?;
            name
        };
        let bundle = Some(endpoints.bundle()).filter(|bundle| endpoint.is_encrypted && !bundle.is_empty());
        Ok(Setup {
            program,
            key,
            id,
            secret,
            grants,
            until_ms: maker.and_then(|maker| maker.until_ms),
            endpoint,
            bundle,
        })
    }
}
