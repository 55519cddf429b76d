//! Samba's process, under a [`supervisor`]: its start, its log, new shares, and its end.

use std::ffi::OsString;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use std::{env, fs, io};

use gossamer_client::share::{Obstacle, logons};
use gossamer_proto::share::Shares;
use gossamer_supervisor::{self as supervisor, KILL_ORDER};
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt, BufReader, Split};
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::time::timeout;

use super::config::{self, PORT};
use super::namespace::{self, Readers, WORK_DIR};
use super::{Error, Service};

/// How long one of Samba's tools may take.
const TOOL_TIMEOUT: Duration = Duration::from_secs(20);
/// How long Samba may take to close its files.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long killed processes may take to go.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);
const MODULES: [&str; 5] = ["catia", "fileid", "fruit", "shadow_copy2", "streams_xattr"];

pub(super) struct Smbd<'a> {
    service: &'a Service,
    supervisor: Child,
    log: Split<BufReader<pipe::Receiver>>,
    wanted: watch::Receiver<Shares>,
    served: Shares,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// It may close its files first.
    Ask,
    Kill,
}

/// Fails if Samba or one of its modules is missing.
pub async fn check_installation() -> Result<(), Obstacle> {
    let build = run_tool("smbd", &["-b"]).await.map_err(|_| Obstacle::NoSamba)?;
    let dir = build.lines().find_map(|line| line.trim().strip_prefix("MODULESDIR: "));
    let lacks = |module: &&str| dir.is_some_and(|dir| !Path::new(&format!("{dir}/vfs/{module}.so")).exists());
    match MODULES.into_iter().find(lacks) {
        Some(module) => {
            Err(Obstacle::Failed(format!("Samba lacks its module {module}: apt install samba-vfs-modules")))
        }
        None => Ok(()),
    }
}

/// Fails if another program listens on the port of SMB.
pub fn check_port() -> Result<(), Obstacle> {
    let addresses: [SocketAddr; 2] =
        [(Ipv4Addr::UNSPECIFIED, PORT).into(), (Ipv6Addr::UNSPECIFIED, PORT).into()];
    let is_taken = |at| TcpListener::bind(at).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse);
    if addresses.into_iter().any(is_taken) { Err(Obstacle::PortTaken) } else { Ok(()) }
}

impl<'a> Smbd<'a> {
    pub(super) fn start(service: &'a Service) -> Result<Smbd<'a>, Error> {
        let mut wanted = service.reports.shares();
        let served = wanted.borrow_and_update().clone();
        let state = Path::new(WORK_DIR).join("state");
        fs::create_dir(&state).map_err(Error::of_file(state))?;
        namespace::write("smb.conf", &config::text(&served), Readers::All)?;
        let (supervisor, log) = spawn().map_err(Error::NotStarted)?;
        Ok(Smbd { service, supervisor, log: BufReader::new(log).split(b'\n'), wanted, served })
    }

    /// Passes on its log, and gives it new shares, until it fails.
    pub(super) async fn run(&mut self) -> Error {
        loop {
            tokio::select! {
                biased;
                Ok(()) = self.wanted.changed() => {
                    if let Err(error) = self.reload().await {
                        return error;
                    }
                }
                Ok(Some(line)) = self.log.next_segment() => {
                    let line = String::from_utf8_lossy(&line);
                    if let Some(incident) = logons::parse(&line) {
                        self.service.reports.note(incident);
                    }
                    if !line.trim().is_empty() {
                        (self.service.log)(&format!("smbd: {}", line.trim()));
                    }
                }
                status = self.supervisor.wait() => {
                    let status = status.map_or_else(|error| error.to_string(), |status| status.to_string());
                    return Error::Exited(status);
                }
            }
        }
    }

    /// Ends only the connections to shares that are gone or have changed. They would keep their former settings.
    async fn reload(&mut self) -> Result<(), Error> {
        let wanted = self.wanted.borrow_and_update().clone();
        if wanted == self.served {
            return Ok(());
        }
        namespace::write("smb.conf", &config::text(&wanted), Readers::All)?;
        control(&["all", "reload-config"]).await?;
        for share in self.served.iter().filter(|share| wanted.get(&share.name) != Some(*share)) {
            control(&["smbd", "close-share", share.name.as_str()]).await?;
        }
        self.served = wanted;
        Ok(())
    }

    /// When this returns, all its processes are being killed.
    pub(super) async fn signal(&mut self, stop: Stop) {
        if stop == Stop::Ask {
            supervisor::signal_child(&self.supervisor, Signal::TERM);
            let _ = timeout(CLOSE_TIMEOUT, self.supervisor.wait()).await;
        }
        supervisor::signal_child(&self.supervisor, KILL_ORDER);
    }

    pub(super) async fn wait(mut self) {
        let _ = timeout(EXIT_TIMEOUT, self.supervisor.wait()).await;
    }
}

/// Returns the supervisor, and all that Samba prints.
fn spawn() -> io::Result<(Child, pipe::Receiver)> {
    let (reader, writer) = io::pipe()?;
    let words = ["smbd", "--foreground", "--no-process-group", "--debug-stdout", &name_config()];
    let mut command = Command::from(supervisor::command(&words.map(OsString::from)));
    command.env_clear().env("PATH", search_path()).current_dir("/");
    command.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer);
    let log = pipe::Receiver::from_owned_fd(reader.into())?;
    Ok((command.spawn()?, log))
}

async fn control(words: &[&str]) -> Result<(), Error> {
    let config = name_config();
    let words = [&[config.as_str()], words].concat();
    run_tool("smbcontrol", &words).await.map(drop).map_err(|error| Error::NotReloaded(error.to_string()))
}

fn name_config() -> String {
    format!("--configfile={WORK_DIR}/smb.conf")
}

/// Runs one of Samba's programs, and returns its output.
pub async fn run_tool(program: &str, words: &[&str]) -> io::Result<String> {
    let mut command = Command::new(program);
    command.args(words).env_clear().env("PATH", search_path()).stdin(Stdio::null()).kill_on_drop(true);
    let ran = timeout(TOOL_TIMEOUT, command.output()).await??;
    if !ran.status.success() {
        let said = String::from_utf8_lossy(&ran.stderr);
        return Err(io::Error::other(format!("{program} failed: {}", said.trim())));
    }
    Ok(String::from_utf8_lossy(&ran.stdout).into_owned())
}

/// `su` keeps a path without `sbin`.
fn search_path() -> String {
    env::var("PATH").map_or_else(|_| "/usr/sbin:/usr/bin".to_owned(), |path| format!("{path}:/usr/sbin"))
}
