//! A secret, and the doors at which it is shown: all of them, whichever it was made for.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use gossamer_client::topics::Brokers;
use gossamer_client::{Client, Kind, Token};
use gossamer_in_process::Machine;
use gossamer_proto::v1::Road;
use gossamer_s3_client::{self as s3, Credentials, Endpoint, Store};
use hyper::Method;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::device::{Device, Proof};
use super::visitor::Interface;

/// The errors with which S3 says that it does not know the sender. Others are about rights.
const S3_STRANGER_ERRORS: [&str; 2] = ["InvalidAccessKeyId", "SignatureDoesNotMatch"];
/// MQTT's CONNECT without an id or a login, and the CONNACK that accepts it.
const CONNECT: &[u8] = b"\x10\x0c\0\x04MQTT\x04\x02\0\x3c\0\0";
const ACCEPTED: [u8; 4] = [0x20, 2, 0, 0];

/// A way to show a credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Door {
    /// The command line, mounts, paired folders and the gateway behind Samba.
    Library,
    /// MQTT, as `gossamer pub` and `gossamer sub` speak it.
    Topics,
    /// The web UI, with a key.
    KeyForm,
    /// The web UI, with a name and a password.
    PasswordForm,
    WebDav,
    S3,
    /// S3, with the temporary credentials of `AssumeRole`.
    Sts,
}

pub(super) struct Credential {
    /// The name of its key; empty for the token.
    pub(super) who: String,
    /// The road and the source of its row, unless it is the key's own secret.
    pub(super) row: Option<(Road, String)>,
    /// What it gives S3 as the access key.
    pub(super) id: String,
    pub(super) secret: String,
    /// What the secret stands for, if its holder can know that.
    pub(super) key: Option<Token>,
}

impl Door {
    pub(super) const ALL: [Door; 7] =
        [Door::Library, Door::Topics, Door::KeyForm, Door::PasswordForm, Door::WebDav, Door::S3, Door::Sts];
}

impl Credential {
    /// A name with a secret that stands for no key.
    pub(super) fn of_secret(who: &str, secret: &str) -> Credential {
        Credential {
            who: who.to_owned(),
            row: None,
            id: who.to_owned(),
            secret: secret.to_owned(),
            key: None,
        }
    }

    /// A key whose text is also tried as a password.
    pub(super) fn of_key(key: &Token) -> Credential {
        Credential::of_secret(key.client().unwrap_or_default(), &key.to_string()).with_key(key)
    }

    pub(super) fn with_key(self, key: &Token) -> Credential {
        Credential { key: Some(key.clone()), ..self }
    }

    /// Names its row. An empty `source` leaves the id as it is.
    pub(super) fn with_row(self, road: Road, source: &str) -> Credential {
        let id = if source.is_empty() { self.id } else { source.to_owned() };
        Credential { row: Some((road, source.to_owned())), id, ..self }
    }

    /// Returns the interface behind a door; `None` if the credential is not known there. The library has no sign-in, so it takes any key.
    pub(super) fn enter(&self, door: Door, machine: &Machine, device: Device) -> Result<Option<Interface>> {
        let waiter = &machine.waiter;
        match (door, &self.key) {
            (Door::Library | Door::Topics | Door::KeyForm, None) => Ok(None),
            (Door::Library, Some(key)) => Ok(Some(Interface::Library(machine.connect(key.clone())?))),
            (Door::Topics, Some(key)) => {
                let client = machine.connect(key.clone())?;
                let is_known = waiter.wait(is_known_to_broker(&client))?;
                Ok(is_known.then(|| Interface::connect_topics(client)))
            }
            (Door::KeyForm, Some(key)) => {
                Ok(waiter.wait(device.sign_in(&json!({ "key": key.to_string() })))?.map(Interface::Browser))
            }
            (Door::PasswordForm, _) => {
                let form = json!({ "name": self.who, "password": self.secret });
                let Some(cookie) = waiter.wait(device.sign_in(&form))? else { return Ok(None) };
                waiter.wait(device.sign_out(&cookie))?;
                Ok(Some(Interface::PasswordForm(form)))
            }
            (Door::WebDav, _) => {
                let login = format!("{}:{}", self.who, self.secret);
                let asking = device.send(Proof::Basic(&login), Method::GET, "/dav/lobby/none", Bytes::new());
                let status = waiter.wait(asking)?.status();
                Ok((status != s3::StatusCode::UNAUTHORIZED).then_some(Interface::WebDav(login)))
            }
            (Door::S3, _) => enter_s3(machine, self.describe_for_s3()),
            (Door::Sts, _) => match self.assume_role(machine)? {
                Some(temporary) => enter_s3(machine, temporary),
                None => Ok(None),
            },
        }
    }

    pub(super) fn describe_for_s3(&self) -> Credentials {
        Credentials { id: self.id.clone(), secret: self.secret.clone(), session_token: None }
    }

    /// Asks with `curl`, because the S3 client signs for no other service.
    fn assume_role(&self, machine: &Machine) -> Result<Option<Credentials>> {
        let mut curl = Command::new("curl");
        curl.args(["--disable", "--silent", "--show-error", "--noproxy", "*", "--max-time", "30"]);
        curl.args([
            "--aws-sigv4",
            "aws:amz:us-east-1:sts",
            "--user",
            &format!("{}:{}", self.id, self.secret),
        ]);
        curl.args(["--data", "Action=AssumeRole&Version=2011-06-15", &machine.s3_url]);
        let ran = curl.output().context("cannot run curl")?;
        ensure!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
        let answer = roxmltree::Document::parse(str::from_utf8(&ran.stdout)?)?;
        let read =
            |tag| answer.descendants().find(|node| node.tag_name().name() == tag)?.text().map(str::to_owned);
        let login = read("AccessKeyId").zip(read("SecretAccessKey"));
        Ok(login.map(|(id, secret)| Credentials { id, secret, session_token: read("SessionToken") }))
    }
}

pub(super) fn connect_s3(machine: &Machine, key: Option<Credentials>) -> Result<Store> {
    machine.waiter.wait(Store::new(s3::Config::new(Endpoint::parse(&machine.s3_url)?.0, key)))
}

/// A broker refuses a key by closing the connection, after which the library's client would try again until its timeout.
async fn is_known_to_broker(client: &Client) -> Result<bool> {
    let mut stream = match Brokers::new(client.clone()).connect().await {
        Err(error) if error.kind() == Kind::Refused => return Ok(false),
        connected => connected?,
    };
    let mut answer = [0; ACCEPTED.len()];
    let exchange = async {
        stream.write_all(CONNECT).await?;
        stream.flush().await?;
        stream.read_exact(&mut answer).await
    };
    let has_answer = exchange.await.is_ok();
    Ok(has_answer && answer == ACCEPTED)
}

fn enter_s3(machine: &Machine, key: Credentials) -> Result<Option<Interface>> {
    let store = connect_s3(machine, Some(key))?;
    let is_known = machine.waiter.wait(async {
        match store.buckets().await {
            Err(s3::Error::Refused(refusal)) => Ok(!S3_STRANGER_ERRORS.contains(&refusal.name.as_str())),
            listed => listed.map(|_| true),
        }
    })?;
    Ok(is_known.then_some(Interface::S3(store)))
}
