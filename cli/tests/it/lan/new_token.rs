//! The cluster replaces its token: when a machine is removed, and when a person asks for it.

use std::fs;
use std::time::Instant;

use gossamer_proto::machine_key::MachineKey;
use gossamer_proto::v1::Access;

use super::clients::Clients;
use super::lab::Lab;
use super::say;
use crate::cluster::wait;
use crate::content::MIB;

/// Four machines that know each other's keys. The fifth has only the token.
fn founded(lab: &Lab) -> Clients<'_> {
    let clients = lab.found("h1", "lab");
    clients.up(&["h2", "h3", "h4"]);
    clients.wait_voters("h1", 3);
    for host in ["h1", "h2", "h3", "h4"] {
        wait("the keys of all machines", || {
            let access = Access::of_file(&fs::read(lab.path(host).join("data/access")).ok()?)?;
            (access.machines().len() == 4).then_some(())
        });
    }
    clients
}

/// Commands on a member that put one file after the other.
struct Writer<'lab> {
    lab: &'lab Lab,
    host: &'static str,
}

impl<'lab> Writer<'lab> {
    /// Returns once the first file is in `bucket`.
    fn start(lab: &'lab Lab, host: &'static str, bucket: &str) -> Self {
        let path = |name: &str| lab.path(host).join(name).display().to_string();
        let (stop, file, token) = (path("stop"), path("to-write"), path("data/token"));
        // Every second file is too large for a request, and takes a connection to a data port.
        let writes = format!(
            "n=0; until [ -e {stop} ]; do head -c $((n % 2 ? 100000 : 100)) /dev/urandom >{file}; \
             gossamer --token-file {token} put --quiet {file} {bucket}/$n || echo LOST; [ $n != 0 ] || echo begun; n=$((n+1)); done; \
             echo written $n"
        );
        lab.spawn(host, "writer", &["bash", "-c", &writes], &[]);
        wait("the first file", || lab.log(host, "writer").contains("begun\n").then_some(()));
        Writer { lab, host }
    }

    #[track_caller]
    fn assert_lost_nothing(self) {
        fs::write(self.lab.path(self.host).join("stop"), "").unwrap();
        let log = wait("the writer to end", || {
            Some(self.lab.log(self.host, "writer")).filter(|log| log.contains("written "))
        });
        assert!(!log.contains("LOST"), "{log}");
    }
}

/// A removed machine is out at once: its server ends, its commands are refused, and one that reads a file breaks off. The others go on. It
/// can join as a new node, but only with the new token. One that is off when it is removed is told so at its next start.
#[test]
fn removed() {
    let Some(lab) = Lab::start(5) else { return };
    let former = founded(&lab);
    let id = former.id("h1", "h2");
    former.put("h5", "removed/large", 1, 192 * MIB);
    let (folder, go_on) = (lab.path("h2").join("data"), lab.path("h2").join("go-on"));
    let (folder, token) = (folder.to_str().unwrap(), folder.join("token"));
    let own = ["gossamer", "--token-file", token.to_str().unwrap()];
    // Until it may go on, only the beginning is fetched: nobody takes the rest.
    // One reader shows the key of its machine, the other only the token. Both use a queue server that stays.
    let readers = [("with-key", own.join(" ")), ("with-token", format!("gossamer --token {}", former.token))];
    for (reader, command) in &readers {
        let reads = format!(
            "{command} --queue 10.1.0.1:4068 cat removed/large | (head -c 1 >/dev/null; echo begun; until [ -e {} ]; do sleep 0.1; done; \
             cat >/dev/null); echo ended ${{PIPESTATUS[0]}}",
            go_on.display()
        );
        lab.spawn("h2", reader, &["bash", "-c", &reads], &[]);
        wait("the first bytes", || lab.log("h2", reader).contains("begun\n").then_some(()));
    }
    let writer = Writer::start(&lab, "h3", "removed");

    let key = lab.path("h1").join("registry.key");
    fs::write(&key, "a secret that clusters share\n").unwrap();
    former.run("h1", &["config", "set", "registry-key", key.to_str().unwrap()]).ok();
    let told = former.run("h1", &["node", "remove", &id.to_string(), "--yes"]).ok().stderr;
    assert!(told.contains("has a new token") && told.contains("knows the registry key"), "{told}");
    let removed = Instant::now();
    // Without hints, this command knows only the queue server of its own machine, which is about to stop.
    let no_hints = format!("XDG_CACHE_HOME={}", lab.path("h2").join("no-hints").display());
    let ls = format!("for _ in $(seq 100); do {no_hints} {} ls --timeout 10s || exit; done", own.join(" "));
    lab.run("h2", &["bash", "-c", &ls]).exit(6);
    wait("the removed machine to stop", || lab.log("h2", "up").contains("was removed").then_some(()));
    let clients = former.renewed("h1");
    say(&format!(
        "removed: {:.0?} after the command, the machine is refused and has stopped, and the token is new",
        removed.elapsed()
    ));
    fs::write(&go_on, "").unwrap();
    for (reader, _) in readers {
        let log =
            wait("the reader to end", || Some(lab.log("h2", reader)).filter(|log| log.contains("ended ")));
        assert!(log.contains("ended 6"), "{reader}: {log}");
    }
    writer.assert_lost_nothing();
    let up = |token: &[&str]| lab.run("h2", &[&["gossamer", "up", "--dir", folder], token].concat()).exit(6);
    assert!(up(&[]).stderr.contains("was removed"));
    for command in [&["ls"][..], &["cat", "removed/large"]] {
        lab.run("h2", &[&own[..], command].concat()).exit(6);
    }

    clients.put("h5", "removed/after", 2, 100_000);
    let status = clients.wait_voters("h5", 3);
    assert!(!status["voter_ids"].as_array().unwrap().contains(&id.into()), "{status}");
    lab.call(&["wipe", "h2"]);
    up(&["--token", &former.token]);
    clients.up(&["h2"]);
    assert_ne!(clients.id("h5", "h2"), id);
    clients.verify("h5", 4);

    let id = clients.id("h5", "h3").to_string();
    lab.end("h3");
    clients.run("h1", &["node", "remove", &id, "--yes"]).ok();
    clients.renewed("h1");
    let folder = lab.path("h3").join("data");
    let again = lab.run("h3", &["gossamer", "up", "--dir", folder.to_str().unwrap()]).exit(6);
    assert!(again.stderr.contains("was removed"), "{}", again.stderr);
}

/// Of two machines one votes, and leads until it has left. If that one is removed, the other one replaces the token.
#[test]
fn only_voter_removed() {
    let Some(lab) = Lab::start(2) else { return };
    let former = lab.found("h1", "lab");
    former.up(&["h2"]);
    wait("the keys of both machines", || {
        let access = Access::of_file(&fs::read(lab.path("h2").join("data/access")).ok()?)?;
        (access.machines().len() == 2).then_some(())
    });
    former.verify("h2", 2);
    let id = former.id("h2", "h1").to_string();
    let token = lab.path("h2").join("data/token");
    lab.run("h2", &["gossamer", "--token-file", token.to_str().unwrap(), "node", "remove", &id, "--yes"])
        .ok();

    let clients = former.renewed("h2");
    wait("the removed machine to stop", || lab.log("h1", "up").contains("was removed").then_some(()));
    assert_eq!(lab.token_now("h1"), former.token, "the removed machine knows a later token");
    clients.put("h2", "removed/after", 1, 100_000);
}

/// A machine is removed at the moment when a person replaces the token. Whichever comes first, the machine does not know the last token.
#[test]
fn removed_meanwhile() {
    let Some(lab) = Lab::start(4) else { return };
    let id = founded(&lab).id("h1", "h4");
    let own = format!("gossamer --token-file {}", lab.path("h1").join("data/token").display());
    let both = format!("{own} node remove {id} --yes & {own} token new && wait $!");
    lab.run("h1", &["bash", "-c", &both]).ok();
    wait("the removed machine to stop", || lab.log("h4", "up").contains("was removed").then_some(()));
    wait("a token that it does not know", || (lab.token_now("h1") != lab.token_now("h4")).then_some(()));
}

/// A person replaces the token while files are written and one machine is off. No write of a member fails. The machine comes back untold,
/// also when it is started with the former token again. Others that have only that one are refused.
#[test]
fn replaced() {
    let Some(lab) = Lab::start(5) else { return };
    let former = founded(&lab);
    lab.end("h4");
    let writer = Writer::start(&lab, "h2", "replaced");

    let token = lab.path("h1").join("data/token");
    let printed = lab.run("h1", &["gossamer", "--token-file", token.to_str().unwrap(), "token", "new"]).ok();
    let clients = Clients::new(&lab, printed.text().trim().to_owned());
    clients.put("h5", "replaced/by-client", 1, MIB);
    wait("the former token to be refused", || (former.run("h5", &["ls"]).code == 6).then_some(()));
    for _ in 0..2 {
        lab.up("h4", &["--token", &former.token]);
        clients.id("h5", "h4");
        wait("its token", || (lab.token_now("h4") == clients.token).then_some(()));
        lab.end("h4");
    }
    assert!(
        lab.log("h4", "up").contains("was replaced"),
        "the second start had a token that was known as a former one"
    );
    lab.up("h4", &[]);

    writer.assert_lost_nothing();
    clients.verify("h5", 4);
}

/// The log gets the key of a member that it does not know by that key, as after an upgrade or if the file of the key is lost. From then on,
/// that member can miss a replacement of the token, too.
#[test]
fn key_noted_later() {
    let Some(lab) = Lab::start(4) else { return };
    let former = founded(&lab);
    let id = former.id("h1", "h4");
    lab.end("h4");
    let file = lab.path("h4").join("data/machine-key");
    fs::remove_file(&file).unwrap();
    lab.up("h4", &[]);
    let key = wait("another key", || MachineKey::from_pkcs8(&fs::read(&file).ok()?).ok()).public();
    for host in ["h1", "h2", "h3", "h4"] {
        wait("all machines to know that key, and not the lost one", || {
            let known = Access::of_file(&fs::read(lab.path(host).join("data/access")).ok()?)?.machines();
            (known.len() == 4 && known.contains(&key)).then_some(())
        });
    }

    lab.end("h4");
    former.run("h1", &["token", "new"]).ok();
    let clients = former.renewed("h1");
    former.up(&["h4"]);
    assert_eq!(clients.id("h1", "h4"), id);
    wait("its token", || (lab.token_now("h4") == clients.token).then_some(()));
}
