//! A WebDAV client for the tests, which can also hold an upload between its head and its body.

use bytes::Bytes;
use data_encoding::BASE64;
use gossamer_proto::rights::Rights;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

/// A WebDAV client at one machine.
pub(super) struct App {
    pub(super) browser: Browser,
    pub(super) authorization: String,
    /// Of its password.
    pub(super) id: String,
}

impl App {
    /// Gets a new password from "Connect".
    pub(super) async fn connect(cluster: &Cluster, machine: usize, person: &str) -> App {
        let owner = Browser::signed_in(cluster.pages[machine], &cluster.token.to_string()).await;
        let made =
            owner.send("POST", "/api/connect/webdav", json!({ "person": person }).to_string()).await.json();
        let app = App::with(cluster, machine, person, made["password"].as_str().unwrap());
        App { id: made["id"].as_str().unwrap().to_owned(), ..app }
    }

    /// Adds a person who may read and write there, with an app at each machine.
    pub(super) async fn pair(cluster: &Cluster, person: &str, scope: &str) -> [App; 2] {
        cluster.key(person, &[(scope, Rights::READ | Rights::WRITE)]).await;
        [App::connect(cluster, 0, person).await, App::connect(cluster, 1, person).await]
    }

    pub(super) fn with(cluster: &Cluster, machine: usize, name: &str, password: &str) -> App {
        let authorization = format!("Basic {}", BASE64.encode(format!("{name}:{password}").as_bytes()));
        App { browser: Browser::new(cluster.pages[machine]), authorization, id: String::new() }
    }

    /// `line` is the method and the path below `/dav/`.
    pub(super) async fn send(&self, line: &str, headers: &[(&str, &str)], body: impl Into<Bytes>) -> Answer {
        let (method, path) = line.split_once(' ').unwrap();
        let usual = [("authorization", &*self.authorization), ("origin", ""), ("x-gossamer", "")];
        self.browser.send_with(method, &format!("/dav/{path}"), &[&usual, headers].concat(), body).await
    }

    pub(super) async fn expect(
        &self,
        line: &str,
        headers: &[(&str, &str)],
        body: &str,
        status: u16,
    ) -> Answer {
        let answer = self.send(line, headers, body.to_owned()).await;
        assert_eq!(answer.status, status, "{line} {headers:?}: {answer:?}");
        answer
    }

    /// The addresses of the members of a folder, without `/dav/`.
    pub(super) async fn list(&self, folder: &str) -> Vec<String> {
        let answer = self.expect(&format!("PROPFIND {folder}"), &[("depth", "1")], "", 207).await;
        let found = text(&answer).split("<D:response><D:href>/dav/").skip(2);
        found.map(|rest| rest.split('<').next().unwrap().to_owned()).collect()
    }

    /// Sends the head of a `PUT`, and waits until the server has judged it.
    pub(super) async fn begin_put(&self, path: &str, headers: &str) -> TcpStream {
        let at = self.browser.at;
        let authorization = &self.authorization;
        let mut stream = TcpStream::connect(at).await.unwrap();
        let usual = format!(
            "host: {at}\r\nauthorization: {authorization}\r\nexpect: 100-continue\r\nconnection: close"
        );
        stream
            .write_all(format!("PUT /dav/{path} HTTP/1.1\r\n{usual}\r\n{headers}\r\n\r\n").as_bytes())
            .await
            .unwrap();
        let mut go_on = [0; 25];
        stream.read_exact(&mut go_on).await.unwrap();
        assert_eq!(String::from_utf8_lossy(&go_on), "HTTP/1.1 100 Continue\r\n\r\n");
        stream
    }
}

/// Sends the body, and returns the status.
pub(super) async fn finish_put(mut stream: TcpStream, body: &[u8]) -> u16 {
    stream.write_all(body).await.unwrap();
    let mut line = [0; 12];
    stream.read_exact(&mut line).await.unwrap();
    str::from_utf8(&line[9..]).unwrap().parse().unwrap()
}

pub(super) fn text(answer: &Answer) -> &str {
    str::from_utf8(&answer.body).unwrap()
}
