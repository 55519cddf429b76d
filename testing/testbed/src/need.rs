//! What a test needs beyond Rust and loopback, and the one way to skip it where that is missing.
//!
//! # Invariants
//! - A need is probed by trying it, once in a process. Being root, or seeing a device, proves nothing.
//! - Rust's test harness reports a test that returns early as passed. So each skip is appended to the file
//!   `GOSSAMER_SKIPPED`, by which `./test` corrects the count.
//! - With `GOSSAMER_NO_SKIPS`, a test fails if it lacks a privilege, a program or a download.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, Mutex, OnceLock};

use crate::isolation;
use crate::output::say;

/// The script that tries what the kernel allows.
const PROBE_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/probe");
/// The root of the checkout.
const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Something that not every machine, user or run has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Namespaces that need no privileges, for hosts on a [`Loopback`](crate::Loopback).
    UserNamespaces,
    /// Hosts in network namespaces, with firewalls and slow links: a [`Lab`](crate::lab::Lab).
    Lab,
    /// IPv6 in a lab.
    Ipv6,
    /// TUN devices in a lab.
    Tunnels,
    /// Packets that are delayed and duplicated in a lab.
    PacketFaults,
    /// Wall clocks that jump.
    ClockFaults,
    /// Mount namespaces, tmpfs and bind mounts.
    Mount,
    /// File systems in user space.
    Fuse,
    /// A loop device with exFAT.
    ExFat,
    /// A loop device with ext4, which can encrypt folders.
    Ext4,
    /// A loop device with FAT.
    Fat,
    /// A control group, namespaces and overlays, in which systemd can run.
    Container,
    /// A [`MemoryCgroup`](crate::MemoryCgroup).
    MemoryCgroup,
    /// A machine on which `up --service` can change nothing.
    NoSystemd,
    /// A program in `PATH`.
    Program(&'static str),
    /// What a script installs, by its path in the checkout; see [`install`].
    Download(&'static str),
    /// Released programs, in the folder `GOSSAMER_RELEASES`.
    Releases,
    /// Minutes of time, which `GOSSAMER_LONG` grants.
    LongRun,
}

/// A need that is not met.
#[derive(Clone, Debug, thiserror::Error)]
#[error("needs {need} ({cause})")]
pub struct Unmet {
    need: Need,
    cause: String,
}

/// The standard output of a probe, or why it failed.
type Probed = Result<String, Unmet>;

impl Need {
    /// Checks the need without skipping anything. Tests call [`lacks`] instead.
    pub fn check(self) -> Result<(), Unmet> {
        self.probe_once().map(drop)
    }

    fn probe_once(self) -> Probed {
        static PROBED: Mutex<BTreeMap<Need, Arc<OnceLock<Probed>>>> = Mutex::new(BTreeMap::new());
        // A download takes a while, and must not hold up tests with other needs.
        let probed = PROBED.lock().unwrap().entry(self).or_default().clone();
        probed.get_or_init(|| self.probe()).clone()
    }

    fn probe(self) -> Probed {
        let unmet = |cause| Unmet { need: self, cause };
        let variable = |name| std::env::var(name).map_err(|_| unmet(format!("{name} is not set")));
        let run = |script: &str, args: &[&str]| {
            let output = Command::new(script).args(args).output().unwrap();
            let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
            if output.status.success() { Ok(text(&output.stdout)) } else { Err(unmet(text(&output.stderr))) }
        };
        let args: &[&str] = match self {
            Need::Lab => &["lab"],
            Need::Ipv6 => &["ipv6"],
            Need::Tunnels => &["tunnels"],
            Need::PacketFaults => &["packet-faults"],
            Need::ClockFaults => &["clock-faults"],
            Need::Mount => &["mount"],
            Need::Fuse => &["fuse"],
            Need::ExFat => &["stick", "exfat"],
            Need::Ext4 => &["ext4"],
            Need::Fat => &["stick", "vfat"],
            Need::Container => &["container"],
            Need::MemoryCgroup => &["memory-cgroup"],
            Need::NoSystemd => &["no-systemd"],
            Need::Program(name) => &["program", name],
            Need::UserNamespaces => return run(isolation::SCRIPT, &["true"]),
            Need::Download(script) => return run(&format!("{CHECKOUT}/{script}"), &[]),
            Need::Releases => return variable("GOSSAMER_RELEASES"),
            Need::LongRun => return variable("GOSSAMER_LONG"),
        };
        run(PROBE_SCRIPT, args)
    }

    /// Whether even a run with all privileges may lack this. No package adds FAT to a kernel.
    fn is_optional(self) -> bool {
        matches!(self, Need::Fat | Need::NoSystemd | Need::Releases | Need::LongRun)
    }
}

impl Display for Need {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Need::UserNamespaces => "user namespaces, with iproute2",
            Need::Lab => "the right to make network namespaces, with iproute2 and iptables",
            Need::Ipv6 => "IPv6 in network namespaces",
            Need::Tunnels => "the right to make TUN devices",
            Need::PacketFaults => "NFQUEUE and TEE in the kernel's firewall",
            Need::ClockFaults => "Debian's libfaketime",
            Need::Mount => "the right to mount",
            Need::Fuse => "the right to mount with /dev/fuse",
            Need::ExFat => "the right to mount loop devices, with exfatprogs and a driver for exFAT",
            Need::Ext4 => {
                "the right to mount loop devices, with e2fsprogs, and ext4 with encryption in the kernel"
            }
            Need::Fat => "the right to mount loop devices, with dosfstools and FAT in the kernel",
            Need::Container => "the right to make control groups and overlays",
            Need::MemoryCgroup => "the right to make control groups with a memory limit",
            Need::NoSystemd => "a machine that systemd does not run",
            Need::Program(name) => return write!(f, "the program {name}"),
            Need::Download(script) => return write!(f, "what {script} downloads"),
            Need::Releases => "released programs: ./test --long",
            Need::LongRun => "minutes: ./test --long",
        })
    }
}

/// Whether one of the needs is not met. The test then counts as skipped, and has to return. Call it on the
/// test's own thread, which has the name of the test.
#[must_use]
pub fn lacks(needs: &[Need]) -> bool {
    needs.iter().try_for_each(|need| need.check()).inspect_err(skip).is_err()
}

/// Runs a script that installs programs, and returns the folder that it prints. If it fails, the test counts
/// as skipped, as with [`lacks`].
pub fn install(script: &'static str) -> Option<PathBuf> {
    Need::Download(script).probe_once().inspect_err(skip).ok().map(PathBuf::from)
}

fn skip(unmet: &Unmet) {
    let may_skip = unmet.need.is_optional() || std::env::var_os("GOSSAMER_NO_SKIPS").is_none();
    assert!(may_skip, "GOSSAMER_NO_SKIPS is set, and this test {unmet}");
    let thread = std::thread::current();
    let test = thread.name().expect("the thread of a test has a name");
    say(&format!("SKIPPED: {test} {unmet}"));
    if let Some(path) = std::env::var_os("GOSSAMER_SKIPPED") {
        // One write, so that the lines of concurrent tests do not mix.
        let line = format!("{} {test}\t{}\n", std::process::id(), unmet.need);
        File::options().create(true).append(true).open(path).unwrap().write_all(line.as_bytes()).unwrap();
    }
}
