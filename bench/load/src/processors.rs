//! The processor time that processes have used, in seconds.

use std::fs;

use anyhow::Result;

/// The time of one process; 0 if it has ended.
pub fn of_process(process: u32) -> f64 {
    seconds(&numbers(&process.to_string()), 2)
}

/// The time of all processes in the current process group, and of their children that have ended. A child process inherits its parent's
/// group, unless it is given another one.
pub fn of_group() -> Result<f64> {
    let group = |numbers: &[f64]| numbers.get(1).copied();
    let (ours, mut all) = (group(&numbers("self")), 0.0);
    for entry in fs::read_dir("/proc")? {
        let name = entry?.file_name().into_string().unwrap_or_default();
        if name.parse::<u32>().is_ok() {
            let process = numbers(&name);
            if group(&process) == ours {
                all += seconds(&process, 4);
            }
        }
    }
    Ok(all)
}

/// The numbers that follow name and state in /proc/PID/stat; none if the process has ended.
fn numbers(process: &str) -> Vec<f64> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace().skip(1);
    fields.filter_map(|field| field.parse().ok()).collect()
}

/// The sum of the first `times` of these fields: user time, system time, children's user time, children's system time. Linux always counts
/// them in hundredths of a second.
fn seconds(numbers: &[f64], times: usize) -> f64 {
    numbers.iter().skip(10).take(times).sum::<f64>() / 100.0
}
