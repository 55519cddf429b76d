//! Ports and names follow the settings without a restart, and what others have is left to them.

use super::{LAPTOP, Laptop, lab};
use crate::cluster::wait;

/// The exit code of curl for a closed port.
const REFUSED: i32 = 7;

/// Each setting takes effect at once, also on open connections. A port or name that is taken is a warning until that ends.
#[test]
fn followed() {
    let Some(lab) = lab() else { return };
    lab.spawn("h1", "other", &["socat", "-u", "TCP-LISTEN:4070,reuseaddr", "/dev/null"], &[]);
    let laptop = Laptop { lab: &lab, clients: lab.found("h1", "lab") };
    wait("the first steps", || lab.log("h1", "up").contains("is at https://lab.local:4069").then_some(()));
    laptop.until_warned("S3 port 4070 is not served", true);
    laptop.sh("socat -u /dev/null TCP:10.1.0.1:4070; gossamer trust >ca.pem").ok();
    laptop.until("curl -s --cacert ca.pem https://lab.local:4070 | grep Buckets");
    laptop.until_warned("is not served", false);
    laptop.sh("curl -fs http://lab.local:4069/trust/bundle.pem | cmp - ca.pem").ok();
    laptop.sh("curl -fs lab.local:4069/$(curl -fs lab.local:4069/trust | grep -o 'trust/[0-9a-f]*.crt') >phone.pem").ok();
    laptop.sh("curl -fs --cacert phone.pem https://lab.local:4069/ && curl -fs -H 'Host: h1.lan' 10.1.0.1:4069/").ok();

    let here = || lab.run("h1", &["curl", "-s", "http://127.0.0.1:4070"]);
    assert!(here().text().contains("Buckets"));
    laptop.sh("curl -s http://10.1.0.1:4070 | grep 'use https://'").ok();
    laptop.sh("gossamer config set lan plain; curl -s http://10.1.0.1:4070 | grep Buckets").ok();
    // A silent client would otherwise stay for half a minute.
    laptop.sh("exec 3<>/dev/tcp/10.1.0.1/4070; gossamer config set lan off; timeout 5 cat <&3").ok();
    for port in [4070, 1883, 8883] {
        laptop.sh(&format!("curl -s 10.1.0.1:{port}")).exit(REFUSED);
    }
    assert!(here().text().contains("Buckets"));
    laptop.sh("gossamer config set s3 off; gossamer config set lan tls").ok();
    here().exit(REFUSED);

    let set = laptop.sh("gossamer config set names lab.local,h4.local,store.local").ok();
    assert!(set.stderr.contains("10.1.0.4 answers to it"), "{set:?}");
    laptop.until_warned("the name h4.local is taken", true);
    laptop.until("curl -fs --cacert ca.pem https://lab.local:4069/");
    laptop.until("gossamer trust >ca.pem; curl -fs --cacert ca.pem https://store.local:4069/");
    assert!(!lab.log(LAPTOP, "avahi").contains("conflict"));
    laptop.sh("gossamer config set mdns off").ok();
    laptop.until_warned("is taken", false);
    wait("mDNS to end", || (!lab.run("h1", &["ss", "-lnu"]).text().contains(":5353 ")).then_some(()));
}
