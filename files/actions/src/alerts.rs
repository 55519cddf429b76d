//! Receivers of alerts, warnings and past messages, as people type and read them.

use gossamer_client::alerts::Alerts;
use gossamer_client::{Client, Kind};
use gossamer_proto::health::Findings;
use gossamer_proto::input::typed;
use gossamer_proto::v1::alert_change::Kind as Change;
use gossamer_proto::v1::{AlertList, AlertReceiver, Description, ReceiverKind, SentAlert};
use serde::{Deserialize, Serialize};

use crate::{Error, usage};

/// A receiver as it was typed. The leader checks it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewReceiver {
    /// What it is called.
    pub name: String,
    /// `text`, `json`, `mail` or `heartbeat`. Without it, the URL decides between text and mail.
    pub kind: Option<String>,
    /// Where messages go.
    pub url: String,
    /// Empty without a login.
    #[serde(default)]
    pub user: String,
    /// The user's. Without a user, it is an access token.
    #[serde(default)]
    pub password: String,
    /// The sender of mail. Empty for the user, or else the first recipient.
    #[serde(default)]
    pub from: String,
    /// The recipients of mail.
    #[serde(default)]
    pub to: Vec<String>,
}

impl NewReceiver {
    /// Adds it to the cluster.
    pub async fn add(self, client: &Client) -> Result<Overview, Error> {
        Ok(Overview::of(Alerts(client).change(Change::Add(Box::new(self.parse()?))).await?))
    }

    /// Changes the receiver of this name. What is empty here stays as it is, unless the URL names another server.
    pub async fn edit(self, client: &Client) -> Result<Overview, Error> {
        if self.kind.is_none() {
            return Err(usage("say of which kind the receiver is"));
        }
        Ok(Overview::of(Alerts(client).edit_receiver(self.parse()?).await?))
    }

    fn parse(self) -> Result<AlertReceiver, Error> {
        let NewReceiver { name, kind, url, user, password, from, to } = self;
        let bare = |text: &String| typed::bare(text).to_owned();
        let url = bare(&url);
        let kinds = [ReceiverKind::Text, ReceiverKind::Json, ReceiverKind::Mail, ReceiverKind::Heartbeat];
        let kind = match kind {
            Some(name) => kinds
                .into_iter()
                .find(|kind| kind.name() == name)
                .ok_or_else(|| usage("a receiver is of the kind text, json, mail or heartbeat"))?,
            None if url.to_ascii_lowercase().starts_with("smtp") => ReceiverKind::Mail,
            None => ReceiverKind::Text,
        };
        let (kind, from, to) = (kind.into(), bare(&from), to.iter().map(bare).collect());
        let receiver =
            AlertReceiver { name, kind, url, user, password, from, to, ..AlertReceiver::default() };
        receiver.check().map_err(usage)?;
        Ok(receiver)
    }
}

/// All that may be shown about alerts. Fields are only ever added.
#[derive(Serialize)]
pub struct Overview {
    /// In the order in which they were added.
    pub receivers: Vec<Receiver>,
    /// The few words of each muted concern.
    pub muted: Vec<String>,
    /// Whether nothing is sent, because the cluster was restored.
    pub paused: bool,
    /// The last messages that receivers have accepted, the newest first.
    pub sent: Vec<SentMessage>,
}

/// A message that a receiver has accepted. Fields are only ever added.
#[derive(Serialize)]
pub struct SentMessage {
    /// When, by the clock of the machine that has sent it.
    pub unix_ms: u64,
    /// The name of the receiver.
    pub receiver: String,
    /// Its first line.
    pub title: String,
}

/// A present concern that alerts tell of.
pub struct Warning {
    /// Its few words, by which it is muted.
    pub what: String,
    /// The details, and what to do.
    pub next: String,
    /// Whether it makes the cluster unhealthy.
    pub is_problem: bool,
}

/// A receiver without its secrets. Fields are only ever added.
#[derive(Serialize)]
pub struct Receiver {
    /// What it is called.
    pub name: String,
    /// As in [`NewReceiver`].
    pub kind: &'static str,
    /// Host and port.
    pub host: String,
    /// Why the last attempt has failed.
    pub problem: Option<String>,
}

impl Overview {
    /// Asks the cluster.
    pub async fn read(client: &Client) -> Result<Overview, Error> {
        Ok(Overview::of(Alerts(client).list().await?))
    }

    fn of(AlertList { receivers, muted, is_paused, sent }: AlertList) -> Overview {
        let receivers = receivers.into_iter().map(|listed| Receiver {
            kind: listed.kind().name(),
            name: listed.name,
            host: listed.host,
            problem: Some(listed.problem).filter(|problem| !problem.is_empty()),
        });
        let sent = sent.into_iter().map(|SentAlert { unix_ms, receiver, title }| SentMessage {
            unix_ms,
            receiver,
            title,
        });
        Overview { receivers: receivers.collect(), muted, paused: is_paused, sent: sent.collect() }
    }
}

/// Removes a receiver.
pub async fn remove_receiver(client: &Client, name: &str) -> Result<(), Error> {
    Alerts(client).change(Change::Remove(name.to_owned())).await?;
    Ok(())
}

/// Sends a test. Returns why it was not accepted, if it was not.
pub async fn test_receiver(client: &Client, name: &str) -> Result<Option<String>, Error> {
    Ok(Some(Alerts(client).test_receiver(name).await?.problem).filter(|problem| !problem.is_empty()))
}

/// Returns the warnings of a cluster, the most pressing first. They name buckets and people only if `client` has the token.
pub async fn list_warnings(client: &Client, mut description: Description) -> Vec<Warning> {
    Box::pin(client.add_names(&mut description)).await;
    let concerns = Findings::of(&description).all.into_iter().map(|finding| finding.concern);
    concerns
        .map(|concern| Warning { is_problem: concern.is_problem(), what: concern.what, next: concern.next })
        .collect()
}

/// Mutes the one present concern that has these words, and returns all of its words.
pub async fn mute(client: &Client, words: &str) -> Result<String, Error> {
    let mut description = client.describe().await.map_err(|error| Error::new(error.kind(), &error))?;
    client.survey(&mut description).await;
    let warnings = Box::pin(list_warnings(client, description)).await;
    mute_among(client, warnings, words).await
}

/// As [`mute`], for a caller that has the present warnings.
pub async fn mute_among(client: &Client, warnings: Vec<Warning>, words: &str) -> Result<String, Error> {
    let what = choose_concern(words, warnings.into_iter().map(|warning| warning.what).collect(), "present")?;
    Alerts(client).change(Change::Mute(what.clone())).await?;
    Ok(what)
}

/// Ends the one mute that has these words, and returns all of its words.
pub async fn unmute(client: &Client, words: &str) -> Result<String, Error> {
    let what = choose_concern(words, Alerts(client).list().await?.muted, "muted")?;
    Alerts(client).change(Change::Unmute(what.clone())).await?;
    Ok(what)
}

/// `which` says what kind of concerns `all` are.
fn choose_concern(words: &str, mut all: Vec<String>, which: &str) -> Result<String, Error> {
    let wanted = words.trim().to_lowercase();
    if wanted.is_empty() {
        return Err(usage("specify the warning by some of its words"));
    }
    if all.iter().any(|what| what == words) {
        return Ok(words.to_owned());
    }
    all.dedup();
    let matching: Vec<String> =
        all.iter().filter(|what| what.to_lowercase().contains(&wanted)).cloned().collect();
    match &matching[..] {
        [what] => Ok(what.clone()),
        [] if all.is_empty() => Err(Error::new(Kind::NotFound, format!("no warning is {which}"))),
        [] => Err(Error::new(
            Kind::NotFound,
            format!("no {which} warning contains these words; there are: {}", all.join("; ")),
        )),
        _ => Err(usage(format!("several warnings contain these words: {}", matching.join("; ")))),
    }
}
