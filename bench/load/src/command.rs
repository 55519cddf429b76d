//! Runs commands, and takes samples meanwhile.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

/// Runs a command that must succeed, and returns what it printed.
pub fn output(command: &mut Command) -> Result<String> {
    let ended = command.stderr(Stdio::inherit()).output().with_context(|| format!("{command:?}"))?;
    ensure!(ended.status.success(), "{command:?}: {}", ended.status);
    Ok(String::from_utf8(ended.stdout)?.trim().to_owned())
}

/// What happens to a command after it has printed its line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Then {
    /// It has to end with success.
    Ends,
    /// It is killed.
    IsKilled,
}

/// Like [`output`], for a command that prints one line. Also returns samples until then, one after each pause, with the time since the
/// command began. `sample` gets the id of its process.
pub fn sampled<T>(
    command: &mut Command,
    then: Then,
    pause: Duration,
    sample: impl Fn(u32) -> Result<T>,
) -> Result<(String, Vec<(Duration, T)>)> {
    let began = Instant::now();
    let mut running = command.stdout(Stdio::piped()).spawn().with_context(|| format!("{command:?}"))?;
    let printed = running.stdout.take().context("no pipe")?;
    let reader = thread::spawn(move || BufReader::new(printed).lines().next());
    let mut samples = Vec::new();
    while !reader.is_finished() {
        samples.push((began.elapsed(), sample(running.id())?));
        thread::sleep(pause);
    }
    let line = reader.join().ok().flatten();
    let is_killed = then == Then::IsKilled && line.is_some();
    if is_killed {
        running.kill()?;
    }
    let status = running.wait()?;
    ensure!(is_killed || status.success(), "{command:?}: {status}");
    Ok((line.with_context(|| format!("{command:?} printed nothing"))??, samples))
}
