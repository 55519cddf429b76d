//! The page, S3 and WebDAV behind nginx, with the configuration of the manual.

use std::fs;
use std::path::Path;

use gossamer_testbed::lab::{self, Host, Lab};
use gossamer_testbed::{Need, install, lacks, turn};

use super::{DEVICE, MACHINES, SCRIPT_TIMEOUT, TEST_DIR};
use crate::cluster::wait_lasting;
use crate::program::PROGRAM;

const PROXY: Host = Host(5);
const WEBDAV_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/lan/webdav/clients");
const EXAMPLE: &str = include_str!("../../../../docs/operations/nginx.conf");

/// People are invited, sign in, and use files, topics, S3 and WebDAV through nginx. The third of its machines is down. Then that one
/// joins, and uploads and links outlive the first.
#[test]
fn nginx() {
    if lacks(&[Need::Lab, Need::Program("curl"), Need::Program("openssl"), Need::Program("rclone")]) {
        return;
    }
    let Some(browser) = install("cli/tests/it/page/install") else { return };
    let Some(s3_clients) = crate::s3::clients() else { return };
    let Some(nginx) = install("cli/tests/it/page/install-nginx") else { return };
    let _turn = turn();
    let dir = tempfile::Builder::new().prefix("gossamer-proxy-").tempdir().unwrap();
    let lab = Lab::start(&lab::free_name(), "10.1.0.0/24", 5, dir.path(), Path::new(PROGRAM)).unwrap();
    let up = |host: Host, option: &str| lab.call(&["up", &host.to_string(), "--reserve=16", option]).unwrap();
    up(MACHINES[0], "--cluster=lab");
    let token = lab.token(MACHINES[0]).unwrap();
    up(MACHINES[1], &format!("--token={token}"));
    let join = format!("--token={token}");
    let token = format!("GOSSAMER_TOKEN={token}");
    let gossamer = |words: &[&str]| {
        lab.run(DEVICE, &[&["env", &token, "gossamer"], words].concat()).unwrap().ok().text()
    };
    gossamer(&["config", "set", "proxies", &lab.address(PROXY)]);
    gossamer(&["config", "set", "public-url", "https://files.lan/store"]);

    let folder = dir.path().to_str().unwrap();
    let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
    write("gossamer.pem", &gossamer(&["trust"]));
    write("hosts", &format!("{} files.lan s3.lan\n", lab.address(PROXY)));
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|it| format!("{it}_temp_path {it};"))
        .concat();
    let example = EXAMPLE.replace("/etc/nginx", folder);
    write(
        "nginx.conf",
        &format!(
            "daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {temporary}\n{example} }}"
        ),
    );
    let start = "cd \"$0\"; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=proxy \
        -addext subjectAltName=DNS:files.lan,DNS:s3.lan -out proxy.pem -keyout proxy.key; exec \"$1/nginx\" -e stderr -p \"$0\" -c nginx.conf";
    lab.spawn(PROXY, "nginx", &["sh", "-ec", start, folder, nginx.to_str().unwrap()]).unwrap();
    for url in [
        "https://10.1.0.1:4069/api/cluster",
        "https://10.1.0.2:4069/api/cluster",
        "https://10.1.0.5/store/api/cluster",
    ] {
        wait_lasting(url, || {
            lab.run(DEVICE, &["curl", "-ks", "--noproxy", "*", url])
                .unwrap()
                .text()
                .contains("files.lan")
                .then_some(())
        });
    }

    let with_hosts =
        ["unshare", "--mount", "sh", "-ec", "mount --bind \"$0/hosts\" /etc/hosts; exec \"$@\"", folder];
    let (python, script) = (browser.join("python"), format!("{TEST_DIR}/proxy.py"));
    let words = [
        "env",
        &token,
        "no_proxy=*",
        python.to_str().unwrap(),
        "-B",
        &script,
        folder,
        s3_clients.to_str().unwrap(),
    ];
    let ran = lab.run_within(SCRIPT_TIMEOUT, DEVICE, &[&with_hosts[..], &words].concat()).unwrap();
    print!("{}", lab.log(PROXY, "nginx"));
    ran.ok();
    for step in ["connect", "rclone"] {
        let words = ["env", &token, WEBDAV_SCRIPT, folder, step, "https://files.lan/store/dav/"];
        lab.run_within(SCRIPT_TIMEOUT, DEVICE, &[&with_hosts[..], &words].concat()).unwrap().ok();
    }

    up(MACHINES[2], &join);
    gossamer(&["status", "--wait", "3"]);
    let script = format!("{TEST_DIR}/failover.py");
    let victim = format!("{}={}", lab.address(MACHINES[0]), lab.process(MACHINES[0], "up").unwrap().pid);
    let run = ["env", &token, "no_proxy=*", python.to_str().unwrap(), "-B", &script, folder];
    let words = [&with_hosts[..], &run, &["https://files.lan/store/", "proxy", &victim]].concat();
    lab.run_within(SCRIPT_TIMEOUT, DEVICE, &words).unwrap().ok();
}
