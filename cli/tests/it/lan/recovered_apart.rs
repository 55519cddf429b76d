//! A recovery of a machine that was only cut off.

use std::time::Duration;

use super::lab::Lab;
use crate::cluster::wait;

/// One machine of three is cut off, and a user there declares the other two lost. When the cable is back, the majority goes on as before,
/// also after a power cut. `status` reports both clusters, and each client and machine stays with its own cluster.
#[test]
fn majority_goes_on() {
    let Some(lab) = Lab::start(4) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&["h2", "h3"]);
    clients.wait_voters("h4", 3);
    clients.run("h4", &["config", "set", "address", "10.1.0.50"]).ok();
    let is_owner = |host| {
        let shown = lab.run(host, &["sh", "-c", "ip address; ss -lnu"]).ok().text();
        shown.contains("10.1.0.50") || shown.contains(":5353 ")
    };
    clients.put("h4", "apart/before", 1, 100_000);
    lab.call(&["cut", "h3", "all"]);
    clients.leader("h4", &["h1", "h2"]);
    let alone = |args: &[&str]| clients.run("h3", &[&["--queue", "127.0.0.1:4068"], args].concat());
    alone(&["recover", "--lost", "10.1.0.1,10.1.0.2", "--yes", "--timeout", "60s"]).ok();
    alone(&["cat", "apart/before"]).ok();
    wait("the recovered cluster to take the address", || is_owner("h3").then_some(()));
    lab.call(&["heal"]);
    // After this pause, every machine has heard of the other cluster.
    std::thread::sleep(Duration::from_secs(15));
    // From now on, h3 does not answer the broadcasts of clients.
    lab.call(&["mute", "h3"]);
    for round in 0..2 {
        clients.put("h4", &format!("apart/{round}"), round, 100_000);
        // A machine that was refused says hello again within 30 s, and then the other machines know where its cluster answers.
        wait("status to report both clusters", || {
            let status = clients.run("h4", &["status", "--timeout", "20s"]).ok().text();
            status.contains("two clusters answer to this token").then_some(())
        });
        if round == 0 {
            for host in ["h1", "h3"] {
                wait("the page to report both clusters", || {
                    let page = lab.http_get(host, "/api/cluster");
                    page.contains(r#""state":"bad","sentence":"Two clusters"#).then_some(())
                });
            }
            wait("both clusters to give up name and address", || {
                (!["h1", "h2", "h3"].into_iter().any(is_owner)).then_some(())
            });
            wait("doctor to report both clusters", || {
                let doctor = clients.run("h4", &["doctor", "--json"]);
                (doctor.code == 1 && doctor.text().contains("two clusters answer to this token"))
                    .then_some(())
            });
            lab.power_cycle(&["h1", "h2"]);
            // Only the recovered machine answers now, also to a search.
            lab.call(&["unmute", "h3"]);
            let away = clients.run("h4", &["stat", "apart/before", "--timeout", "4s"]).exit(5);
            assert!(away.stderr.contains("two clusters have this token"), "{}", away.stderr);
            lab.call(&["mute", "h3"]);
            clients.up(&["h1", "h2"]);
        }
    }
    clients.check("h1", "apart/1", 1, 100_000);
    alone(&["cat", "apart/before"]).ok();
    alone(&["stat", "apart/0"]).exit(3);
}
