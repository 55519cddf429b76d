//! The join secret: with it, a listed host without data gets the current token from another one, however often that was replaced (ADR 164).
//!
//! Both sides of a connection prove the secret as they would prove a token. The asked host then sends one line, and closes the connection.
//!
//! # Invariants
//! - The secret is never stored, and does not follow from any token. So the disk of a removed machine does not lead to a later token.
//! - A member uses the token in its folder. So the secret can be changed.
//! - Nothing here founds a cluster: the [census](super::census) decides that.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_cluster_node::config::Config as NodeConfig;
use gossamer_cluster_node::folder;
use gossamer_proto::identity::token::{ID_BYTES, NameError, Token};
use gossamer_proto::identity::trust::Trust;
use gossamer_proto::transport::channel::Channels;
use gossamer_proto::transport::listener::Bound;
use gossamer_world::{Stream, World};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::Hosts;
use crate::{Error, Event, Events, credentials, notify, place};

/// The fewest characters of a secret. Anyone who can connect to a host can try secrets.
const MIN_CHARS: usize = 32;
/// The answer of a host without data. Hosts of other releases compare these words, so they never change.
const NO_DATA: &str = "no data yet";
/// The answer of a member whose token may be outdated.
const STARTING: &str = "starting";
const MAX_ANSWER_BYTES: u64 = 256;
/// How long asking one host, or answering one, may take. The next round asks again.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between two rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);

/// A random text that all listed hosts are given instead of the token.
#[derive(Clone)]
pub struct JoinSecret {
    /// The token with which the hosts found a cluster.
    first_token: Token,
    /// What the hosts prove to each other.
    proof: Token,
}

/// Why a text is no join secret.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum JoinSecretError {
    #[error("it needs at least {MIN_CHARS} random characters, as from `openssl rand -hex 32`")]
    Short,
    #[error(transparent)]
    Name(#[from] NameError),
}

impl JoinSecret {
    /// Reads the secret of the cluster with this name.
    pub fn new(cluster_name: &str, text: &str) -> Result<JoinSecret, JoinSecretError> {
        let text = text.trim();
        if text.chars().count() < MIN_CHARS {
            return Err(JoinSecretError::Short);
        }
        let derive = |context: &str| {
            let key = blake3::derive_key(context, text.as_bytes());
            let id = std::array::from_fn(|at| key[at]);
            let secret = std::array::from_fn(|at| key[ID_BYTES + at]);
            Token::derived(cluster_name, id, secret)
        };
        Ok(JoinSecret {
            first_token: derive("gossamer 2027-01 first token of a join secret")?,
            proof: derive("gossamer 2027-01 proof of a join secret")?,
        })
    }

    fn trust(&self) -> Trust {
        Trust::Cluster(self.proof.clone().into())
    }

    /// The token for the folder `dir`, unless that is a member and has one. Asks `others` until one gives it, or none has data.
    pub(crate) async fn fetch_token(
        &self,
        world: &World,
        dir: &Path,
        others: &[String],
        events: &Events,
    ) -> Option<Token> {
        if may_be_member(world, dir) && matches!(credentials::kept(dir), Ok(Some(_))) {
            return None;
        }
        let channels = Channels::new(world, self.trust());
        let mut told = Vec::new();
        loop {
            let answers = join_all(others.iter().map(|host| ask(&channels, host))).await;
            if let Some(token) = answers.iter().find_map(|answer| answer.parse().ok()) {
                return Some(token);
            }
            let open = others.iter().zip(answers).filter(|(_, answer)| answer != NO_DATA);
            let awaited: Vec<String> = open.map(|(host, answer)| format!("{host} ({answer})")).collect();
            if awaited.is_empty() {
                return Some(self.first_token.clone());
            }
            if awaited != told {
                events.send(Event::AwaitsToken(&awaited));
                told = awaited;
            }
            sleep(ROUND_INTERVAL).await;
        }
    }
}

/// A folder that cannot be read counts as that of a member. The node says what is wrong with it.
fn may_be_member(world: &World, dir: &Path) -> bool {
    !matches!(folder::member(world, dir), Ok(None))
}

/// Returns the answer of a host, or why there is none.
async fn ask(channels: &Channels, host: &str) -> String {
    let asking = async {
        let stream = match channels.open(host).await {
            Err(error) if error.is_refusal() => return Some("it has another join secret".to_owned()),
            opened => opened.ok()?,
        };
        let mut line = String::new();
        BufReader::new(stream.take(MAX_ANSWER_BYTES)).read_line(&mut line).await.ok()?;
        line.strip_suffix('\n').map(str::to_owned)
    };
    let answer = timeout(ANSWER_TIMEOUT, Box::pin(asking)).await;
    answer.ok().flatten().unwrap_or_else(|| "silent".to_owned())
}

/// What this host answers.
enum Answer {
    NoData,
    Starting,
    /// The current token of these credentials.
    Token(Trust),
}

impl Answer {
    fn to_line(&self) -> String {
        match self {
            Answer::NoData => format!("{NO_DATA}\n"),
            Answer::Starting => format!("{STARTING}\n"),
            Answer::Token(trust) => trust.token().map(|token| format!("{token}\n")).unwrap_or_default(),
        }
    }
}

/// Answers hosts that have the secret, until it is dropped.
pub(crate) struct JoinServer {
    answer: watch::Sender<Answer>,
    _serving: JoinSet<()>,
}

impl JoinServer {
    /// Begins to answer for the folder `dir`.
    pub(crate) async fn start(
        world: &World,
        dir: &Path,
        secret: &JoinSecret,
        hosts: &Hosts,
    ) -> Result<JoinServer, Error> {
        let trust = secret.trust();
        let bound = place::bind(world, SocketAddr::new(place::host(&trust), hosts.join_port), &trust).await?;
        Ok(JoinServer::on(bound, if may_be_member(world, dir) { Answer::Starting } else { Answer::NoData }))
    }

    fn on(bound: Bound, first: Answer) -> JoinServer {
        let (answer, current) = watch::channel(first);
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            loop {
                let stream = bound.accept().await.into_stream();
                let line = current.borrow().to_line();
                // The other host asks again.
                let _ = timeout(ANSWER_TIMEOUT, send(stream, line)).await;
            }
        });
        JoinServer { answer, _serving: serving }
    }

    /// Gives out the token of `trust` once the node has caught up, and for as long as it runs.
    pub(crate) fn follow(self, node: &NodeConfig, trust: Trust) {
        let (mut member, standing) = (node.member.subscribe(), node.standing.subscribe());
        tokio::spawn(async move {
            if member.wait_for(Option::is_some).await.is_err() {
                return;
            }
            self.answer.send_replace(Answer::Starting);
            notify::until_ready(standing).await;
            self.answer.send_replace(Answer::Token(trust));
            while member.changed().await.is_ok() {}
            // This also makes the task own the whole server, and not only its answer.
            drop(self);
        });
    }
}

async fn send(mut stream: Stream, line: String) -> io::Result<()> {
    stream.write_all(line.as_bytes()).await?;
    stream.flush().await?;
    stream.shutdown().await
}

#[cfg(test)]
mod tests {
    use gossamer_proto::identity::credentials::Credentials;

    use super::*;

    /// Hosts without data agree on a first token. Later a new host gets the current one, which no former token is enough to ask for.
    #[tokio::test]
    async fn only_the_secret_leads_to_the_current_token() {
        let (world, dir) = (World::real(), tempfile::tempdir().unwrap());
        let secret = JoinSecret::new("lab", &"s".repeat(MIN_CHARS)).unwrap();
        let bound = Bound::bind(&world, ([127, 0, 0, 1], 0).into(), &secret.trust()).await.unwrap();
        let others = [bound.addr().to_string()];
        let server = JoinServer::on(bound, Answer::NoData);
        let events = Events::default();
        let fetch = || Box::pin(secret.fetch_token(&world, dir.path(), &others, &events));
        let first = fetch().await.unwrap();
        assert_eq!(first, secret.first_token);

        let credentials = Credentials::from(first.clone());
        server.answer.send_replace(Answer::Token(Trust::Cluster(credentials.clone())));
        let later = first.with_secret([7; 16]);
        credentials.replace_token(later.clone());
        assert_eq!(fetch().await, Some(later));

        let removed = Channels::new(&world, Trust::Cluster(first.into()));
        assert_eq!(ask(&removed, &others[0]).await, "it has another join secret");
        assert!(matches!(JoinSecret::new("lab", "short"), Err(JoinSecretError::Short)));
    }
}
