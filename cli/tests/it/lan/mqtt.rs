//! Common MQTT clients: `mosquitto_pub` and `mosquitto_sub`, at any machine of a cluster, while machines die.

use std::collections::BTreeSet;
use std::fs;

use gossamer_testbed::{Need, lacks};

use super::lab::{Clients, Lab};
use crate::cluster::{wait, wait_lasting};
use crate::content;
use crate::program::CommandResult;

/// The machines of the cluster.
const MACHINES: [&str; 3] = ["h1", "h2", "h3"];
/// Largest message in bytes.
const MAX_MESSAGE_BYTES: usize = 4 << 20;

/// A cluster whose machines all accept MQTT clients without encryption.
#[track_caller]
fn start_cluster(lab: &Lab) -> Clients<'_> {
    let clients = lab.found_with("h1", &["--cluster", "lab", "--plain"]);
    MACHINES[1..].iter().for_each(|host| lab.up(host, &["--token", &clients.token, "--plain"]));
    clients.wait_voters("h1", 3);
    wait_lasting("the level that has keys", || {
        clients.status("h1").filter(|status| status["level"].as_u64() >= Some(2)).map(drop)
    });
    clients
}

fn lab(hosts: u32) -> Option<Lab> {
    if lacks(&[Need::Lab, Need::Program("mosquitto_sub")]) {
        return None;
    }
    Lab::start(hosts)
}

/// Somebody with a key, on a machine without Gossamer.
struct Mqtt<'lab> {
    lab: &'lab Lab,
    user: &'lab str,
    key: String,
}

impl<'lab> Mqtt<'lab> {
    #[track_caller]
    fn new(lab: &'lab Lab, clients: &Clients<'_>, user: &'lab str, rights: &[&str]) -> Self {
        let printed = clients.run("h1", &[&["key", "add", user], rights].concat()).ok().text();
        Mqtt { lab, user, key: printed.trim().to_owned() }
    }

    fn words<'a>(&'a self, command: &'a str, at: &'a str, args: &[&'a str]) -> Vec<&'a str> {
        let address = match at {
            "h1" => "10.1.0.1",
            "h2" => "10.1.0.2",
            _ => "10.1.0.3",
        };
        [&[command, "-h", address, "-u", self.user, "-P", &self.key], args].concat()
    }

    /// Runs `mosquitto_pub` at a machine to its end.
    fn publish(&self, at: &str, args: &[&str]) -> CommandResult {
        self.lab.run("h4", &self.words("mosquitto_pub", at, args))
    }

    /// Publishes the numbers from 1 to `last`, and returns when all were acknowledged.
    #[track_caller]
    fn count(&self, at: &str, topic: &str, last: u32) {
        let words = self.words("mosquitto_pub", at, &["-l", "-q", "1", "-t", topic]).join(" ");
        self.lab.run("h4", &["bash", "-c", &format!("seq 1 {last} | {words}")]).ok();
    }

    /// Runs `mosquitto_sub` at a machine to its end.
    fn take(&self, at: &str, args: &[&str]) -> CommandResult {
        self.lab.run("h4", &self.words("mosquitto_sub", at, args))
    }

    /// Starts `mosquitto_sub` in the background, and returns when it has subscribed.
    #[track_caller]
    fn listen(&self, host: &str, name: &str, at: &str, args: &[&str]) {
        let line_by_line = ["stdbuf", "-oL"];
        let args = [&["-d", "-F", "got %p"], args].concat();
        self.lab.spawn(
            host,
            name,
            &[&line_by_line, &self.words("mosquitto_sub", at, &args)[..]].concat(),
            &[],
        );
        wait("a subscription", || self.lab.log(host, name).contains("Subscribed").then_some(()));
    }

    /// What a subscriber in the background has received so far.
    fn got(&self, host: &str, name: &str) -> Vec<String> {
        let log = self.lab.log(host, name);
        log.lines().filter_map(|line| line.strip_prefix("got ")).map(str::to_owned).collect()
    }

    /// Waits until all machines know of each other: a message that is retained at one machine soon reaches all of them.
    #[track_caller]
    fn wait_ready(&self) {
        let pairs = MACHINES.into_iter().flat_map(|at| MACHINES.map(|other| (at, other)));
        for (at, other) in pairs.filter(|(at, other)| at != other) {
            wait("the brokers to know each other", || {
                let topic = format!("s/ready/{at}/{other}");
                self.publish(at, &["-r", "-q", "1", "-t", &topic, "-m", "yes"]);
                (self.take(other, &["-t", &topic, "-C", "1", "-W", "2"]).code == 0).then_some(())
            });
        }
    }
}

/// Messages of all sizes get from one machine to another, with every protocol version and QoS level. Clients without a key are refused
/// until topics are open. Files can be watched and stored through topics. Retained messages survive a power failure of all machines, and
/// stay until somebody removes them.
#[test]
fn devices() {
    let Some(lab) = lab(5) else { return };
    let clients = start_cluster(&lab);
    let mqtt = Mqtt::new(&lab, &clients, "thermo", &["--topics", "s/#"]);
    mqtt.wait_ready();
    mqtt.listen("h5", "any", "h1", &["-t", "s/+/t"]);
    mqtt.publish("h2", &["-t", "s/1/t", "-m", "21"]).ok();
    wait("a message", || (mqtt.got("h5", "any") == ["21"]).then_some(()));

    let file = lab.path("h4").join("message");
    let path = file.to_str().unwrap();
    for version in ["31", "311", "5"] {
        for (quality, length) in [("0", 1), ("1", 70_000), ("2", MAX_MESSAGE_BYTES)] {
            content::write(&file, length as u64, length);
            let topic = format!("s/sizes/{version}/{quality}");
            let how = ["-V", version, "-q", quality, "-t", &topic];
            mqtt.publish("h1", &[&how[..], &["-r", "-f", path]].concat()).ok();
            let got = mqtt.take("h3", &[&how[..], &["-N", "-C", "1", "-W", "20"]].concat()).ok().stdout;
            assert!(got == content::bytes(length as u64, length), "{how:?}: {} bytes", got.len());
        }
    }
    content::write(&file, 1, MAX_MESSAGE_BYTES + 1);
    let words = mqtt.words("mosquitto_pub", "h1", &["-V", "5", "-q", "1", "-t", "s/large", "-f", path]);
    assert_ne!(lab.run("h4", &[&["timeout", "10"], &words[..]].concat()).code, 0, "one byte too many");
    mqtt.publish("h2", &["-t", "s/2/t", "-m", "22"]).ok();
    wait("the next message", || (mqtt.got("h5", "any") == ["21", "22"]).then_some(()));

    let stranger = ["mosquitto_pub", "-h", "10.1.0.2", "-t", "s/3/t", "-m", "23"];
    assert_ne!(lab.run("h4", &stranger).code, 0);
    assert_ne!(lab.run("h4", &[&stranger[..], &["-u", "thermo", "-P", "wrong"]].concat()).code, 0);
    clients.run("h1", &["config", "set", "topics", "open"]).ok();
    wait("topics to be open", || (lab.run("h4", &stranger).code == 0).then_some(()));
    for (user, is_accepted) in [("DVES_USER", true), ("thermo", false)] {
        assert_eq!(
            lab.run("h4", &[&stranger[..], &["-u", user, "-P", "DVES_PASS"]].concat()).code == 0,
            is_accepted
        );
    }
    lab.run("h4", &["mosquitto_sub", "-h", "10.1.0.2", "-t", "$SYS/broker/uptime", "-C", "1", "-W", "5"])
        .ok();

    let press = Mqtt::new(&lab, &clients, "press", &["--read", "photos/", "--write", "log/"]);
    press.listen("h5", "files", "h3", &["-t", "$files/photos/#"]);
    clients.put("h4", "photos/film", 1, 100);
    wait("a change", || press.got("h5", "files").iter().any(|got| got.contains("photos/film")).then_some(()));
    // `gossamer pub` proves its key through its connection, so a machine stores this file in the machine's own name. Files from clients
    // with a password are stored in the client's name.
    Clients::new(&lab, press.key.clone()).run("h4", &["pub", "$files/log/first", "20 °C"]).ok();
    for host in MACHINES {
        press.publish(host, &["-q", "1", "-t", &format!("$files/log/{host}"), "-m", "21 °C"]).ok();
    }
    let stored = clients.run("h4", &["stat", "log/h1", "log/h2", "log/h3", "--json"]).ok().json();
    assert!(stored.len() == 3 && stored.iter().all(|file| file["by"] == "press"), "{stored:?}");
    press.publish("h2", &["-q", "1", "-t", "$files/log/l1/", "-m", "21 °C"]).ok();
    assert_eq!(clients.run("h4", &["ls", "log/l1/"]).ok().text().lines().count(), 1);

    mqtt.publish("h1", &["-r", "-q", "1", "-t", "s/kept", "-m", "for ever"]).ok();
    for host in MACHINES {
        let saved = lab.path(host).join("data/topics-journal");
        let has_it = |saved: Vec<u8>| saved.windows(8).any(|some| some == b"for ever").then_some(());
        wait("it to be saved", || fs::read(&saved).ok().and_then(has_it));
    }
    lab.call(&[&["power-cycle", "--again"], &MACHINES[..]].concat());
    let kept = ["-t", "s/kept", "-C", "1", "-W", "2"];
    for host in MACHINES {
        wait("what was kept", || (mqtt.take(host, &kept).text() == "for ever\n").then_some(()));
    }
    mqtt.publish("h2", &["-r", "-q", "1", "-t", "s/kept", "-n"]).ok();
    // The machines may still be finding each other again.
    for host in MACHINES {
        wait("it to be gone", || mqtt.take(host, &kept).text().is_empty().then_some(()));
    }
}

/// A client that was disconnected gets all its messages in order at another machine, even if its previous machine has died. Each message
/// for a shared subscription goes to one member of the group, and all members get their share. When a client disappears, its will is
/// published.
#[test]
fn a_machine_dies() {
    let Some(lab) = lab(6) else { return };
    let clients = start_cluster(&lab);
    let mqtt = Mqtt::new(&lab, &clients, "thermo", &["--topics", "s/#"]);
    mqtt.wait_ready();

    for host in MACHINES {
        mqtt.listen("h5", host, host, &["-q", "1", "-t", "$share/g/s/jobs"]);
    }
    mqtt.count("h1", "s/jobs", 3000);
    let all = || MACHINES.map(|host| mqtt.got("h5", host));
    wait("all jobs", || (all().iter().map(Vec::len).sum::<usize>() >= 3000).then_some(()));
    let got = all();
    assert!(got.iter().all(|got| got.len() >= 800), "{:?}", got.iter().map(Vec::len).collect::<Vec<_>>());
    let different: BTreeSet<&String> = got.iter().flatten().collect();
    assert_eq!((different.len(), got.iter().flatten().count()), (3000, 3000));

    mqtt.listen("h5", "wills", "h3", &["-t", "s/wills"]);
    for (end, name) in [("kill", "killed"), ("pause", "paused")] {
        let will = ["-t", "s/x", "-k", "5", "--will-topic", "s/wills", "--will-payload", name];
        mqtt.listen("h6", name, "h2", &will);
        lab.call(&[end, "h6"]);
        wait("a will", || mqtt.got("h5", "wills").iter().any(|got| got == name).then_some(()));
    }

    let numbers: String = (1..=100).map(|number| format!("{number}\n")).collect();
    for (dies, name) in [(false, "moves"), (true, "outlives")] {
        let topic = format!("s/{name}");
        let away = ["-c", "-i", name, "-q", "1", "-t", &topic];
        mqtt.take("h1", &[&away[..], &["-E"]].concat()).ok();
        mqtt.count("h2", &topic, 100);
        if dies {
            lab.call(&["kill", "h1"]);
        }
        let back = mqtt.take("h3", &[&away[..], &["-C", "100", "-W", "60"]].concat()).ok();
        assert_eq!(back.text(), numbers, "dies: {dies}");
    }
}

/// All machines stop, and then each runs alone and acknowledges a message. It knows no address of the others, and not all sessions.
#[test]
fn one_machine_at_a_time() {
    let Some(lab) = lab(4) else { return };
    let clients = start_cluster(&lab);
    let mqtt = Mqtt::new(&lab, &clients, "thermo", &["--topics", "s/#"]);
    mqtt.wait_ready();
    let wait_for =
        |host| wait("a broker", || (mqtt.publish(host, &["-t", "s/ready", "-n"]).code == 0).then_some(()));
    let away = |name| ["-c", "-i", name, "-q", "1", "-t", "s/t"];
    for host in MACHINES {
        mqtt.take(host, &[&away(host)[..], &["-E"]].concat()).ok();
    }
    MACHINES.iter().for_each(|host| lab.end(host));
    for host in MACHINES {
        lab.up(host, &["--plain"]);
        wait_for(host);
        mqtt.publish(host, &["-q", "1", "-t", "s/t", "-m", host]).ok();
        lab.end(host);
    }
    MACHINES.iter().for_each(|host| lab.up(host, &["--plain"]));
    wait_for("h2");
    for name in MACHINES {
        let got = mqtt.take("h2", &[&away(name)[..], &["-C", "3", "-W", "30"]].concat()).ok().text();
        assert_eq!(BTreeSet::from_iter(got.lines()), MACHINES.into(), "the session from {name}");
    }
}

/// A machine that catches up by a Raft snapshot keeps its clients and their wills.
#[test]
fn during_a_raft_snapshot() {
    let Some(lab) = lab(5) else { return };
    let options = ["-v", "--plain", "--snapshot-entries", "10", "--keep-entries", "2"];
    let clients = lab.found_with("h1", &[&["--cluster", "lab"], &options[..]].concat());
    MACHINES[1..]
        .iter()
        .for_each(|host| lab.up(host, &[&["--token", &clients.token], &options[..]].concat()));
    clients.wait_voters("h1", 3);
    let mqtt = Mqtt::new(&lab, &clients, "thermo", &["--topics", "s/#"]);
    mqtt.wait_ready();
    let writer = Mqtt::new(&lab, &clients, "writer", &["--own", "/"]);
    mqtt.listen("h4", "watcher", "h3", &["-t", "s/will"]);
    let installations = || lab.log("h3", "up").matches("snapshot installed").count();
    let before = installations();

    lab.call(&["cut", "h3", "h1"]);
    lab.call(&["cut", "h3", "h2"]);
    let many = lab.path("h1").join("many");
    fs::create_dir(&many).unwrap();
    (0..3000).for_each(|number| fs::write(many.join(number.to_string()), "x").unwrap());
    clients.run("h1", &["put", "-r", many.to_str().unwrap(), "files/many", "--timeout", "60s"]).ok();
    // The log is cut in steps of 256 entries.
    let puts =
        "for n in $(seq 300); do echo $n | mosquitto_pub -u writer -P $0 -q 1 -t '$files/files/one' -s; done";
    lab.run("h1", &["sh", "-ec", puts, &writer.key]).ok();
    // The leader keeps entries until its attempt to send them has failed.
    let failures =
        || (lab.log("h1", "up") + &lab.log("h2", "up")).matches("no connection to 10.1.0.3:4168").count();
    let earlier = failures();
    wait_lasting("the leader to try again", || (failures() > earlier).then_some(()));
    // Only now, because the others would publish the will if the cut took half a minute.
    let will = ["-i", "device", "-t", "s/none", "--will-topic", "s/will", "--will-payload", "gone"];
    mqtt.listen("h5", "device", "h3", &will);
    lab.call(&["heal"]);
    wait_lasting("h3 to install a snapshot", || (installations() > before).then_some(()));

    lab.call(&["kill", "h5"]);
    wait("the will", || (mqtt.got("h4", "watcher") == ["gone"]).then_some(()));
    assert_eq!(lab.log("h4", "watcher").matches("sending CONNECT").count(), 1);
}
