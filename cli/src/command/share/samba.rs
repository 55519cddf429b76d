//! The settings and the programs of Samba.
//!
//! # Invariants
//! - All our shares are in one file. Samba's own file gets one line that includes it, and loses that with the last section.
//! - Settings that `testparm` refuses are taken back.

use std::fs;
use std::io::{self, IsTerminal};
use std::path::Path;
use std::process::Stdio;

use gossamer_smb::settings;
use gossamer_world::small_file::Access;
use tokio::process::Command;

use crate::args::{Share, secret};
use crate::failure::{FAILED, Failure, REFUSED};
use crate::show::tell;
use crate::unit::systemctl;
use crate::user_files::{failed, read};

const MAIN_FILE: &str = "/etc/samba/smb.conf";
const SHARES_FILE: &str = "/etc/samba/gossamer.conf";
/// Sections that are no ordinary shares.
pub(super) const SPECIAL_SECTIONS: [&str; 4] = ["global", "globals", "homes", "printers"];
/// Nested shares have mounts of different folders. But FUSE gives all mounts one `fsid`, and a file has the same inode in each.
const ONE_DEVICE: &str = "fileid:algorithm = fsid\n";

/// The settings of one share.
pub(super) fn section(name: &str, at: &Path, share: &Share) -> String {
    let (at, users, owner) = (at.display(), share.user.join(" "), &share.user[0]);
    let read_only = if share.read_only { "yes" } else { "no" };
    let usual = settings::format_share(&[]);
    format!(
        "[{name}]\npath = {at}\nvalid users = {users}\nforce user = {owner}\nread only = {read_only}\n{usual}{ONE_DEVICE}"
    )
}

/// A section that keeps `[homes]` from serving this user's home folder. One that changed `[homes]` itself would bring that back if the
/// administrator removed it. `deploy/debian/postrm` writes the same.
pub(super) fn closed_home(user: &str) -> String {
    format!("[{user}]\ncomment = keeps the home folder closed\npath = /nonexistent\navailable = no\n")
}

/// Fails if a part of Samba is missing, or if it has another share of this name.
pub(super) async fn check(name: &str) -> Result<(), Failure> {
    let missing = |what| Failure::new(FAILED, format!("{what}: apt install samba samba-vfs-modules"));
    let build = output("smbd", &["-b"]).await.map_err(|_| missing("Samba is not installed"))?;
    let modules = build.lines().find_map(|line| line.trim().strip_prefix("MODULESDIR: "));
    if modules.is_some_and(|dir| !Path::new(dir).join("vfs/fruit.so").exists()) {
        return Err(missing("Samba lacks its modules for Macs"));
    }
    if has_section(&read_settings().await?, name) && !has_section(&read(SHARES_FILE)?, name) {
        return Err(Failure::new(REFUSED, format!("Samba already has a share {name}; choose a --name")));
    }
    Ok(())
}

/// Whether we have made this share.
pub(super) fn has(name: &str) -> Result<bool, Failure> {
    let ours = read(SHARES_FILE)?;
    Ok(has_section(&ours, name) && !ours.contains(&closed_home(name)))
}

/// All settings that are in force. Fails if Samba refuses them.
pub(super) async fn read_settings() -> Result<String, Failure> {
    output("testparm", &["-s", MAIN_FILE]).await
}

/// Whether Samba has a password for this user.
pub(super) async fn has_user(user: &str) -> bool {
    output("pdbedit", &["-u", user]).await.is_ok()
}

pub(super) async fn ask_for_password(user: &str) -> Result<(), Failure> {
    tell!("Choose the password with which {user} connects, and enter it twice.");
    let mut asking = command("smbpasswd");
    asking.args((!io::stdin().is_terminal()).then_some("-s")).args(["-a", user]).stdout(io::stderr());
    match asking.status().await {
        Ok(status) if status.success() => Ok(()),
        _ => Err(Failure::new(FAILED, format!("`smbpasswd -a {user}` failed, so nothing is shared"))),
    }
}

/// Replaces the section of a share. An empty one removes it.
pub(super) async fn set(name: &str, section: &str) -> Result<(), Failure> {
    let before = read(SHARES_FILE)?;
    store(&(without_section(&before, name) + section))?;
    if let Err(failure) = read_settings().await {
        store(&before)?;
        return Err(failure);
    }
    Ok(())
}

/// Makes Samba serve a share with its present settings.
pub(super) async fn start(name: &str) -> Result<(), Failure> {
    disconnect(name).await;
    systemctl(&["--quiet", "enable", "--now", "smbd.service"]).await
}

/// Ends the connections to a share, which would keep their rights and their mount.
pub(super) async fn disconnect(name: &str) {
    // These fail if Samba does not run, and then there are no connections.
    let _ = output("smbcontrol", &["smbd", "reload-config"]).await;
    let _ = output("smbcontrol", &["smbd", "close-share", name]).await;
}

fn store(shares: &str) -> Result<(), Failure> {
    let (main, include) = (read(MAIN_FILE)?, format!("include = {SHARES_FILE}"));
    if shares.is_empty() {
        replace(
            MAIN_FILE,
            &main.split_inclusive('\n').filter(|line| line.trim() != include).collect::<String>(),
        )?;
        return fs::remove_file(SHARES_FILE).map_err(|error| failed(SHARES_FILE.as_ref(), &error));
    }
    replace(SHARES_FILE, shares)?;
    if main.lines().any(|line| line.trim() == include) {
        return Ok(());
    }
    // At the end, because lines that follow it would belong to our last share.
    replace(MAIN_FILE, &format!("{}\n{include}\n", main.strip_suffix('\n').unwrap_or(&main)))
}

fn has_section(settings: &str, name: &str) -> bool {
    without_section(settings, name).lines().count() < settings.lines().count()
}

fn without_section(settings: &str, name: &str) -> String {
    let (heading, mut is_inside) = (format!("[{name}]"), false);
    let kept = settings.lines().filter(|line| {
        if line.trim().starts_with('[') {
            is_inside = line.trim().to_lowercase() == heading;
        }
        !is_inside
    });
    kept.flat_map(|line| [line, "\n"]).collect()
}

/// Replaces a file as a whole, with the mode of Samba's own.
fn replace(file: &str, text: &str) -> Result<(), Failure> {
    let mode = fs::metadata(MAIN_FILE).map_err(|error| failed(MAIN_FILE.as_ref(), &error))?.permissions();
    crate::user_files::replace(file.as_ref(), text, Access::Mode(mode))
}

async fn output(program: &str, words: &[&str]) -> Result<String, Failure> {
    let ran = command(program).args(words).stdin(Stdio::null()).output().await;
    let ran = ran.map_err(|error| Failure::new(FAILED, format!("{program}: {error}")))?;
    if !ran.status.success() {
        let said = format!("{program} failed:\n{}", String::from_utf8_lossy(&ran.stderr));
        return Err(Failure::lines(FAILED, said.lines()));
    }
    Ok(String::from_utf8_lossy(&ran.stdout).into_owned())
}

fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    secret::remove_hidden_arguments(command.kill_on_drop(true));
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_shares_stay() {
        let settings = "[a]\npath = /a\n [AB]\npath = /[ab]\n[abc]\npath = /abc";
        assert_eq!(without_section(settings, "ab"), "[a]\npath = /a\n[abc]\npath = /abc\n");
        assert!(has_section(settings, "abc") && !has_section(settings, "b"));
    }
}
