//! A credential at an interface. Its attempts ignore refusals: the caller looks at what has happened.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};
use bytes::Bytes;
use data_encoding::BASE64;
use gossamer_client::{Client, PutOptions, Token};
use gossamer_in_process::Machine;
use gossamer_proto::v1::Road;
use gossamer_s3_client::{self as s3, Credentials, Endpoint, Store};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::handshake;
use hyper::header::{AUTHORIZATION, COOKIE, HOST, ORIGIN, SET_COOKIE};
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpSocket;

pub(super) const CONTENT: Bytes = Bytes::from_static(b"a visitor was here");

pub(super) struct Visitor {
    /// The name of its key; empty for the token and for strangers.
    pub(super) who: String,
    /// The road and the id of its credential, unless that is the key's own.
    pub(super) credential: Option<(Road, String)>,
    pub(super) interface: Interface,
}

pub(super) enum Interface {
    Library(Client),
    S3(Store),
    /// With its cookie.
    Browser(String),
    /// With `NAME:PASSWORD`.
    WebDav(String),
    Link {
        path: String,
    },
    UploadLink {
        path: String,
        folder: String,
    },
}

/// A device that calls the port of the web UI. Each has an address of its own, so that the limit on wrong passwords stops no other.
#[derive(Clone, Copy)]
pub(super) struct Device {
    pub(super) number: u8,
    pub(super) page: SocketAddr,
}

pub(super) fn connect_s3(machine: &Machine, login: Option<(&str, &str)>) -> Result<Store> {
    let key = login.map(|(id, secret)| Credentials {
        id: id.to_owned(),
        secret: secret.to_owned(),
        session_token: None,
    });
    machine.waiter.wait(Store::new(s3::Config::new(Endpoint::parse(&machine.s3_url)?.0, key)))
}

impl Interface {
    pub(super) fn sign_in(machine: &Machine, key: &Token) -> Result<Interface> {
        let device = Device { number: 0, page: machine.page };
        let body = json!({ "key": key.to_string() }).to_string();
        let browser = Interface::Browser(String::new());
        let answer = machine.waiter.wait(browser.send(device, Method::POST, "/api/session", body.into()))?;
        let cookie = answer.headers().get(SET_COOKIE).context("the page sets no cookie")?.to_str()?;
        Ok(Interface::Browser(cookie.split(';').take(1).collect()))
    }

    /// Returns the answer, which may be a refusal.
    pub(super) async fn read(&self, device: Device, name: &str) -> Result<Bytes> {
        let path = match self {
            Interface::Library(client) => {
                return Ok(client
                    .get_bytes(name, u64::MAX)
                    .await
                    .map(|(_, content)| content)
                    .unwrap_or_default());
            }
            Interface::S3(store) => {
                return Ok(store.call(&address(Method::GET, name)).await.unwrap_or_default());
            }
            _ => self.locate(name),
        };
        Ok(self.send(device, Method::GET, &path, Bytes::new()).await?.into_body())
    }

    pub(super) async fn write(&self, device: Device, name: &str) -> Result<()> {
        match self {
            Interface::Library(client) => drop(client.put_bytes(name, CONTENT, PutOptions::default()).await),
            Interface::S3(store) => drop(store.call(&address(Method::PUT, name).body(CONTENT)).await),
            Interface::UploadLink { path, folder } => {
                if let Some(rest) = name.strip_prefix(folder) {
                    self.upload(device, path, rest).await?;
                }
            }
            _ => drop(self.send(device, Method::PUT, &self.locate(name), CONTENT).await?),
        }
        Ok(())
    }

    pub(super) async fn delete(&self, device: Device, name: &str) -> Result<()> {
        match self {
            Interface::Library(client) => drop(client.delete(name, None).await),
            Interface::S3(store) => drop(store.call(&address(Method::DELETE, name)).await),
            Interface::Browser(_) => {
                self.send(device, Method::POST, "/api/delete", json!({ "names": [name] }).to_string().into())
                    .await?;
            }
            _ => drop(self.send(device, Method::DELETE, &self.locate(name), Bytes::new()).await?),
        }
        Ok(())
    }

    fn locate(&self, name: &str) -> String {
        match self {
            Interface::WebDav(_) => format!("/dav/{name}"),
            Interface::Link { path } | Interface::UploadLink { path, .. } => format!("{path}{name}"),
            _ => format!("/files/{name}"),
        }
    }

    async fn upload(&self, device: Device, link: &str, name: &str) -> Result<()> {
        let uploads = format!("{link}uploads");
        let file = Bytes::from(json!({ "name": name, "size": CONTENT.len() }).to_string());
        let begun = self.send(device, Method::POST, &uploads, file.clone()).await?;
        let begun: Value = serde_json::from_slice(begun.body()).unwrap_or_default();
        if let Some(id) = begun["upload"].as_str() {
            self.send(device, Method::PUT, &format!("{uploads}/{id}/1"), CONTENT).await?;
            self.send(device, Method::POST, &format!("{uploads}/{id}"), file).await?;
        }
        Ok(())
    }

    async fn send(&self, device: Device, method: Method, path: &str, body: Bytes) -> Result<Response<Bytes>> {
        let request = Request::builder().method(method).uri(path).header(HOST, device.page.to_string());
        let request = match self {
            Interface::WebDav(login) => {
                request.header(AUTHORIZATION, format!("Basic {}", BASE64.encode(login.as_bytes())))
            }
            Interface::Browser(cookie) => request
                .header(ORIGIN, format!("http://{}", device.page))
                .header(COOKIE, cookie)
                .header("x-gossamer", "1"),
            _ => request,
        };
        let socket = TcpSocket::new_v4()?;
        socket.bind((Ipv4Addr::new(127, 0, 1, device.number + 1), 0).into())?;
        let (mut sender, connection) = handshake(TokioIo::new(socket.connect(device.page).await?)).await?;
        tokio::spawn(connection);
        let (head, body) = sender.send_request(request.body(Full::new(body))?).await?.into_parts();
        Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
    }
}

fn address(method: Method, name: &str) -> s3::Request {
    let (bucket, key) = name.split_once('/').unwrap_or_default();
    s3::Request::new(method, bucket, key)
}
