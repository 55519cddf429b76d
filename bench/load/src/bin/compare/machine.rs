//! The machine and the versions of a measurement.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use gossamer_load::command::output;

use crate::Arguments;
use crate::system::{System, peers};

/// The machine and its disk, in one line.
pub(crate) fn machine(scratch: &Path) -> Result<String> {
    let processor = field("/proc/cpuinfo", "model name").unwrap_or_else(|_| "unnamed processor".to_owned());
    let cores = std::thread::available_parallelism()?;
    let memory: u64 = field("/proc/meminfo", "MemTotal")?.trim_end_matches(" kB").parse()?;
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease")?;
    let congestion = fs::read_to_string("/proc/sys/net/ipv4/tcp_congestion_control")?;
    let disk = output(Command::new("findmnt").args(["-no", "FSTYPE,SOURCE", "-T"]).arg(scratch))?;
    let disk = disk.split_whitespace().collect::<Vec<_>>().join(" on ");
    Ok(format!(
        "{processor}, {cores} cores, {:.0} GiB of memory, {disk}, Linux {}, TCP with {}",
        memory as f64 / f64::from(1 << 20),
        kernel.trim(),
        congestion.trim()
    ))
}

/// The name and version of everything that ran.
pub(crate) fn versions(arguments: &Arguments) -> Result<String> {
    let program = arguments.program.display();
    let mut versions = vec![if arguments.is_self_comparison() {
        format!("{program} with a token, chunks {}", arguments.chunks)
    } else {
        output(Command::new(&arguments.program).arg("--version"))?
    }];
    versions.extend(arguments.other.iter().map(|other| format!("the other build: {}", other.display())));
    for peer in System::PEERS.into_iter().filter(|peer| arguments.names(*peer)) {
        versions.push(format!("{} {}", peer.name(), peers(&["version", peer.id()])?));
    }
    Ok(versions.join(", "))
}

/// The first value with this name in a file of `name: value` lines, such as /proc/meminfo.
fn field(path: &str, name: &str) -> Result<String> {
    let list = fs::read_to_string(path)?;
    let fields = list.lines().filter_map(|line| line.split_once(':'));
    let mut values = fields.filter(|(key, _)| key.trim() == name).map(|(_, value)| value.trim());
    Ok(values.next().with_context(|| format!("{path}: no {name}"))?.to_owned())
}
