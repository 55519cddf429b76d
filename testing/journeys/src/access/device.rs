//! Requests to the port of the web UI.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Result;
use bytes::Bytes;
use data_encoding::BASE64;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::handshake;
use hyper::header::{AUTHORIZATION, COOKIE, HOST, ORIGIN, SET_COOKIE};
use hyper::http::request::Builder;
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpSocket;

/// A device with a loopback address of its own, so that the limit on wrong passwords stops no other.
#[derive(Clone, Copy)]
pub(super) struct Device {
    pub(super) number: u16,
    pub(super) page: SocketAddr,
}

/// What a request shows.
#[derive(Clone, Copy)]
pub(super) enum Proof<'a> {
    Nothing,
    Cookie(&'a str),
    /// `NAME:PASSWORD`.
    Basic(&'a str),
}

impl Device {
    /// Returns the cookie of the new session; `None` if it is refused.
    pub(super) async fn sign_in(self, form: &Value) -> Result<Option<String>> {
        let answer =
            self.send(Proof::Cookie(""), Method::POST, "/api/session", form.to_string().into()).await?;
        Ok(find_cookie(&answer))
    }

    pub(super) async fn sign_out(self, cookie: &str) -> Result<()> {
        self.send(Proof::Cookie(cookie), Method::DELETE, "/api/session", Bytes::new()).await.map(drop)
    }

    /// Gives the password of a link. Returns the cookie that says so; `None` if it is refused.
    pub(super) async fn unlock(self, link: &str, password: &str) -> Result<Option<String>> {
        let path = format!("{link}?unlock=1");
        let form = format!("password={password}");
        Ok(find_cookie(&self.send(Proof::Cookie(""), Method::POST, &path, form.into()).await?))
    }

    /// Returns the answer, which may be a refusal.
    pub(super) async fn send(
        self,
        proof: Proof<'_>,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> Result<Response<Bytes>> {
        let request = Request::builder().method(method).uri(path).header(HOST, self.page.to_string());
        let request = self.add_proof(request, proof).body(Full::new(body))?;
        let [high, low] = self.number.to_be_bytes();
        let socket = TcpSocket::new_v4()?;
        socket.bind((Ipv4Addr::new(127, 1, high, low), 0).into())?;
        let (mut sender, connection) = handshake(TokioIo::new(socket.connect(self.page).await?)).await?;
        tokio::spawn(connection);
        let (head, body) = sender.send_request(request).await?.into_parts();
        Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
    }

    fn add_proof(self, request: Builder, proof: Proof<'_>) -> Builder {
        match proof {
            Proof::Nothing => request,
            Proof::Cookie(cookie) => request
                .header(ORIGIN, format!("http://{}", self.page))
                .header(COOKIE, cookie)
                .header("x-gossamer", "1"),
            Proof::Basic(login) => {
                request.header(AUTHORIZATION, format!("Basic {}", BASE64.encode(login.as_bytes())))
            }
        }
    }
}

fn find_cookie(answer: &Response<Bytes>) -> Option<String> {
    let header = answer.headers().get(SET_COOKIE)?.to_str().ok()?;
    header.split(';').next().map(str::to_owned)
}
