//! The name and the floating address move when their owner fails.

use std::time::{Duration, Instant};

use gossamer_testbed::{Need, lacks, say};

use super::{LAPTOP, Lab, Laptop, SCRIPT, lab};
use crate::cluster::wait_lasting;

pub(super) const MACHINES: [&str; 3] = ["h1", "h2", "h3"];
const FLOATING: &str = "10.1.0.50";
const ADDRESS_LIMIT: Duration = Duration::from_secs(8);
const NAME_LIMIT: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug)]
enum Fault {
    Cable,
    Kill,
    Pause,
    /// The laptop still reaches the machine, but the other machines do not.
    Partition,
}

impl Fault {
    const ALL: [Fault; 4] = [Fault::Cable, Fault::Kill, Fault::Pause, Fault::Partition];

    fn begin(self, lab: &Lab, host: &str) {
        match self {
            Fault::Cable => _ = lab.call(&["link", host, "down"]),
            Fault::Kill => _ = lab.call(&["kill", host]),
            Fault::Pause => _ = lab.call(&["pause", host]),
            Fault::Partition => {
                for other in all_but(host) {
                    let from = other.replace('h', "10.1.0.");
                    lab.run(host, &["iptables", "-A", "INPUT", "-p", "tcp", "-s", &from, "-j", "DROP"]).ok();
                }
            }
        }
    }

    fn end(self, lab: &Lab, host: &str) {
        match self {
            Fault::Cable => _ = lab.call(&["link", host, "up"]),
            Fault::Kill => lab.up(host, &[]),
            Fault::Pause => _ = lab.call(&["resume", host]),
            Fault::Partition => _ = lab.run(host, &["iptables", "-F", "INPUT"]).ok(),
        }
    }
}

fn all_but(host: &str) -> Vec<&'static str> {
    MACHINES.into_iter().filter(|other| *other != host).collect()
}

pub(super) fn cluster(lab: &Lab) -> Laptop<'_> {
    let laptop = Laptop { lab, clients: lab.found("h1", "lab") };
    laptop.clients.up(&MACHINES[1..]);
    laptop.clients.wait_voters(LAPTOP, 3);
    laptop.sh("gossamer trust >ca.pem").ok();
    laptop
}

/// Waits until the laptop gets an answer from `host`, at an address that exactly one of these machines has.
fn owner(laptop: &Laptop<'_>, host: &str, among: &[&'static str]) -> &'static str {
    wait_lasting(&format!("one of {among:?} to answer as {host}"), || {
        let answer = laptop.sh(&format!(
            "curl -fs --connect-timeout 0.5 --cacert ca.pem -w '%{{remote_ip}}' https://{host}:4069/readyz"
        ));
        let address = format!(" {}/", answer.text().lines().last().filter(|_| answer.code == 0)?);
        let has_it = |machine: &&str| laptop.lab.addresses(machine).contains(&address);
        let [owner] = among.iter().copied().filter(has_it).collect::<Vec<_>>()[..] else { return None };
        Some(owner)
    })
}

/// After each fault, another machine answers as all `hosts` in time, and still does when the former one is back.
fn moves(laptop: &Laptop<'_>, hosts: &[&str], faults: &[Fault], limit: Duration) {
    for fault in faults {
        let former = owner(laptop, hosts[0], &MACHINES);
        let others = all_but(former);
        fault.begin(laptop.lab, former);
        let began = Instant::now();
        let owners =
            |among: &[&'static str]| hosts.iter().map(|host| owner(laptop, host, among)).collect::<Vec<_>>();
        let (next, took) = (owners(&others), began.elapsed());
        say(&format!("{fault:?}: {hosts:?} moved in {took:.1?}"));
        assert!(took < limit, "{fault:?}: {took:?}");
        fault.end(laptop.lab, former);
        laptop.clients.wait_voters(LAPTOP, 3);
        assert_eq!(owners(&MACHINES), next, "{fault:?}");
        assert!(!laptop.sh("gossamer nodes --json").ok().text().contains(FLOATING));
    }
}

/// Only a free address is accepted. It survives a pulled cable, and a stranger who takes it later is named.
#[test]
fn floating_address() {
    let Some(lab) = lab() else { return };
    let laptop = cluster(&lab);
    for (address, why) in [
        ("10.1.0.4", "in use by the device 02:67:73:6d:00:04"),
        ("10.1.0.2", "of this cluster"),
        ("10.1.0.255", "not a host address"),
        ("10.2.0.50", "not a host address"),
    ] {
        laptop.sh(&format!("gossamer config set address {address}")).fails(6, why);
    }
    laptop
        .sh(&format!(
            "gossamer config set address {FLOATING}; gossamer status | grep https://{FLOATING}:4070"
        ))
        .ok();
    moves(&laptop, &[FLOATING], &[Fault::Cable], ADDRESS_LIMIT);
    laptop.until(&format!("getent ahostsv4 lab.local | grep {FLOATING}"));
    laptop.sh(&format!("ip address add {FLOATING}/32 dev eth0")).ok();
    laptop.until_warned("in use by the device 02:67:73:6d:00:04", true);
    laptop.sh("gossamer config set address ''").ok();
    laptop.until_warned("floating address", false);
    assert!(MACHINES.iter().all(|host| !lab.run(host, &["ip", "address"]).text().contains(FLOATING)));
}

/// The name alone, and then addresses of both families, survive every kind of fault.
#[test]
fn every_fault() {
    if lacks(&[Need::LongRun, Need::Ipv6]) {
        return;
    }
    let Some(lab) = lab() else { return };
    let laptop = cluster(&lab);
    moves(&laptop, &["lab.local"], &Fault::ALL, NAME_LIMIT);
    for number in 1..=4 {
        let add = format!(
            "echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6; ip address add fd00:1::{number}/64 dev eth0 nodad"
        );
        lab.run(&format!("h{number}"), &["sh", "-ec", &add]).ok();
    }
    laptop.sh("gossamer config set address fd00:1::4").fails(6, "in use by the device");
    laptop.sh(&format!("gossamer config set address {FLOATING},fd00:1::50")).ok();
    moves(&laptop, &[FLOATING, "[fd00:1::50]"], &Fault::ALL, ADDRESS_LIMIT);
}

/// An owner that comes back takes the name again only if it has no successor.
#[test]
fn owner_comes_back() {
    if lacks(&[Need::LongRun, Need::Program("tcpdump")]) {
        return;
    }
    let Some(lab) = lab() else { return };
    let responses = "udp src port 5353 and udp[10] & 0x80 != 0";
    lab.spawn(LAPTOP, "mdns", &["tcpdump", "-i", "eth0", "--immediate-mode", "-lnvvv", responses], &[]);
    let answers_of = |host: &str| {
        lab.log(LAPTOP, "mdns").matches(&format!("[10s] A {}", host.replace('h', "10.1.0."))).count()
    };
    let laptop = cluster(&lab);
    let mut current = owner(&laptop, "lab.local", &MACHINES);
    let leads_only_to = |host: &str, fault: Option<Fault>| {
        let lookups = "for _ in $(seq 40); do getent ahostsv4 lab.local || echo none; sleep 0.1; done";
        let found = laptop.sh(&format!("{lookups} | cut -d' ' -f1 | sort -u")).ok().text();
        assert_eq!(found.trim(), host.replace('h', "10.1.0."), "{fault:?}");
    };
    leads_only_to(current, None);
    for fault in [Fault::Pause, Fault::Cable].repeat(2) {
        let former = current;
        fault.begin(&lab, former);
        current = owner(&laptop, "lab.local", &all_but(former));
        let before = answers_of(former);
        assert!(before > 0);
        fault.end(&lab, former);
        leads_only_to(current, Some(fault));
        assert_eq!(answers_of(former), before, "{fault:?}");
    }
    for other in all_but(current) {
        Fault::Kill.begin(&lab, other);
    }
    for fault in [Fault::Pause, Fault::Cable] {
        fault.begin(&lab, current);
        laptop.until("! getent ahostsv4 lab.local");
        fault.end(&lab, current);
        laptop.until("getent ahostsv4 lab.local");
        leads_only_to(current, Some(fault));
    }
}

/// `aws s3 sync`, `restic backup` and `mosquitto_sub` get through a pulled cable by their own retries.
#[test]
fn programs_get_through() {
    if lacks(&[Need::LongRun, Need::Program("mosquitto_sub")]) {
        return;
    }
    let (Some(programs), Some(lab)) = (crate::s3::clients(), lab()) else { return };
    let laptop = cluster(&lab);
    laptop.sh(&format!("gossamer config set address {FLOATING}")).ok();
    let key = laptop.sh("gossamer key add app --id app --own / --topics 'a/#' --json").ok().json().remove(0);
    let settings = format!(
        "export PATH={}:$PATH AWS_ACCESS_KEY_ID=app AWS_SECRET_ACCESS_KEY={} AWS_ENDPOINT_URL=https://{FLOATING}:4070 AWS_CA_BUNDLE=ca.pem \
         RESTIC_REPOSITORY=s3:https://{FLOATING}:4070/backup RESTIC_PASSWORD=secret",
        programs.display(),
        key["secret"]
    );
    let files = "mkdir files; head -c 24M /dev/urandom | split -b 256K - files/";
    laptop.sh(&format!("{settings}; {files}; aws s3 mb s3://copy; restic --cacert ca.pem init")).ok();
    lab.call(&["slow", LAPTOP, "30mbit"]);
    let subscribe =
        format!("mosquitto_sub -h {FLOATING} -p 8883 --cafile ca.pem -u app -P {} -t a/b -C 1", key["key"]);
    let commands = [
        ("sub", &*subscribe),
        ("restic", "restic --cacert ca.pem backup files"),
        ("aws", "aws s3 sync files s3://copy"),
    ];
    for (name, command) in commands {
        lab.spawn(
            LAPTOP,
            name,
            &[SCRIPT, &format!("{settings}; set +e; {command}; echo $? >{name}.code")],
            &[],
        );
    }
    laptop.until("gossamer ls copy/ | grep a && ss -tn | grep :8883");
    Fault::Cable.begin(&lab, owner(&laptop, FLOATING, &MACHINES));
    laptop.sh("! ls *.code && gossamer pub a/b hello --retain").ok();
    // A client that waits for an answer notices the loss only at its timeout of a minute.
    let ended = laptop
        .sh("timeout 110 sh -c 'until ls sub.code restic.code aws.code >&2; do sleep 1; done'; cat *.code");
    assert_eq!(ended.text(), "0\n0\n0\n");
    lab.call(&["fast", LAPTOP]);
    laptop.sh(&format!("{settings}; aws s3 sync s3://copy back; diff -r files back; restic --cacert ca.pem check --read-data")).ok();
}
