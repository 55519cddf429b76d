//! A receiver of posts on loopback.

use std::collections::{HashMap, VecDeque};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use serde_json::Value;

use crate::cluster::address;

/// A request.
#[derive(Clone, Debug)]
pub(super) struct Post {
    /// Method and path.
    pub(super) request_line: String,
    /// Names are in lower case.
    pub(super) headers: HashMap<String, String>,
    pub(super) body: Vec<u8>,
}

impl Post {
    pub(super) fn json(&self) -> Vec<Value> {
        serde_json::from_slice(&self.body).unwrap()
    }
}

/// Records what was posted. It listens from the call of [`Receiver::begin`] until the test ends.
#[derive(Clone)]
pub(super) struct Receiver {
    pub(super) addr: String,
    posts: Arc<Mutex<Vec<Post>>>,
    /// The answers to the first posts, which are rejected. All later posts get status 200.
    answers: Arc<Mutex<VecDeque<&'static str>>>,
}

impl Receiver {
    pub(super) fn new(answers: &[&'static str]) -> Self {
        let answers = Arc::new(Mutex::new(answers.iter().copied().collect()));
        Receiver { addr: address(), posts: Arc::default(), answers }
    }

    pub(super) fn begin(&self) {
        let (listener, receiver) = (TcpListener::bind(&self.addr).unwrap(), self.clone());
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let _ = stream.ok().and_then(|stream| receiver.serve(stream));
            }
        });
    }

    /// Everything that was posted and accepted, in order.
    pub(super) fn posts(&self) -> Vec<Post> {
        self.posts.lock().unwrap().clone()
    }

    /// Ends early if the client has gone.
    fn serve(&self, mut stream: TcpStream) -> Option<()> {
        let mut lines = BufReader::new(stream.try_clone().ok()?);
        let mut line = || {
            let mut text = String::new();
            lines.read_line(&mut text).ok().filter(|bytes| *bytes > 0)?;
            Some(text.trim_end().to_owned())
        };
        let request_line = line()?.trim_end_matches(" HTTP/1.1").to_owned();
        let mut headers = HashMap::new();
        while let Some((name, value)) = line()?.split_once(": ") {
            headers.insert(name.to_lowercase(), value.to_owned());
        }
        let mut body = vec![0; headers["content-length"].parse().unwrap()];
        lines.read_exact(&mut body).ok()?;
        let answer = self.answers.lock().unwrap().pop_front();
        if answer.is_none() {
            self.posts.lock().unwrap().push(Post { request_line, headers, body });
        }
        let answer = answer.unwrap_or("200 OK\r\n");
        write!(stream, "HTTP/1.1 {answer}Content-Length: 0\r\n\r\n").ok()
    }
}
