//! `gossamer group` and `gossamer access`.

use gossamer_proto::level;
use serde_json::{Value, json};

use crate::hosts::{Clients, Hosts};

/// Runs a command line whose words have no blanks.
#[track_caller]
fn run(clients: &Clients<'_>, line: &str) -> crate::program::CommandResult {
    clients.run("h1", &line.split(' ').collect::<Vec<_>>())
}

/// The rows of `gossamer access`, without those of the token and the machines.
#[track_caller]
fn list_rows(clients: &Clients<'_>, arguments: &str) -> Vec<Value> {
    let mut rows = run(clients, &format!("access --json {arguments}")).ok().json();
    rows.retain(|row| row["road"] != "token" && row["road"] != "machines");
    rows
}

/// A group gives files and topics, an invitation joins it, and `access` lists both. Each command that it prints closes its row.
#[test]
fn the_printed_commands_end_access() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let token = hosts.found("h1", "lab");
    token.wait_level("h1", level::GROUPS);
    token.put("h1", "tax/2026/a", 1, 100);
    let anna = token.add_key("h1", &["anna", "--read", "tax/2026/"]);
    let owner = token.add_key("h1", &["owner", "--own", "tax/2026/"]);

    run(&token, "group add Family nobody").fails(3, "there is no key nobody");
    run(&token, "group add guests").fails(2, "cannot name a group");
    run(&owner, "group add family").fails(6, "own everything");
    run(&token, "group add Family anna").ok();
    run(&token, "key grant @family --read tax/ --topics home/#").ok();
    let revoked = run(&token, "key grant anna --revoke tax/2026/").exit(4);
    assert!(revoked.stderr.contains("gossamer group leave family anna"), "{revoked:?}");
    anna.check("h1", "tax/2026/a", 1, 100);
    run(&anna, "pub home/door open").ok();

    run(&token, "invite ben --group staff").fails(3, "there is no group @staff");
    let printed = run(&token, "invite ben --group family --home --json").ok().json();
    let (_, invitation) = printed[0]["url"].as_str().unwrap().split_once("#/invitation/").unwrap();
    let invited = Clients::new(&hosts, invitation.to_owned());
    run(&invited, "pub home/door open").fails(6, "this is an invitation");
    assert_eq!(run(&token, "group ls --json").ok().json()[0]["members"], json!(["anna", "ben"]));
    assert_eq!(list_rows(&token, "home/ben/")[0]["may"], json!(["list", "read", "write", "delete"]));
    token.put("h1", "home/cora/diary", 2, 100);
    run(&token, "rm home/cora/diary").ok();
    run(&token, "invite cora --home").fails(4, "has or had files");

    run(&anna, "access tax/").fails(6, "may not own tax/");
    run(&anna, "access --key ben").exit(6);
    let places: Vec<Value> = list_rows(&anna, "--key anna").iter().map(|row| row["place"].clone()).collect();
    assert_eq!(places, ["$topics/home/#", "tax/"]);
    let shown = run(&owner, "access tax/2026").ok().text();
    assert!(shown.contains("member of @family") && !shown.contains("invitation"), "{shown}");

    for line in ["group add audit anna", "key grant @audit --read tax/2026/", "group add layoffs anna"] {
        run(&token, line).ok();
    }
    let keys = run(&owner, "key ls").ok().text();
    assert!(keys.contains("@audit") && !keys.contains("@layoffs"), "{keys}");
    run(&token, "group rm layoffs").ok();
    run(&token, "group rm audit").ok();
    run(&token, "config set topics open").ok();
    assert!(list_rows(&token, "/").iter().any(|row| row["end"] == "gossamer config set topics keys"));
    run(&token, "config set topics keys").ok();

    run(&token, "link tax/2026/a").ok();
    run(&token, "config set hook-targets 127.0.0.1").ok();
    run(&token, "hook add tax/ http://127.0.0.1:5069/nothing").ok();
    run(&token, "config set open-relays anna").ok();
    for road in ["open_relay", "invitation", "hook", "link", "membership", "membership", "grant", "grant"] {
        let rows = list_rows(&token, "tax/");
        let row = rows.iter().find(|row| row["road"] == road).unwrap_or_else(|| panic!("{road}: {rows:?}"));
        let script = format!("export GOSSAMER_TOKEN={}; {}", token.token, row["end"].as_str().unwrap());
        hosts.run("h1", &["sh", "-c", &script]).ok();
        assert_eq!(list_rows(&token, "tax/").len(), rows.len() - 1, "{row}");
    }
    assert_eq!(list_rows(&token, "tax/"), Vec::<Value>::new());
    run(&anna, "cat tax/2026/a").exit(6);
    run(&anna, "pub home/door open").exit(6);
    run(&token, "group leave family anna").fails(3, "anna is not in @family");
    run(&token, "group rm family").ok();
    assert!(run(&token, "audit").ok().text().contains("group removed"));
}

/// What a member has given itself as an owner is named when it leaves. What others have given it is not.
#[test]
fn leaving_names_what_a_member_gave_itself() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let token = hosts.found("h1", "lab");
    token.wait_level("h1", level::GROUPS);
    let anna = token.add_key("h1", &["anna", "--read", "tax/2025/"]);
    let ben = token.add_key("h1", &["ben", "--read", "tax/2025/"]);
    token.add_key("h1", &["cora", "--read", "tax/2025/"]);
    run(&token, "group add owners anna ben cora").ok();
    run(&token, "group add club ben").ok();
    run(&token, "key grant @owners --own tax/").ok();
    run(&anna, "key grant anna --read tax/2026/").ok();
    run(&ben, "key grant @club --write tax/").ok();

    run(&token, "group leave owners cora").ok();
    let left = run(&token, "group leave owners anna").exit(4).stderr;
    assert!(left.contains("gossamer key grant anna --revoke tax/2026/") && !left.contains("2025"), "{left}");
    run(&token, "group rm owners").fails(4, "gossamer group leave club ben");
    run(&token, "group leave club ben").ok();
}

/// An administrator changes settings under her own name. When she is removed, what she gave herself and others is named.
#[test]
fn administrators_work_without_the_token() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let token = hosts.found("h1", "lab");
    token.wait_level("h1", level::ADMINISTRATORS);
    let invitation = run(&token, "invite anna --read tax/ --json").ok().json().remove(0);
    run(&token, "admin add anna").fails(6, "has signed in");
    // The data folder of a machine would give its commands the token.
    let login = format!("echo 'correct horse' | gossamer login {}", invitation["url"]);
    hosts.run("h2", &["sh", "-c", &login]).ok();
    let as_anna = |line: &str| hosts.run("h2", &["sh", "-c", &format!("gossamer {line}")]);
    for line in ["config set keep 9d", "share tax/ --all-machines"] {
        as_anna(line).fails(6, "or an administrator");
    }

    run(&token, "connect smb anna").ok();
    let added = run(&token, "admin add anna").ok();
    assert!(added.stderr.contains("anna's SMB password"), "{added:?}");
    assert_eq!(run(&token, "admin ls").ok().text().trim(), "anna");
    for line in
        ["config set keep 9d", "share tax/ --all-machines", "alert ls", "key grant anna --own photos/"]
    {
        as_anna(line).ok();
    }
    for line in ["admin add anna", "invite anna --reset", "backup ls"] {
        as_anna(line).fails(6, "requires the token");
    }
    let owner = token.add_key("h1", &["owner", "--own", "/"]);
    for line in ["key end anna --yes", "session end anna"] {
        run(&owner, line).fails(6, "requires the token");
    }
    run(&token, "key end owner").ok();
    let changes = run(&token, "audit --json").ok().json();
    assert!(changes.iter().any(|row| row["by"] == "anna" && row["object"] == "keep"), "{changes:?}");
    let revoked = run(&token, "key grant anna --revoke tax/").exit(4);
    assert!(revoked.stderr.contains("gossamer admin rm anna"), "{revoked:?}");
    assert!(list_rows(&token, "tax/").iter().any(|row| row["end"] == "gossamer admin rm anna"));
    run(&token, "admin rm anna").fails(4, "gossamer key grant anna --revoke photos/");
    assert_eq!(list_rows(&token, "tax/"), Vec::<Value>::new());

    run(&token, "key grant anna --revoke photos/").ok();
    run(&token, "admin add anna").ok();
    as_anna("invite rob --read notes/").ok();
    token.put("h1", "plans/a", 1, 100);
    as_anna("link plans/").ok();
    let removed = run(&token, "admin rm anna").exit(4);
    assert!(removed.stderr.contains("invited rob"), "{removed:?}");
    let rows = list_rows(&token, "plans/");
    assert!(rows.iter().any(|row| row["if"] == "its maker regains the rights"), "{rows:?}");
}
