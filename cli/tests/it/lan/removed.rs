//! A machine that is removed, and whose commands know only its own queue server, at the usual address.

use std::fs;
use std::time::Instant;

use super::lab::Lab;
use super::say;
use crate::access::new_token::{Writer, founded};
use crate::cluster::wait;
use crate::content::MIB;

/// A removed machine is out at once: its server ends, its commands are refused, and one that reads a file breaks off. The others go on. It
/// can join as a new node, but only with the new token. One that is off when it is removed is told so at its next start.
#[test]
fn is_out_at_once() {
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
