//! The command line and the page do the same with the same files.

use std::collections::BTreeSet;
use std::io::{Write, read_to_string};
use std::net::TcpStream;
use std::process::Stdio;

use gossamer_proto::level;
use serde_json::{Value, json};

use crate::cluster::wait;
use crate::program::{CommandResult, finish};
use crate::s3::Dev;

#[derive(Clone, Copy, Debug)]
enum Action {
    Move(&'static str, &'static str),
    Remove(&'static str),
    Undo(&'static str),
    /// To the state before the first name with a minus or plus.
    RollBack(&'static str),
}

struct Case {
    /// Stored in this order; a minus before a name removes it, and a plus marks it as added later.
    history: &'static str,
    action: Action,
    /// The exit code, and the status of the route.
    ends: (i32, u16),
    files: &'static str,
}

const CASES: [Case; 11] = [
    Case { history: "a/1 a/2/3", action: Action::Move("a/", "b/"), ends: (0, 204), files: "b/1 b/2/3" },
    Case { history: "a/1 b/2", action: Action::Move("a/", "b/"), ends: (0, 204), files: "b/1 b/2" },
    Case { history: "a/b/1 a/2", action: Action::Move("a/b/", "a/"), ends: (0, 204), files: "a/1 a/2" },
    Case { history: "a/b/b/1", action: Action::Move("a/b/", "a/"), ends: (2, 400), files: "a/b/b/1" },
    Case {
        history: "a/1 a/x b/x/2",
        action: Action::Move("a/", "b/"),
        ends: (1, 409),
        files: "a/1 a/x b/x/2",
    },
    Case { history: "a b/1", action: Action::Move("a", "b"), ends: (1, 409), files: "a b/1" },
    Case { history: "a/1", action: Action::Move("b/", "c/"), ends: (3, 404), files: "a/1" },
    Case { history: "a/1 a/2/3 a.txt", action: Action::Remove("a/"), ends: (0, 200), files: "a.txt" },
    Case {
        history: "a/1 a/x/2 -a/1 -a/x/2 +a/x",
        action: Action::Undo("a/"),
        ends: (1, 409),
        files: "a/1 a/x",
    },
    Case {
        history: "a/1 a/x -a/1 -a/x +a/x/2",
        action: Action::Undo("a/"),
        ends: (1, 409),
        files: "a/1 a/x/2",
    },
    Case { history: "a/x -a/x +a/x/2 +b", action: Action::RollBack("a/"), ends: (0, 200), files: "a/x b" },
];

fn run(dev: &Dev, args: &[&str]) -> CommandResult {
    finish(
        dev.command(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap(),
    )
}

fn post(dev: &Dev, route: &str, body: &Value) -> u16 {
    let host = dev.word("In a browser: http://", '\n').trim_end_matches('/');
    let body = body.to_string();
    let mut stream = TcpStream::connect(host).unwrap();
    let headers =
        format!("host: {host}\r\norigin: http://{host}\r\nx-gossamer: 1\r\ncontent-length: {}", body.len());
    write!(stream, "POST /api/{route} HTTP/1.0\r\n{headers}\r\n\r\n{body}").unwrap();
    read_to_string(stream).unwrap().split(' ').nth(1).unwrap().parse().unwrap()
}

/// Returns the version of the last name without a sign.
fn prepare(dev: &Dev, bucket: &str, history: &str) -> u64 {
    let mut index = 0;
    for word in history.split(' ') {
        let name = format!("{bucket}{}", word.trim_start_matches(['-', '+']));
        let args: &[&str] =
            if word.starts_with('-') { &["rm", "--json", &name] } else { &["put", "--json", "-", &name] };
        let version = run(dev, args).ok().json()[0]["version"].as_u64().unwrap();
        if !word.starts_with(['-', '+']) {
            index = version;
        }
    }
    index
}

/// Returns the names in a bucket, and their versions.
fn list(dev: &Dev, bucket: &str) -> (String, BTreeSet<u64>) {
    let files = run(dev, &["ls", "-r", "--json", bucket]).ok().json();
    let names: Vec<&str> = files.iter().map(|file| &file["name"].as_str().unwrap()[bucket.len()..]).collect();
    (names.join(" "), files.iter().map(|file| file["version"].as_u64().unwrap()).collect())
}

#[test]
fn one_table_of_cases() {
    let dev = Dev::start();
    wait("the level", || {
        (run(&dev, &["status", "--json"]).json()[0]["level"] == level::HIGHEST).then_some(())
    });
    for (number, Case { history, action, ends, files }) in CASES.iter().enumerate() {
        let line = format!("line-{number}/");
        let page = format!("page-{number}/");
        let line_index = prepare(&dev, &line, history).to_string();
        let page_moment = json!([prepare(&dev, &page, history), 0, 0]).to_string();
        let (typed, status) = match *action {
            Action::Move(from, to) => (
                run(&dev, &["mv", "-r", &(line.clone() + from), &(line.clone() + to)]),
                post(
                    &dev,
                    "move",
                    &json!({ "from": page.clone() + from, "to": page.clone() + to, "replace": true }),
                ),
            ),
            Action::Remove(name) => (
                run(&dev, &["rm", "-r", "--yes", &(line.clone() + name)]),
                post(&dev, "delete", &json!({ "names": [page.clone() + name] })),
            ),
            Action::Undo(name) => (
                run(&dev, &["undo", "--yes", &(line.clone() + name)]),
                post(&dev, "undo", &json!({ "names": [page.clone() + name] })),
            ),
            Action::RollBack(folder) => (
                run(&dev, &["rollback", "--yes", &(line.clone() + folder), "--to", &line_index]),
                post(
                    &dev,
                    "rollback",
                    &json!({ "folder": page.clone() + folder, "at": page_moment, "confirmed": true }),
                ),
            ),
        };
        assert_eq!((typed.code, status), *ends, "{history}: {action:?}: {typed:?}");
        for bucket in [line, page] {
            let (names, versions) = list(&dev, &bucket);
            assert_eq!(names, *files, "{history}: {action:?} in {bucket}");
            assert!(number > 0 || versions.len() == 1, "a folder moves in one step");
        }
    }
}

/// What is written while the page asks whether to delete a folder stays.
#[test]
fn written_after_the_count() {
    let dev = Dev::start();
    let counted_at = prepare(&dev, "try/", "a/1 +a/2").to_string();
    assert_eq!(post(&dev, "delete", &json!({ "names": ["try/a/"], "counted_at": counted_at })), 409);
    assert_eq!(list(&dev, "try/").0, "a/2");
}
