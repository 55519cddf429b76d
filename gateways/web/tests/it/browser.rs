//! Requests as the page sends them.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::handshake;
use hyper::header::{COOKIE, HOST, ORIGIN, SET_COOKIE};
use hyper::{HeaderMap, Request};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

/// Longest wait for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// A browser with the page of one machine.
pub(crate) struct Browser {
    pub(crate) at: SocketAddr,
    pub(crate) cookie: Option<String>,
}

/// What a machine answers.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Answer {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| str::from_utf8(value.as_bytes()).unwrap())
    }
}

impl Browser {
    pub(crate) fn new(at: SocketAddr) -> Self {
        Browser { at, cookie: None }
    }

    /// Signs in, as soon as the machine knows the key.
    pub(crate) async fn signed_in(at: SocketAddr, key: &str) -> Self {
        let mut browser = Browser::new(at);
        let sign_in = serde_json::json!({ "key": key }).to_string();
        loop {
            let answer = browser.send("POST", "/api/session", sign_in.clone()).await;
            if answer.status == 204 {
                let cookie = answer.header(SET_COOKIE.as_str());
                assert!(cookie.contains("HttpOnly; SameSite=Strict") && !cookie.contains(key), "{cookie}");
                browser.cookie = cookie.split(';').next().map(str::to_owned);
                return browser;
            }
            assert_eq!(answer.status, 401, "{answer:?}");
            sleep(Duration::from_millis(50)).await;
        }
    }

    pub(crate) async fn get(&self, path: &str) -> Answer {
        self.send("GET", path, "").await
    }

    /// A request as the page sends it.
    pub(crate) async fn send(&self, method: &str, path: &str, body: impl Into<Bytes>) -> Answer {
        self.send_with(method, path, &[], body).await
    }

    /// A request with further headers, which replace those of the page. An empty one is left out.
    pub(crate) async fn send_with(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: impl Into<Bytes>,
    ) -> Answer {
        let mut request = Request::builder().method(method).uri(path).body(Full::new(body.into())).unwrap();
        let (host, origin) = (self.at.to_string(), format!("http://{}", self.at));
        let usual = [(HOST.as_str(), host.as_str()), (ORIGIN.as_str(), &origin), ("x-gossamer", "1")];
        let cookie = self.cookie.as_deref().map(|cookie| (COOKIE.as_str(), cookie));
        for (name, value) in usual.into_iter().chain(cookie).chain(headers.iter().copied()) {
            let name: hyper::header::HeaderName = name.parse().unwrap();
            match value {
                "" => drop(request.headers_mut().remove(name)),
                value => drop(request.headers_mut().insert(name, value.parse().unwrap())),
            }
        }
        let answered = async {
            let stream = TcpStream::connect(self.at).await.unwrap();
            let (mut sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
            let connection = tokio::spawn(connection);
            let (head, body) = sender.send_request(request).await.unwrap().into_parts();
            let body = body.collect().await.unwrap().to_bytes();
            connection.abort();
            Answer { status: head.status.as_u16(), headers: head.headers, body }
        };
        timeout(ANSWER_TIMEOUT, answered).await.unwrap()
    }
}
