//! `gossamer sub` and `gossamer pub` while the machines that they are connected to die, `gossamer chat` and `gossamer relay`.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Stdio;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::cluster::{Cluster, WAIT_TIMEOUT, Who, wait};
use crate::usage::User;

/// Number of messages that are published before each kill.
const MESSAGES_PER_KILL: usize = 100;
/// Time from the subscriber's last message to the next kill. A session survives only if its other broker lives for another second.
const BETWEEN_KILLS: Duration = Duration::from_secs(2);

/// The messages that a subscriber prints, until it is killed.
fn messages(cluster: &Cluster, filter: &str) -> (std::process::Child, Receiver<String>) {
    let mut command = cluster.command(&["sub", "--json", filter]);
    let mut running = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let lines = BufReader::new(running.stdout.take().unwrap()).lines();
    let (printed, messages) = mpsc::channel();
    thread::spawn(move || {
        for line in lines.map_while(Result::ok) {
            let line: Value = serde_json::from_str(&line).unwrap();
            printed.send(line["message"].as_str().unwrap().to_owned()).unwrap();
        }
    });
    (running, messages)
}

/// A person who joins a room reads what was said before, and then what others say, but not their own words again. Times are those of the
/// person's time zone. Programs talk in JSON.
#[test]
fn people_talk() {
    let cluster = Cluster::start(1);
    let chat = |args: &[&str]| {
        let mut command = cluster.command(&[&["chat", "--quiet"], args].concat());
        command.env("TZ", "HERE-5:30");
        let mut running = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(running.stdout.take().unwrap()).lines();
        (running.stdin.take().unwrap(), lines.map(Result::unwrap), running)
    };
    let (mut anna, mut to_anna, mut first) = chat(&["--json", "--name", "anna"]);
    let mut say = |line: &str| {
        writeln!(anna, "{line}").unwrap();
        serde_json::from_str::<Value>(&to_anna.next().unwrap()).unwrap()
    };
    let sent = say(r#"{"type":"SEND","topic":"lobby","message":"hello","uuid":"1"}"#);
    assert!(sent["type"] == "OK_SEND" && sent["uuid"] == "1", "{sent}");
    assert_eq!(say(r#"{"type":"SEND","topic":"hall","message":"hello"}"#)["type"], "ERROR_SEND");
    assert_eq!(say(r#"{"type":"SUBSCRIBE","topic":"hall"}"#)["type"], "OK_SUBSCRIBE");
    let (mut ben, mut to_ben, mut second) = chat(&["--name", "ben"]);
    assert!(to_ben.next().unwrap().ends_with("lobby  anna: hello"));
    writeln!(ben, "good morning").unwrap();
    let heard: Value = serde_json::from_str(&to_anna.next().unwrap()).unwrap();
    assert!(heard["type"] == "NEW_MESSAGE" && heard["username"] == "ben", "{heard}");
    assert_eq!(heard["message"], "good morning");
    let old = r#"{"username":"carl","message":"the first","timestamp":0}"#;
    cluster.run(&["pub", "chat/lobby/old", old]).ok();
    assert_eq!(to_ben.next().unwrap(), "05:30  lobby  carl: the first");
    drop((anna, ben));
    assert!(first.wait().unwrap().success() && second.wait().unwrap().success());
}

/// A message is any bytes, also as a line of standard input, and programs get them unchanged, without the line break. A message that is too
/// long is refused.
#[test]
fn any_message() {
    let user = User::new();
    user.run(&["pub", "--retain", "any/1", "-5"]).ok();
    user.feed(&["pub", "--retain", "any/2", "-"], b"\xff\0\r\n").ok();
    user.run(&["pub", "--retain", "any/3 \u{2603}", "two\nlines"]).ok();
    let mut got = user.run(&["sub", "--json", "--count", "3", "any/+"]).ok().json();
    // A broker that a busy machine delays may get the messages out of order.
    got.sort_by_key(|message| message["topic"].to_string());
    assert!(got[0]["message"] == "-5" && got[0]["base64"].is_null(), "{got:?}");
    assert_eq!(got[1]["base64"], "/wA=");
    assert!(got[2]["topic"] == "any/3 \u{2603}" && got[2]["message"] == "two\nlines", "{got:?}");
    user.feed(&["pub", "any/4", "-"], "x".repeat(5 << 20).as_bytes()).fails(2, "store a file");
}

/// A relay forwards MQTT clients to a broker. Like other servers, it exits with code 0 on SIGTERM, so that systemd does not see a failure.
#[test]
fn relayed() {
    let user = User::new();
    let mut relay = user.command(&["relay", "--listen", "127.0.0.1:0"]).spawn().unwrap();
    let mut told = BufReader::new(relay.stderr.take().unwrap()).lines().map_while(Result::ok);
    let addr = told.find_map(|line| Some(line.strip_prefix("MQTT on ")?.to_owned())).unwrap();
    wait("a broker to let a client in", || {
        let mut client = TcpStream::connect(&addr).ok()?;
        client.write_all(b"\x10\x0e\0\x04MQTT\x04\x02\0\x3c\0\x02ab").ok()?;
        let mut answer = [0; 4];
        client.read_exact(&mut answer).ok()?;
        (answer == [0x20, 2, 0, 0]).then_some(())
    });
    kill_process(Pid::from_child(&relay), Signal::TERM).unwrap();
    assert_eq!(relay.wait().unwrap().code(), Some(0));
}

/// While each node is killed once, a subscriber gets every message in order. Only the message that was in flight when the publisher's
/// broker died may arrive twice. The subscriber may be warned that messages could be missing, because a broker that has just started cannot
/// rule that out.
#[test]
fn all_brokers_die() {
    let mut cluster = Cluster::start(3);
    let (mut subscriber, messages) = messages(&cluster, "numbers");
    wait("the subscriber", || {
        cluster.run(&["pub", "numbers", "begin"]).ok();
        messages.try_recv().ok()
    });
    let mut publisher = cluster.command(&["pub", "numbers", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    let mut numbers = publisher.stdin.take().unwrap();
    let next = || messages.recv_timeout(WAIT_TIMEOUT).unwrap();
    let until = |last: String| std::iter::repeat_with(next).take_while(move |message| *message != last);
    let mut got = Vec::new();
    for node in 0..3 {
        thread::sleep(BETWEEN_KILLS);
        for number in node * MESSAGES_PER_KILL..(node + 1) * MESSAGES_PER_KILL {
            writeln!(numbers, "{number}").unwrap();
        }
        cluster.kill(Who::Node(node));
        cluster.start_again(Who::Node(node));
        cluster.wait_voters(3);
        writeln!(numbers, "end {node}").unwrap();
        got.extend(until(format!("end {node}")));
    }
    drop(numbers);
    assert!(publisher.wait().unwrap().success());
    got.retain(|message| message != "begin");
    got.dedup();
    let expected: Vec<String> = (0..3 * MESSAGES_PER_KILL).map(|number| number.to_string()).collect();
    assert_eq!(got, expected);
    subscriber.kill().unwrap();
    subscriber.wait().unwrap();
}
