//! The roads of `gossamer access` that need further programs: MQTT, relays, linked clusters, mirrors, backups and `gossamer login`. The
//! journeys of access take the others.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use gossamer_proto::level;
use gossamer_testbed::{Need, lacks};
use serde_json::Value;

use crate::cluster::{wait, wait_lasting};
use crate::hosts::{Clients, Hosts};
use crate::program::CommandResult;

/// Where the machines of the two clusters serve the registry.
const REGISTRY: [&str; 2] = ["127.0.0.1:4072", "127.0.0.1:4073"];
const MACHINE_PORT: u16 = 1883;
const RELAY_PORT: u16 = 1884;
/// The content of every file and retained message.
const SECRET: &str = "confidential";
/// A mirror that has not copied a file within this time counts as ended.
const MIRROR_PATIENCE: Duration = Duration::from_secs(3);

/// Places with abilities, both as the rows of `gossamer access --json` have them.
type Reach = BTreeSet<(&'static str, &'static str)>;

/// The cluster alpha on h1, its linked cluster beta on h2, and a laptop h3.
struct Office<'hosts> {
    hosts: &'hosts Hosts,
    alpha: Clients<'hosts>,
    beta: Clients<'hosts>,
    files_made: Cell<u32>,
}

/// Each road is opened alone. Whatever then succeeds has a row, and nothing succeeds after the command of that row.
#[test]
fn other_programs_get_in_only_as_listed() {
    if lacks(&[Need::Program("mosquitto_pub"), Need::Program("mosquitto_sub")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let office = Office::found(&hosts);
    take_mqtt_without_password(&office);
    take_mqtt_with_every_credential(&office);
    take_guests(&office);
    take_mirror(&office);
    take_backup(&office);
    take_invitation(&office);
    take_token(&office);
}

fn take_mqtt_without_password(office: &Office<'_>) {
    let key = office.run("key add hall --write tax/ --topics office/#").ok().text();
    let listen = format!("127.0.0.1:{RELAY_PORT}");
    let relay = ["gossamer", "relay", "--listen", &listen];
    office.hosts.spawn("h3", "relay", &relay, &[("GOSSAMER_TOKEN", key.trim())]);
    let as_hall = format!("-u hall -P {}", key.trim());
    wait_lasting("the relay", || (!office.try_mqtt(RELAY_PORT, &as_hall).is_empty()).then_some(()));

    let try_both = || &office.try_mqtt(MACHINE_PORT, "") | &office.try_mqtt(RELAY_PORT, "");
    let of_hall = [("tax/", "write"), ("$topics/office/#", "subscribe"), ("$topics/office/#", "publish")];
    office.take("open_relay", "config set open-relays hall", &of_hall, try_both);
    office.run("key end hall").ok();
    let open =
        [("$topics/office/#", "subscribe"), ("$topics/office/#", "publish"), ("$topics/$SYS/#", "subscribe")];
    office.take("open_topics", "config set topics open", &open, || office.try_mqtt(MACHINE_PORT, ""));
}

/// MQTT takes only the secret of a key itself, so the rows of its grants say all.
fn take_mqtt_with_every_credential(office: &Office<'_>) {
    let key = office.run("key add anna --read lobby/").ok().text().trim().to_owned();
    let invitation = office.run("invite anna --reset --json").ok().json().remove(0);
    let invitation = invitation["url"].as_str().unwrap().rsplit('/').next().unwrap();
    let mut secrets = vec![key.clone(), invitation.to_owned()];
    for protocol in ["smb", "webdav"] {
        let made = office.run(&format!("connect {protocol} anna --json")).ok().json().remove(0);
        secrets.push(made["password"].as_str().unwrap().to_owned());
    }
    let try_secret = |secret: &String| office.try_mqtt(MACHINE_PORT, &format!("-u anna -P {secret}"));
    office.take("grant", "key grant anna --write tax/", &[("tax/", "write")], || {
        assert_eq!(secrets[1..].iter().flat_map(try_secret).collect::<Reach>(), Reach::new());
        try_secret(&key)
    });
    office.run("key end anna --yes").ok();
}

fn take_guests(office: &Office<'_>) {
    let try_guest = || {
        let as_guest = |line: &str| run_as(office.hosts, &office.beta, line);
        let mut reach = Reach::new();
        for place in ["tax/", "private/"] {
            let name = office.add_file(place);
            as_guest(&format!("cp alpha:{name} copies/{name}"));
            let contents = [as_guest(&format!("cat alpha:{name}")), as_guest(&format!("cat copies/{name}"))];
            let listings = [as_guest(&format!("ls alpha:{place}")), as_guest("find --global file-")];
            as_guest(&format!("put {} alpha:{name}-new", office.locate("secret")));
            as_guest(&format!("rm alpha:{name}"));
            let is_listed = |listing: &CommandResult| {
                let file = name.strip_prefix(place).unwrap();
                listing.text().lines().any(|line| line.contains(file) && !line.contains("copies/"))
            };
            let outcomes = [
                ("list", listings.iter().any(is_listed)),
                ("read", contents.iter().any(|ran| ran.text() == SECRET)),
                ("write", office.has_file(&format!("{name}-new"))),
                ("delete", !office.has_file(&name)),
            ];
            reach.extend(outcomes.into_iter().filter(|(_, is_done)| *is_done).map(|(may, _)| (place, may)));
        }
        reach
    };
    let expected = ["list", "read", "write", "delete"].map(|may| ("tax/", may));
    office.take("grant", "key grant @guests --read tax/ --write tax/", &expected, try_guest);
}

fn take_mirror(office: &Office<'_>) {
    let try_mirror = || {
        let names = ["tax/", "private/"].map(|place| (place, office.add_file(place)));
        std::thread::sleep(MIRROR_PATIENCE);
        let has_arrived = |name| run_as(office.hosts, &office.beta, &format!("cat {name}")).text() == SECRET;
        names.iter().filter(|(_, name)| has_arrived(name)).map(|(place, _)| (*place, "read")).collect()
    };
    office.take("mirror", "mirror tax/ beta:tax/ --follow", &[("tax/", "read")], try_mirror);
}

fn take_backup(office: &Office<'_>) {
    let target = format!("{} --key-file {}", office.locate("usb"), office.locate("backup.key"));
    fs::create_dir(office.locate("usb")).unwrap();
    let try_backup = || {
        let name = office.add_file("tax/");
        let copy = office.locate(&name.replace('/', "-"));
        office.run("backup run usb");
        office.run(&format!("backup get {target} {name} {copy}"));
        let is_read = fs::read_to_string(copy).is_ok_and(|content| content == SECRET);
        is_read.then_some(("tax/", "read")).into_iter().collect()
    };
    let add = format!("backup add usb {target} --dir {}", office.locate("data"));
    office.take("backup", &add, &[("tax/", "read")], try_backup);
}

/// An invitation works once, so one is ended and another is accepted.
fn take_invitation(office: &Office<'_>) {
    let name = office.add_file("tax/");
    let invite =
        |options| office.run(&format!("invite cora {options} --json")).ok().json().remove(0)["url"].clone();
    let on_laptop = |line: &str| office.hosts.run("h3", &["sh", "-c", line]);
    let accept = |url: &Value| on_laptop(&format!("echo 'correct horse' | gossamer login {url}"));
    let ended = invite("--read tax/");
    office.end("invitation");
    accept(&ended).exit(6);

    accept(&invite("--reset")).ok();
    assert_eq!(on_laptop(&format!("gossamer cat {name}")).ok().text(), SECRET);
    office.end("session");
    on_laptop(&format!("gossamer cat {name}")).exit(6);
}

fn take_token(office: &Office<'_>) {
    let name = office.add_file("tax/");
    // The data folder of a machine would give its commands the new token.
    let read = || office.alpha.run("h3", &["cat", &name]);
    assert_eq!(read().ok().text(), SECRET);
    office.end("token");
    read().exit(6);
}

impl<'hosts> Office<'hosts> {
    fn found(hosts: &'hosts Hosts) -> Self {
        let alpha = hosts.found_with("h1", &["--cluster", "alpha", "--drip-listen", REGISTRY[0]]);
        let beta =
            hosts.found_with("h2", &["--cluster", "beta", "--drip-listen", REGISTRY[1], "--mqtt", "off"]);
        let office = Office { hosts, alpha, beta, files_made: Cell::new(0) };
        fs::write(office.locate("secret"), SECRET).unwrap();
        fs::write(office.locate("registry.key"), "a secret that clusters share\n").unwrap();
        for cluster in [&office.alpha, &office.beta] {
            cluster.wait_level("h1", level::CLOSED_DEFAULTS);
            run_as(hosts, cluster, &format!("config set registry-key {}", office.locate("registry.key")))
                .ok();
            run_as(hosts, cluster, &format!("config set registry drip://{}", REGISTRY.join(","))).ok();
        }
        run_as(hosts, &office.beta, "key grant @guests --read / --write /").ok();
        for cluster in [&office.alpha, &office.beta] {
            wait_lasting("the other cluster", || {
                let known = run_as(hosts, cluster, "clusters --json").ok().json();
                (known.iter().filter(|it| it["reachable"] == true).count() == 2).then_some(())
            });
        }
        office.run(&format!("pub --retain office/door {SECRET}")).ok();
        office
    }

    /// Opens a road by a command, and closes it by that of its row. `try_all` returns what succeeds.
    #[track_caller]
    fn take(
        &self,
        road: &str,
        opening: &str,
        expected: &[(&'static str, &'static str)],
        try_all: impl Fn() -> Reach,
    ) {
        assert_eq!(try_all(), Reach::new(), "before `{opening}`");
        self.run(opening).ok();
        let rows = self.list_rows();
        wait(&format!("{expected:?} after `{opening}`"), || {
            let reach = try_all();
            for (place, may) in &reach {
                assert!(
                    rows.iter().any(|row| explains(row, place, may)),
                    "no row to {may} {place}: {rows:#?}"
                );
            }
            (reach == expected.iter().copied().collect::<Reach>()).then_some(())
        });
        self.end(road);
        wait(&format!("the end of {road}"), || try_all().is_empty().then_some(()));
    }

    /// Runs the command of the row of this road. The lobby only gives a new key its first right.
    #[track_caller]
    fn end(&self, road: &str) {
        let rows = self.list_rows();
        let row = rows.iter().find(|row| row["road"] == road && row["place"] != "lobby/");
        let command = row.and_then(|row| row["end"].as_str()).unwrap_or_else(|| panic!("{road}: {rows:#?}"));
        self.run(command.strip_prefix("gossamer ").unwrap()).ok();
    }

    fn list_rows(&self) -> Vec<Value> {
        self.run("access / --json").ok().json()
    }

    /// Tries files and topics with Mosquitto's clients, which get the options `login`.
    fn try_mqtt(&self, port: u16, login: &str) -> Reach {
        let call = |program: &str, options: &str| {
            let line = format!("timeout 20 {program} -h 127.0.0.1 -p {port} -q 1 {login} {options}");
            self.hosts.run("h3", &["sh", "-c", &line])
        };
        let mut reach = Reach::new();
        for place in ["tax/", "private/"] {
            let name = self.name_file(place);
            call("mosquitto_pub", &format!("-t '$files/{name}' -m {SECRET}"));
            reach.extend(self.has_file(&name).then_some((place, "write")));
        }
        for (place, topic) in [("$topics/office/#", "office/door"), ("$topics/$SYS/#", "$SYS/broker/version")]
        {
            let has_message = !call("mosquitto_sub", &format!("-t '{topic}' -C 1")).stdout.is_empty();
            reach.extend(has_message.then_some((place, "subscribe")));
        }
        let is_accepted = call("mosquitto_pub", "-t office/bell -m ring").code == 0;
        reach.extend(is_accepted.then_some(("$topics/office/#", "publish")));
        reach
    }

    /// Runs a command line with the token of alpha.
    #[track_caller]
    fn run(&self, line: &str) -> CommandResult {
        run_as(self.hosts, &self.alpha, line)
    }

    /// Returns a name that was never used.
    fn name_file(&self, folder: &str) -> String {
        self.files_made.update(|count| count + 1);
        format!("{folder}file-{:03}", self.files_made.get())
    }

    fn add_file(&self, folder: &str) -> String {
        let name = self.name_file(folder);
        self.run(&format!("put {} {name}", self.locate("secret"))).ok();
        name
    }

    fn has_file(&self, name: &str) -> bool {
        let found = self.run(&format!("stat {name}"));
        assert!(matches!(found.code, 0 | 3), "{found:?}");
        found.code == 0
    }

    /// Returns the path of a local file of h1.
    fn locate(&self, name: &str) -> String {
        self.hosts.path("h1").join(name).display().to_string()
    }
}

/// Runs a command line in a shell on h1.
#[track_caller]
fn run_as(hosts: &Hosts, cluster: &Clients<'_>, line: &str) -> CommandResult {
    hosts.run("h1", &["sh", "-c", &format!("GOSSAMER_TOKEN={} gossamer {line}", cluster.token)])
}

/// Whether a row other than those of the token and the machines gives this ability. `#` does not match topics that begin with `$`.
fn explains(row: &Value, place: &str, may: &str) -> bool {
    let is_around = match row["place"].as_str() {
        Some("/") => true,
        Some("$topics/#") => place.starts_with("$topics/") && !place.starts_with("$topics/$"),
        other => other == Some(place),
    };
    let has_ability = row["may"].as_array().unwrap().iter().any(|listed| listed == may);
    is_around && has_ability && row["road"] != "token" && row["road"] != "machines"
}
