//! Commands on a real terminal of 80 columns: progress bars, questions, Ctrl-C.

mod asking;
mod hangup;
mod looks;
mod names;
mod progress;

use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::OwnedFd;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use rustix::fs::{Mode, OFlags};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{Winsize, tcsetwinsize};

use crate::cluster::wait;

/// Width of the terminal.
const COLUMNS: u16 = 80;

/// A command on a terminal of its own.
struct Terminal {
    child: Child,
    keys: File,
    screen: Arc<Mutex<Vec<u8>>>,
    reader: JoinHandle<()>,
}

impl Terminal {
    /// Starts a command with the terminal as its standard streams.
    fn start(command: &Command) -> Terminal {
        let ours = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
        grantpt(&ours).unwrap();
        unlockpt(&ours).unwrap();
        tcsetwinsize(&ours, Winsize { ws_row: 24, ws_col: COLUMNS, ws_xpixel: 0, ws_ypixel: 0 }).unwrap();
        let path = ptsname(&ours, Vec::new()).unwrap();
        let theirs = rustix::fs::open(&path, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap();
        // The command runs in a session of its own with this terminal, so that Ctrl-C reaches it and its
        // children.
        let mut wrapped = Command::new("setsid");
        wrapped.args(["--ctty", "--wait"]).arg(command.get_program()).args(command.get_args());
        wrapped.current_dir(command.get_current_dir().unwrap()).env("TERM", "xterm-256color");
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => wrapped.env(name, value),
                None => wrapped.env_remove(name),
            };
        }
        let stream = |fd: &OwnedFd| Stdio::from(fd.try_clone().unwrap());
        let child =
            wrapped.stdin(stream(&theirs)).stdout(stream(&theirs)).stderr(stream(&theirs)).spawn().unwrap();
        drop((wrapped, theirs));
        let screen = Arc::new(Mutex::new(Vec::new()));
        let (mut output, shown) = (File::from(ours.try_clone().unwrap()), screen.clone());
        let reader = std::thread::spawn(move || {
            let mut piece = [0; 4096];
            // Reading ends with an error when the last process has closed the terminal.
            while let Ok(count @ 1..) = output.read(&mut piece) {
                shown.lock().unwrap().extend_from_slice(&piece[..count]);
            }
        });
        Terminal { child, keys: ours.into(), screen, reader }
    }

    /// Types something.
    fn type_keys(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).unwrap();
    }

    /// All that was written to the terminal so far.
    fn raw(&self) -> String {
        String::from_utf8_lossy(&self.screen.lock().unwrap()).into_owned()
    }

    /// Whether the command has ended.
    fn has_ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// Waits until this text has appeared on the terminal.
    #[track_caller]
    fn wait_for_text(&self, what: &str) {
        wait(&format!("{what:?} on the terminal"), || self.raw().contains(what).then_some(()));
    }

    /// Waits for the end of the command; returns its exit code and output.
    #[track_caller]
    fn wait_for_exit(mut self) -> (i32, String) {
        let status = wait("the command to end", || self.child.try_wait().unwrap());
        drop(self.keys);
        self.reader.join().unwrap();
        let raw = String::from_utf8_lossy(&self.screen.lock().unwrap()).into_owned();
        (status.code().unwrap(), raw)
    }
}

/// The lines of the output without escape sequences. A line that was drawn several times appears once for each state. Messages about
/// waiting are left out: on a busy machine they may appear at any time, also on the line of a progress bar, which would then be wider than
/// the terminal.
fn lines(raw: &str) -> Vec<String> {
    let mut plain = String::new();
    let mut characters = raw.chars();
    while let Some(character) = characters.next() {
        if character != '\u{1b}' {
            plain.push(character);
        } else if characters.next() == Some('[') {
            // CSI sequences (ECMA-48, 5.4) end with a letter or one of a few other characters.
            characters.find(|end| ('@'..='~').contains(end));
        }
    }
    let shown = |line: &str| line.split("gossamer: waiting").next().unwrap_or_default().trim_end().to_owned();
    plain.split(['\r', '\n']).map(shown).filter(|line| !line.is_empty()).collect()
}
