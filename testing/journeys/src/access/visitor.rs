//! A credential at an interface. Its attempts ignore refusals: the caller looks at what has happened.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use gossamer_client::topics::properties::Properties;
use gossamer_client::topics::{Brokers, Topics};
use gossamer_client::{Client, PutOptions};
use gossamer_proto::v1::Road;
use gossamer_s3_client::{self as s3, Store};
use hyper::{Method, Response};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::credential::Door;
use super::device::{Device, Proof};
use super::receiver::Receiver;
use crate::drivers::Disks;

pub(super) const CONTENT: Bytes = Bytes::from_static(b"a visitor was here");
/// What the topics of files begin with.
const FILE_TOPICS: &str = "$files/";
const BROKER_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) struct Visitor {
    /// Its name in the rows of the report. It is empty for the token and for strangers.
    pub(super) who: String,
    /// The road and the id of its credential, unless that is the key's own.
    pub(super) credential: Option<(Road, String)>,
    /// `None` if it has shown no credential.
    pub(super) door: Option<Door>,
    pub(super) interface: Interface,
    /// Whether it achieved anything in its last visit.
    pub(super) was_successful: Cell<bool>,
}

pub(super) enum Interface {
    Library(Client),
    /// It keeps its connection for as long as the broker lets it.
    Topics(Box<Mutex<Topics>>),
    S3(Store),
    /// With its cookie.
    Browser(String),
    /// What a browser signs in with. Each visit is one of a new `Browser`.
    PasswordForm(Value),
    /// With `NAME:PASSWORD`.
    WebDav(String),
    /// The cookie is that for its password, if one was given.
    Link {
        path: String,
        cookie: Option<String>,
    },
    UploadLink {
        path: String,
        folder: String,
    },
    Hook(Receiver),
    Backup(Disks),
}

impl fmt::Display for Visitor {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:?} with {:?} at {:?}", self.who, self.credential, self.door)
    }
}

impl Interface {
    pub(super) fn connect_topics(client: Client) -> Interface {
        Interface::Topics(Box::new(Mutex::new(Topics::new(Brokers::new(client), BROKER_TIMEOUT))))
    }

    /// Returns the answer, which may be a refusal. `None` if the interface has no such request.
    pub(super) async fn read(&self, device: Device, name: &str) -> Result<Option<Bytes>> {
        Ok(match self {
            Interface::Library(client) => {
                Some(client.get_bytes(name, u64::MAX).await.map(|(_, content)| content).unwrap_or_default())
            }
            Interface::S3(store) => Some(store.call(&address(Method::GET, name)).await.unwrap_or_default()),
            _ => self.send(device, Method::GET, name, Bytes::new()).await?.map(Response::into_body),
        })
    }

    pub(super) async fn write(&self, device: Device, name: &str) -> Result<()> {
        match self {
            Interface::Library(client) => drop(client.put_bytes(name, CONTENT, PutOptions::default()).await),
            Interface::Topics(topics) => drop(publish(topics, &format!("{FILE_TOPICS}{name}")).await),
            Interface::S3(store) => drop(store.call(&address(Method::PUT, name).body(CONTENT)).await),
            Interface::UploadLink { path, folder } => {
                if let Some(rest) = name.strip_prefix(folder) {
                    upload(device, path, rest).await?;
                }
            }
            _ => drop(self.send(device, Method::PUT, name, CONTENT).await?),
        }
        Ok(())
    }

    pub(super) async fn delete(&self, device: Device, name: &str) -> Result<()> {
        match self {
            Interface::Library(client) => drop(client.delete(name, None).await),
            Interface::S3(store) => drop(store.call(&address(Method::DELETE, name)).await),
            Interface::Browser(cookie) => {
                let names = json!({ "names": [name] }).to_string();
                device.send(Proof::Cookie(cookie), Method::POST, "/api/delete", names.into()).await?;
            }
            _ => drop(self.send(device, Method::DELETE, name, Bytes::new()).await?),
        }
        Ok(())
    }

    /// Returns the names of the changed files that it was told since the last call, and asks to be told more. `None` if the interface
    /// tells none.
    pub(super) async fn listen(&self) -> Option<BTreeSet<String>> {
        match self {
            Interface::Hook(receiver) => Some(receiver.take_names().await),
            Interface::Topics(topics) => {
                let mut topics = topics.lock().await;
                // Whatever the answer is, it follows the messages that the broker has sent so far.
                drop(topics.subscribe(&format!("{FILE_TOPICS}#")).await);
                let messages = std::iter::from_fn(|| topics.arrived());
                Some(
                    messages.filter_map(|it| it.topic.strip_prefix(FILE_TOPICS).map(str::to_owned)).collect(),
                )
            }
            _ => None,
        }
    }

    /// Requests a file at the port of the web UI. `None` if the interface is elsewhere.
    async fn send(
        &self,
        device: Device,
        method: Method,
        name: &str,
        body: Bytes,
    ) -> Result<Option<Response<Bytes>>> {
        let (proof, root) = match self {
            Interface::Browser(cookie) => (Proof::Cookie(cookie), "/files/"),
            Interface::WebDav(login) => (Proof::Basic(login), "/dav/"),
            Interface::Link { path, cookie } => {
                (cookie.as_deref().map_or(Proof::Nothing, Proof::Cookie), path.as_str())
            }
            Interface::UploadLink { path, .. } => (Proof::Nothing, path.as_str()),
            _ => return Ok(None),
        };
        device.send(proof, method, &format!("{root}{name}"), body).await.map(Some)
    }
}

/// Whether the broker accepts a message.
pub(super) async fn publish(topics: &Mutex<Topics>, topic: &str) -> bool {
    topics.lock().await.publish(topic, CONTENT, false, Properties::default()).await.is_ok()
}

/// Whether the broker accepts a subscription.
pub(super) async fn subscribe(topics: &Mutex<Topics>, topic: &str) -> bool {
    topics.lock().await.subscribe(topic).await.is_ok()
}

async fn upload(device: Device, link: &str, name: &str) -> Result<()> {
    let uploads = format!("{link}uploads");
    let file = Bytes::from(json!({ "name": name, "size": CONTENT.len() }).to_string());
    let begun = device.send(Proof::Nothing, Method::POST, &uploads, file.clone()).await?;
    let begun: Value = serde_json::from_slice(begun.body()).unwrap_or_default();
    if let Some(id) = begun["upload"].as_str() {
        device.send(Proof::Nothing, Method::PUT, &format!("{uploads}/{id}/1"), CONTENT).await?;
        device.send(Proof::Nothing, Method::POST, &format!("{uploads}/{id}"), file).await?;
    }
    Ok(())
}

fn address(method: Method, name: &str) -> s3::Request {
    let (bucket, key) = name.split_once('/').unwrap_or_default();
    s3::Request::new(method, bucket, key)
}
