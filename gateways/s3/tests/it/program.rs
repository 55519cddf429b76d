//! Requests as S3 clients send them. None of the gateway's code signs them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use data_encoding::{BASE64, HEXLOWER};
use gossamer_proto::input::date;
use gossamer_world::World;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::cluster::TIMEOUT;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

#[derive(Clone, Copy, Debug)]
pub(crate) struct Program {
    pub(crate) at: SocketAddr,
    /// None if it does not sign.
    pub(crate) id: Option<&'static str>,
}

/// A request that was not sent yet.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    by: Program,
    method: String,
    path: String,
    query: BTreeMap<String, String>,
    headers: BTreeMap<String, String>,
    body: Vec<u8>,
    /// The id and secret of temporary credentials, which sign in place of the program.
    session: Option<(String, String)>,
    time: String,
    /// The scope of the signature.
    pub(crate) scope: String,
    /// A header that is signed, and lost on the way.
    pub(crate) lost: &'static str,
    /// A header that is added after signing.
    added: Option<(&'static str, &'static str)>,
    is_presigned: bool,
}

#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    head: String,
    pub(crate) body: String,
}

impl Program {
    /// `line` has the method, the path and the query, without any encoding.
    pub(crate) fn ask(self, line: &str) -> Request {
        let (method, target) = line.split_once(' ').unwrap();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let pairs = query.split_terminator('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        let time = date::of_ms(World::real().clock.unix_ms()).strftime("%Y%m%dT%H%M%SZ").to_string();
        Request {
            by: self,
            method: method.to_owned(),
            path: encode(path).replace("%2F", "/"),
            query: pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            headers: [("host".to_owned(), self.at.to_string())].into(),
            body: Vec::new(),
            session: None,
            scope: format!("{}/us-east-1/s3/aws4_request", &time[..8]),
            time,
            lost: "",
            added: None,
            is_presigned: false,
        }
    }

    /// Sets the status of versioning in the bucket `photos`.
    pub(crate) fn versioning(self, status: &str) -> Request {
        self.ask("PUT /photos?versioning")
            .body(&format!("<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"))
    }

    /// The ids of the versions and delete markers in a bucket.
    pub(crate) async fn versions(self, bucket: &str) -> Vec<String> {
        self.ask(&format!("GET /{bucket}?versions")).gets(200).await.all("VersionId")
    }

    /// The content of an object.
    pub(crate) async fn read(self, name: &str) -> String {
        self.ask(&format!("GET /{name}")).gets(200).await.body
    }
}

impl Request {
    pub(crate) fn with(mut self, header: &str, value: &str) -> Self {
        self.headers.insert(header.to_owned(), value.to_owned());
        self
    }

    pub(crate) fn parameter(mut self, name: &str, value: &str) -> Self {
        self.query.insert(name.to_owned(), value.to_owned());
        self
    }

    pub(crate) fn body(self, body: &str) -> Self {
        self.bytes(body.into())
    }

    pub(crate) fn bytes(self, body: Vec<u8>) -> Self {
        Request { body, ..self }
    }

    /// Signs with the temporary credentials in an answer to `AssumeRole`.
    pub(crate) fn in_session(self, issued: &Answer) -> Self {
        let [id, secret, token] =
            ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(|tag| issued.all(tag).remove(0));
        let signed = Request { session: Some((id, secret)), ..self };
        match signed.is_presigned {
            true => signed.parameter("X-Amz-Security-Token", &token),
            false => signed.with("x-amz-security-token", &token),
        }
    }

    pub(crate) fn version(self, id: &str) -> Self {
        self.parameter("versionId", id)
    }

    pub(crate) fn with_unsigned(self, header: &'static str, value: &'static str) -> Self {
        Request { added: Some((header, value)), ..self }
    }

    /// Puts the signature into the URL.
    pub(crate) fn presigned(self) -> Self {
        Request { is_presigned: true, ..self }
    }

    pub(crate) async fn gets(self, status: u16) -> Answer {
        let asked = format!("{self:?}");
        let answer = self.send().await;
        assert_eq!(answer.status, status, "{asked:.1000}\n{answer:?}");
        answer
    }

    pub(crate) async fn fails(self, status: u16, code: &str) {
        let answer = self.gets(status).await;
        assert_eq!(answer.all("Code"), [code], "{answer:?}");
    }

    pub(crate) async fn send(mut self) -> Answer {
        if let Some((id, secret)) =
            self.session.clone().or_else(|| self.by.id.map(|id| (id.to_owned(), secret(id))))
        {
            self = self.signed(&id, &secret);
        }
        self.headers.remove(self.lost);
        self.headers.extend(self.added.map(|(name, value)| (name.to_owned(), value.to_owned())));
        self.headers.entry("content-length".to_owned()).or_insert_with(|| self.body.len().to_string());
        let (Request { method, path, body, .. }, query, headers) =
            (&self, self.query(), self.headers("\r\n"));
        let request = format!("{method} {path}?{query} HTTP/1.1\r\n{headers}connection: close\r\n\r\n");
        let (mut stream, mut answer) = (TcpStream::connect(self.by.at).await.unwrap(), Vec::new());
        stream.write_all(&[request.as_bytes(), body].concat()).await.unwrap();
        timeout(TIMEOUT, stream.read_to_end(&mut answer)).await.unwrap().unwrap();
        let answer = String::from_utf8_lossy(&answer);
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        Answer { status: head[9..12].parse().unwrap(), head: head.to_owned(), body: body.to_owned() }
    }

    fn signed(mut self, id: &str, secret: &str) -> Self {
        let (time, scope) = (self.time.clone(), self.scope.clone());
        let payload =
            self.headers.get("x-amz-content-sha256").map_or("UNSIGNED-PAYLOAD", String::as_str).to_owned();
        if !self.is_presigned {
            self = self.with("x-amz-date", &time).with("x-amz-content-sha256", &payload);
        }
        let names = self.headers.keys().cloned().collect::<Vec<_>>().join(";");
        if self.is_presigned {
            self = self.parameter("X-Amz-Algorithm", "AWS4-HMAC-SHA256").parameter("X-Amz-Date", &time);
            self = self.parameter("X-Amz-Credential", &format!("{id}/{scope}"));
            self = self.parameter("X-Amz-Expires", "600").parameter("X-Amz-SignedHeaders", &names);
        }
        let request =
            [self.method.as_str(), &self.path, &self.query(), &self.headers("\n"), &names, &payload]
                .join("\n");
        let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{}", HEXLOWER.encode(&sha256(&request)));
        let signature = scope.split('/').chain([text.as_str()]).fold(
            format!("AWS4{secret}").into_bytes(),
            |key, part| {
                hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
            },
        );
        let signature = HEXLOWER.encode(&signature);
        if self.is_presigned {
            return self.parameter("X-Amz-Signature", &signature);
        }
        let fields = format!("Credential={id}/{scope}, SignedHeaders={names}, Signature={signature}");
        self.with("authorization", &format!("AWS4-HMAC-SHA256 {fields}"))
    }

    fn query(&self) -> String {
        self.query
            .iter()
            .map(|(name, value)| format!("{name}={}", encode(value)))
            .collect::<Vec<_>>()
            .join("&")
    }

    fn headers(&self, end: &str) -> String {
        self.headers.iter().map(|(name, value)| format!("{name}:{value}{end}")).collect()
    }
}

impl Answer {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default()
    }

    pub(crate) fn version(&self) -> String {
        self.header("x-amz-version-id").to_owned()
    }

    /// The texts of all elements with this name.
    pub(crate) fn all(&self, tag: &str) -> Vec<String> {
        let document = roxmltree::Document::parse(&self.body).unwrap();
        let found = document.descendants().filter(|node| node.tag_name().name() == tag);
        found
            .map(|node| {
                node.descendants().filter(|part| part.is_text()).filter_map(|part| part.text()).collect()
            })
            .collect()
    }
}

pub(crate) fn secret(id: &str) -> String {
    format!("secret-of-the-key-{id}")
}

pub(crate) fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

pub(crate) fn sha256(text: &str) -> Vec<u8> {
    digest::digest(&digest::SHA256, text.as_bytes()).as_ref().to_vec()
}

/// The value of `x-amz-checksum-sha256`.
pub(crate) fn checksum(text: &str) -> String {
    BASE64.encode(&sha256(text))
}

/// Signature 2 of a text, by the key `main`.
pub(crate) fn sign_v2(text: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret("main").as_bytes());
    BASE64.encode(hmac::sign(&key, text.as_bytes()).as_ref())
}
