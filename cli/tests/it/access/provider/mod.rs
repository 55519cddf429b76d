//! Single sign-on with npm's `oidc-provider` and Chromium, on three machines.

use std::fs;

use gossamer_proto::level;
use gossamer_testbed::{Loopback, install};
use serde_json::{Value, json};

use crate::cluster::wait_lasting;
use crate::hosts::{Hosts, Network};

const MACHINES: [&str; 3] = ["h1", "h2", "h3"];
const LAPTOP: &str = "h4";
const PROVIDER: &str = "h5";
const PORT: &str = "3000";
const TEST_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/access/provider");

/// As the guide has it: sign in, change groups, kill the leader, disable the person, stop the provider.
#[test]
fn people_follow_oidc_provider() {
    let Some((python, modules)) =
        install("cli/tests/it/page/install").zip(install("cli/tests/it/access/provider/install"))
    else {
        return;
    };
    let Some(hosts) = Hosts::on_loopback(5) else { return };
    let token = hosts.found("h1", "lab");
    token.up(&MACHINES[1..]);
    token.wait_voters(LAPTOP, 3);
    token.wait_level(LAPTOP, level::PROVIDER);
    let run = |line: &str| token.run(LAPTOP, &line.split(' ').collect::<Vec<_>>());
    let leader = token.leader(LAPTOP, &MACHINES);
    let survivor = MACHINES.into_iter().find(|host| *host != leader).unwrap();
    let page = format!("http://127.0.0.1:{}/", Loopback::http_port(survivor));

    let folder = hosts.path(PROVIDER);
    let accounts = folder.join("accounts.json");
    let set_accounts = |all: Value| {
        fs::write(folder.join("next"), all.to_string()).unwrap();
        fs::rename(folder.join("next"), &accounts).unwrap();
    };
    set_accounts(json!({ "anna": ["staff"], "ben": [], "eve": [] }));
    fs::write(folder.join("secret"), "secret\n").unwrap();
    let set = format!(
        "provider set http://127.0.0.1:{PORT} --client gossamer --secret-file {}/secret --page {page} --confirm-every 2s",
        folder.display()
    );
    run(&set).fails(6, "cannot be reached");
    let script = format!("{TEST_DIR}/provider.mjs");
    let redirect = format!("{page}sign-in/callback");
    hosts.spawn(
        PROVIDER,
        "provider",
        &["node", &script, modules.to_str().unwrap(), PORT, &redirect, accounts.to_str().unwrap()],
        &[],
    );
    let ran = wait_lasting("the provider", || Some(run(&set)).filter(|ran| ran.code == 0));
    assert!(ran.text().contains(&redirect), "{ran:?}");
    assert!(ran.stderr.contains("not an address of the whole cluster"), "{ran:?}");
    assert!(!ran.stderr.contains("offline_access"), "{ran:?}");
    for line in [
        "group add staff --claim staff",
        "group add tax --claim tax",
        "key grant @staff --read photos/",
        "key grant @tax --read tax/",
    ] {
        run(line).ok();
    }
    token.put(LAPTOP, "photos/a", 1, 100);
    token.put(LAPTOP, "tax/a", 2, 100);

    let browse = |url: &str, account: &str| {
        let python = python.join("python");
        let script = format!("{TEST_DIR}/sign_in.py");
        hosts
            .run(
                LAPTOP,
                &["env", "GOSSAMER_TOKEN=", python.to_str().unwrap(), "-B", &script, ".", url, account],
            )
            .ok()
            .text()
    };
    let files = format!("{page}#/files/");
    assert!(browse(&files, "eve").contains("in no group"));
    let key = browse(&format!("{page}#/sign-in/command-line"), "anna");
    let login =
        hosts.run(LAPTOP, &["sh", "-c", &format!("echo {} | gossamer login {page}", key.trim())]).ok();
    assert!(
        login.stderr.contains("#/sign-in/command-line") && login.text().contains("as anna-"),
        "{login:?}"
    );
    let wait_for_cat = |name: &str, code| {
        wait_lasting(&format!("exit code {code} for {name}"), || {
            (hosts.run(LAPTOP, &["gossamer", "cat", name]).code == code).then_some(())
        });
    };
    wait_for_cat("photos/a", 0);
    wait_for_cat("tax/a", 6);
    hosts.run(LAPTOP, &["gossamer", "connect", "webdav"]).ok();
    let invitation = run("invite ben --read tax/ --provider --json").ok().json().remove(0);
    let url = invitation["url"].as_str().unwrap();
    assert!(url.starts_with(&page), "{url}");
    assert_eq!(browse(url, "ben").trim(), "ben");

    assert_eq!(browse(&format!("{files}tax/"), "ben").trim(), "ben");

    set_accounts(json!({ "anna": ["tax"], "ben": [] }));
    wait_for_cat("tax/a", 0);
    wait_for_cat("photos/a", 6);
    hosts.kill(&[leader]);
    set_accounts(json!({ "anna": ["staff"], "ben": [] }));
    wait_for_cat("photos/a", 0);

    set_accounts(json!({ "ben": [] }));
    wait_for_cat("photos/a", 6);
    assert!(run("provider show").ok().text().contains("suspended: refused by the provider"));
    set_accounts(json!({ "anna": ["staff"], "ben": [] }));
    assert!(browse(&files, "anna").ends_with("reviewed\n"));

    hosts.kill(&[PROVIDER]);
    assert!(browse(&files, "anna").contains("cannot be reached"));
    wait_lasting("the warning", || run("status").text().contains("the OpenID provider fails").then_some(()));
    let people = run("provider show --json").ok().json().remove(0)["people"].take();
    assert!(people.as_array().unwrap().iter().all(|person| person["suspended"].is_null()), "{people}");
    token.check(LAPTOP, "tax/a", 2, 100);
}
