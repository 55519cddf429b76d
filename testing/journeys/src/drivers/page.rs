//! The requests of the page's scripts, and those of a stranger who has a link.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use gossamer_client::history::Moment;
use gossamer_client::link::encoded;
use gossamer_in_process::{Machine, Waiter};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::handshake;
use hyper::header::{COOKIE, HOST, LOCATION, ORIGIN, SET_COOKIE};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpStream;

use super::Interface;
use super::command::Since;
use crate::dice::HOME;

/// A browser that is signed in with the token.
pub(crate) struct Page {
    waiter: Waiter,
    at: SocketAddr,
    cookie: String,
}

pub(crate) struct Link {
    /// The file or folder for which it was made.
    pub(crate) scope: String,
    path: String,
}

impl Page {
    pub(super) fn sign_in(machine: &Machine) -> Result<Page> {
        let mut page = Page { waiter: machine.waiter.clone(), at: machine.page, cookie: String::new() };
        let answer = page.post("/api/session", &json!({ "key": machine.token.to_string() }))?;
        let cookie = answer.headers().get(SET_COOKIE).context("the page sets no cookie")?.to_str()?;
        page.cookie.extend(cookie.split(';').next());
        Ok(page)
    }

    pub(crate) fn rename(&self, from: &str, to: &str) -> Result<()> {
        self.post("/api/move", &json!({ "from": from, "to": to, "replace": true })).map(drop)
    }

    /// Returns the name of the copy.
    pub(crate) fn copy_beside(&self, from: &str, to: &str) -> Result<String> {
        let answer = self.post("/api/copy", &json!({ "from": from, "to": to, "keep_both": true }))?;
        let copy: Value = serde_json::from_slice(answer.body())?;
        Ok(copy["name"].as_str().context("no name")?.to_owned())
    }

    pub(crate) fn rename_with_rights(&self, from: &str, to: &str) -> Result<()> {
        self.post("/api/move", &json!({ "from": from, "to": to, "replace": true, "with_rights": true }))
            .map(drop)
    }

    /// Returns the snapshot that leads back.
    pub(crate) fn roll_back(&self, folder: &str, to: Moment) -> Result<Since> {
        let at = json!([to.index, to.unix_ms, to.snapshot]).to_string();
        let answer = self.post("/api/rollback", &json!({ "folder": folder, "at": at, "confirmed": true }))?;
        let done: Value = serde_json::from_slice(answer.body())?;
        Ok(Since::Snapshot(done["snapshot"].as_str().context("no snapshot")?.to_owned()))
    }

    pub(crate) fn undo_deletions(&self, folder: &str, since: Option<&Since>) -> Result<()> {
        let since = match since {
            None => None,
            Some(Since::Index(index)) => Some(index.to_string()),
            Some(Since::Snapshot(_)) => bail!("the page undoes only since a log index"),
        };
        self.post("/api/undo", &json!({ "names": [folder], "since": since })).map(drop)
    }

    pub(crate) fn make_link(&self, scope: &str) -> Result<Link> {
        self.request_link(scope, &Value::Null)
    }

    pub(crate) fn make_upload_link(&self, folder: &str, files: u64) -> Result<Link> {
        self.request_link(folder, &json!({ "files": files }))
    }

    fn request_link(&self, scope: &str, upload: &Value) -> Result<Link> {
        let made: Value = serde_json::from_slice(
            self.post("/api/links", &json!({ "name": scope, "upload": upload }))?.body(),
        )?;
        Ok(Link { scope: scope.to_owned(), path: made["url"].as_str().context("no url")?.to_owned() })
    }

    /// Uploads a file of one part. Returns false if the link is full.
    pub(crate) fn upload_as_guest(&self, link: &Link, name: &str, bytes: Bytes) -> Result<bool> {
        let (uploads, file) = (format!("{}uploads", link.path), json!({ "name": name, "size": bytes.len() }));
        let begun = self.exchange(Request::post(&uploads), file.to_string().into())?;
        if begun.status() == StatusCode::INSUFFICIENT_STORAGE {
            return Ok(false);
        }
        let begun: Value = serde_json::from_slice(begun.body()).with_context(|| format!("{begun:?}"))?;
        let upload = format!("{uploads}/{}", begun["upload"].as_str().context("no upload")?);
        for (request, body) in
            [(Request::put(format!("{upload}/1")), bytes), (Request::post(&upload), file.to_string().into())]
        {
            let answer = self.exchange(request, body)?;
            ensure!(answer.status().is_success(), "{upload}: {answer:?}");
        }
        Ok(true)
    }

    /// Reads a file by its link, or by that to a folder and the `rest` of its name. `None` if the link leads nowhere.
    pub(crate) fn follow_link(&self, link: &Link, rest: &str) -> Result<Option<Bytes>> {
        let mut path = format!("{}{}", link.path, encoded(rest));
        let mut answer = self.exchange(Request::get(&path), Bytes::new())?;
        if let Some(location) = answer.headers().get(LOCATION) {
            path = resolve(&path, location.to_str()?);
            answer = self.exchange(Request::get(&path), Bytes::new())?;
        }
        match answer.status() {
            StatusCode::OK => Ok(Some(answer.into_body())),
            StatusCode::NOT_FOUND => Ok(None),
            status => bail!("GET {path}: {status} {:?}", answer.body()),
        }
    }

    fn post(&self, path: &str, body: &Value) -> Result<Response<Bytes>> {
        self.call(Method::POST, path, body.to_string().into())
    }

    /// A request of the page, which has to succeed.
    fn call(&self, method: Method, path: &str, body: Bytes) -> Result<Response<Bytes>> {
        let request = Request::builder()
            .method(&method)
            .uri(path)
            .header(ORIGIN, format!("http://{}", self.at))
            .header(COOKIE, &self.cookie)
            .header("x-gossamer", "1");
        let answer = self.exchange(request, body)?;
        ensure!(answer.status().is_success(), "{method} {path}: {} {:?}", answer.status(), answer.body());
        Ok(answer)
    }

    fn exchange(&self, request: hyper::http::request::Builder, body: Bytes) -> Result<Response<Bytes>> {
        exchange(&self.waiter, self.at, request, body)
    }
}

/// Sends one request to the port of the page.
pub(super) fn exchange(
    waiter: &Waiter,
    at: SocketAddr,
    request: hyper::http::request::Builder,
    body: Bytes,
) -> Result<Response<Bytes>> {
    let request = request.header(HOST, at.to_string()).body(Full::new(body))?;
    waiter.wait(async {
        let (mut sender, connection) = handshake(TokioIo::new(TcpStream::connect(at).await?)).await?;
        tokio::spawn(connection);
        let (head, body) = sender.send_request(request).await?.into_parts();
        anyhow::Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
    })
}

impl Interface for Page {
    fn list_files(&self) -> Result<BTreeMap<String, u64>> {
        let name_of = |entry: &Value| entry["name"].as_str().map(str::to_owned).context("no name");
        let mut sizes = BTreeMap::new();
        let mut folders = vec![HOME.to_owned()];
        while let Some(folder) = folders.pop() {
            let answer = self.call(Method::GET, &format!("/api/files?prefix={folder}"), Bytes::new())?;
            let listing: Value = serde_json::from_slice(answer.body())?;
            for folder in listing["folders"].as_array().context("no folders")? {
                folders.push(name_of(folder)?);
            }
            for file in listing["files"].as_array().context("no files")? {
                sizes.insert(name_of(file)?, file["size"].as_u64().context("no size")?);
            }
        }
        Ok(sizes)
    }

    fn read_file(&self, name: &str) -> Result<Bytes> {
        Ok(self.call(Method::GET, &format!("/files/{}", encoded(name)), Bytes::new())?.into_body())
    }

    fn put_file(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.call(Method::PUT, &format!("/files/{}", encoded(name)), bytes).map(drop)
    }

    fn remove(&self, scope: &str) -> Result<()> {
        self.post("/api/delete", &json!({ "names": [scope] })).map(drop)
    }
}

/// Where a browser at `path` goes for a relative `location`.
fn resolve(path: &str, location: &str) -> String {
    let mut parts: Vec<_> = path.split('/').collect();
    parts.pop();
    for part in location.split('/') {
        match part {
            "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    parts.join("/")
}
