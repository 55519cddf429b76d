//! The web UI at the cluster's name, in a Chromium that trusts the cluster.

use gossamer_testbed::install;

use super::failover::{MACHINES, cluster};
use super::{LAPTOP, SCRIPT, lab};

const TEST_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/page/failover.py");
/// How often the test waits for the end of the script. That takes over a minute, for which Chromium remembers the former address.
const MAX_WAITS: u32 = 4;

/// A person signs in over HTTPS. When the machine that has the name dies, the session, the uploads and the links go on.
#[test]
fn stays_open_while_the_name_moves() {
    let Some(programs) = install("cli/tests/it/page/install") else { return };
    let Some(lab) = lab() else { return };
    let laptop = cluster(&lab);
    laptop
        .sh("mkdir -p .pki/nssdb; certutil -N --empty-password -d .pki/nssdb; gossamer trust --install")
        .ok();
    laptop.until("curl -fs --cacert ca.pem https://lab.local:4069/readyz");
    let machines =
        MACHINES.map(|host| format!("{}={}", host.replace('h', "10.1.0."), lab.pid(host))).join(" ");
    let python = programs.join("python");
    let command =
        format!("{} -B {TEST_SCRIPT} $HOME https://lab.local:4069/ name {machines}", python.display());
    let script = format!("set +e; {command}; echo $? >browser.code");
    lab.spawn(LAPTOP, "browser", &[SCRIPT, &script], &[("GOSSAMER_TOKEN", &laptop.clients.token)]);
    let await_code =
        || laptop.sh("timeout 100 sh -c 'until [ -s browser.code ]; do sleep 1; done'; cat browser.code");
    let code = (0..MAX_WAITS).map(|_| await_code().text()).find(|code| !code.is_empty());
    assert_eq!(code.as_deref(), Some("0\n"), "{}", lab.log(LAPTOP, "browser"));
}
