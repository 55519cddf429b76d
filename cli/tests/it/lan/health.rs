//! Faults that stop clients while all heartbeats arrive are shown by every machine, and only while they last.

use super::lab::Lab;
use crate::cluster::wait;

/// Ports that another program has are warnings. Data ports behind firewalls stop uploads, so the cluster is not ready.
#[test]
fn ports() {
    let Some(lab) = Lab::start(4) else { return };
    lab.spawn("h3", "mqtt", &["socat", "-u", "TCP-LISTEN:1883", "/dev/null"], &[]);
    lab.spawn("h3", "udp", &["socat", "-u", "UDP-RECV:8888", "/dev/null"], &[]);
    wait("both ports to be taken", || {
        (lab.run("h3", &["ss", "-Hlntu"]).ok().text().lines().count() == 2).then_some(())
    });
    let clients = lab.found("h1", "lab");
    clients.up(&["h2", "h3"]);
    clients.wait_voters("h4", 3);
    let all_show = |concern: &str, is_fine: bool| {
        // The web UI has the machine's name in place of the node.
        let without_node = concern.split(" on node ").next().unwrap();
        let (code, state) = if is_fine { ("200 OK", "warning") } else { ("503 Service", "bad") };
        let shows = |path, parts: &[&str]| {
            let answer = lab.http_get("h2", path).to_lowercase();
            parts.iter().all(|part| answer.contains(&part.to_lowercase()))
        };
        wait(concern, || {
            let status = clients.status("h4")?;
            (status["concerns"].to_string().contains(concern)
                && status["healthy"] == is_fine
                && shows("/readyz?verbose", &[code, concern])
                && shows("/api/cluster", &[&format!(r#""state":"{state}""#), without_node])
                && shows("/metrics", &[&format!("gossamer_cluster_healthy {}", u8::from(is_fine))]))
            .then_some(())
        });
    };
    let firewalls = |change| {
        for host in ["h1", "h2", "h3"] {
            lab.run(host, &["iptables", change, "INPUT", "-p", "tcp", "--dport", "4169", "-j", "DROP"]).ok();
        }
    };
    let third = clients.id("h4", "h3");
    all_show(&format!("MQTT port 1883 is not served on node {third}"), true);
    firewalls("-I");
    all_show("which leads, cannot be reached", false);
    firewalls("-D");
    all_show(&format!("discovery does not work on node {third}"), true);
}
