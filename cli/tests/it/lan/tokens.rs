//! How `gossamer up` treats tokens and used folders.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::lab::{FOLDER_PREFIX, Lab};
use crate::cluster::wait;

/// A machine never founds a cluster if it was given a token, however long no other machine answers, nor if its folder
/// was used before and its token is missing. A restart needs no options. Invalid options end with exit code 2, and a
/// token that does not match the folder with 6.
#[test]
fn who_founds() {
    let Some(lab) = Lab::start(2) else { return };
    let clients = lab.found("h1", "lab");
    let cluster = clients.wait_voters("h1", 1)["cluster_id"].clone();
    clients.put("h1", "tokens/one", 1, 100_000);
    lab.call(&["kill", "h1"]);

    clients.up(&["h2"]);
    let alone = clients.run("h2", &["put", "/etc/hostname", "tokens/two", "--timeout", "4s"]);
    assert_eq!(alone.code, 5, "{}", alone.stderr);
    assert!(!lab.log("h2", "up").contains("founded=true") && lab.path("h2").join("data/token").exists());

    lab.up("h1", &[]);
    assert_eq!(clients.wait_voters("h2", 1)["cluster_id"], cluster);
    clients.check("h2", "tokens/one", 1, 100_000);
    wait("the second machine to be a member", || (clients.nodes("h1").len() == 2).then_some(()));

    lab.call(&["kill", "h2"]);
    let folder = lab.path("h2").join("data");
    let up = |args: &[&str]| {
        let up = ["gossamer", "up", "--dir", folder.to_str().unwrap()];
        lab.run("h2", &[&up[..], args].concat())
    };
    let other = clients.token.replacen("lab", "bal", 1);
    assert!(up(&["--token", &other]).exit(2).stderr.contains("wrong letter"));
    up(&["--insecure"]).exit(2);
    let other = gossamer_proto::token::Token::draw("lab", &gossamer_world::random::Kernel).unwrap();
    assert!(up(&["--token", &other.to_string()]).exit(6).stderr.contains("belongs to cluster lab"));
    let saved = fs::read(folder.join("token")).unwrap();
    lab.run("h2", &["gossamer", "queue", "--dir", folder.to_str().unwrap(), "--token", &other.to_string()])
        .exit(6);
    assert_eq!(fs::read(folder.join("token")).unwrap(), saved);
    fs::remove_file(folder.join("token")).unwrap();
    assert!(up(&[]).exit(2).stderr.contains("gossamer token"));
    assert!(up(&["--token", &other.to_string()]).exit(6).stderr.contains("belongs to cluster lab"));
    assert!(!folder.join("token").exists(), "a wrong token does not take the place of the lost one");
    // A token that is given again is stored again.
    clients.up(&["h2"]);
    clients.id("h1", "h2");
    assert!(folder.join("token").exists());
}

/// Another user of a machine that was started with `--token` finds the token neither in the process list nor in the data folder.
#[test]
fn hidden_from_other_users() {
    let Some(lab) = Lab::start(2) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&["h2"]);
    clients.id("h1", "h2");
    // Only the data folder's own mode is to keep the other user out.
    let data = lab.path("h2").join("data");
    for above in data.ancestors().skip(1).take_while(|above| above.to_string_lossy().contains(FOLDER_PREFIX))
    {
        fs::set_permissions(above, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let as_nobody = |words: &[&str]| {
        lab.run("h2", &[&["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"], words].concat())
    };
    let process = format!("/proc/{}", lab.pid("h2"));
    let command_line = as_nobody(&["cat", &format!("{process}/cmdline")]).ok().text();
    assert!(command_line.contains("--token") && !command_line.contains(&clients.token), "{command_line}");
    for secret in [format!("{process}/environ"), data.join("token").display().to_string()] {
        assert!(as_nobody(&["env", "LC_ALL=C", "cat", &secret]).exit(1).stderr.contains("Permission denied"));
    }
    assert!(
        as_nobody(&["env", "LC_ALL=C", "ls", data.to_str().unwrap()])
            .exit(2)
            .stderr
            .contains("Permission denied")
    );
}

/// `discover --explain` shows what was sent on which interface, which servers answered, and why an answer was ignored.
#[test]
fn explained() {
    let Some(lab) = Lab::start(3) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&["h2"]);
    clients.id("h3", "h2");
    let explained =
        |token: &str| lab.run("h3", &["gossamer", "discover", "--explain", "--for", "3s", "--token", token]);
    let told = explained(&clients.token).ok().text();
    for part in ["eth0", "255.255.255.255:8888", "10.1.0.1:4068", "10.1.0.2:4068", "(proven)"] {
        assert!(told.contains(part), "{part} is not in {told}");
    }
    let other = gossamer_proto::token::Token::draw("other", &gossamer_world::random::Kernel).unwrap();
    let refused = explained(&other.to_string()).exit(6);
    assert!(refused.stderr.contains("heard cluster lab at 10.1.0."), "{}", refused.stderr);
    let seen = lab.run("h3", &["gossamer", "discover", "--json"]).ok().json();
    assert!(
        !seen.is_empty() && seen.iter().all(|server| server["cluster"] == "lab" && server["proven"] == false)
    );
}
