//! SIGHUP for a server on a terminal.

use rustix::process::{Pid, Signal, kill_process};

use super::Terminal;
use crate::program::PROGRAM;

/// A server stops cleanly with its terminal, unless it was started as `nohup` does it.
#[test]
fn ends_a_server() {
    let dir = tempfile::tempdir().unwrap();
    let hung_up = |disposition: &str| {
        let mut command = gossamer_testbed::command("env");
        command.args([disposition, PROGRAM, "drip", "serve", "--listen", "127.0.0.1:0", "--dir", "data"]);
        let terminal = Terminal::start(command.current_dir(&dir));
        terminal.wait_for_text("folder");
        // The server watches all signals at once, a moment after it has named its folder.
        let status = format!("/proc/{}/status", terminal.child.id());
        crate::cluster::wait("SIGHUP and SIGINT to be caught", || {
            let status = std::fs::read_to_string(&status).unwrap();
            let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:"))?;
            (u64::from_str_radix(mask.trim(), 16).unwrap() & 0b11 == 0b11).then_some(())
        });
        kill_process(Pid::from_child(&terminal.child), Signal::HUP).unwrap();
        terminal
    };
    assert_eq!(hung_up("--default-signal=HUP").wait_for_exit().0, 0);
    let mut terminal = hung_up("--ignore-signal=HUP");
    terminal.wait_for_text("reloading");
    terminal.type_keys("\u{3}");
    assert_eq!(terminal.wait_for_exit().0, 130);
}
