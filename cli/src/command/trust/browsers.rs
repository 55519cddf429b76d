//! The NSS databases of Chromium and Firefox, which ignore the trust store of a Linux system.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use tokio::process::Command;

use super::{Entries, tool};
use crate::show::tell;

/// The databases of Chromium and its relatives, below the home folder. The first one wins if it exists, so it must not be created beside the
/// second.
const CHROMIUM: [&str; 2] = [".pki/nssdb", ".local/share/pki/nssdb"];
/// Folders with one database for each profile of Firefox.
const FIREFOX: [&str; 3] = [".mozilla/firefox", ".config/mozilla/firefox", "config/mozilla/firefox"];
/// The home folders that Snap and Flatpak give to browsers.
const SANDBOXES: [&str; 5] = [
    "snap/chromium/current",
    "snap/firefox/common",
    ".var/app/org.chromium.Chromium",
    ".var/app/com.google.Chrome",
    ".var/app/org.mozilla.firefox",
];
const NO_CERTUTIL: &str = "certutil is missing; install libnss3-tools or nss-tools, and run this again";

/// The person whose browsers are meant.
struct User {
    home: PathBuf,
    /// User and group, if this process runs under sudo. Files that root created would be of no use to the browsers.
    ids: Option<(u32, u32)>,
}

/// Returns the name of each database with its outcome.
pub(super) async fn update(entries: &Entries) -> Vec<(String, io::Result<()>)> {
    let failed = |why| vec![("the browsers".to_owned(), Err(io::Error::other(why)))];
    let Some(user) = User::behind_sudo().await.or_else(|| Some(User { home: env::home_dir()?, ids: None }))
    else {
        return failed("HOME is not set");
    };
    let mut databases = databases(&user.home);
    let Some(certutil) = tool::find("certutil") else {
        if !databases.is_empty() {
            return failed(NO_CERTUTIL);
        }
        tell!("No browser was found. For Chromium and Firefox, {NO_CERTUTIL}");
        return Vec::new();
    };
    if !entries.wanted.is_empty() && !CHROMIUM.iter().any(|folder| is_database(&user.home.join(folder))) {
        // For a Chromium that has never run.
        databases.push(("Chromium", user.home.join(CHROMIUM[0])));
    }
    let mut outcomes = Vec::new();
    for (browser, folder) in databases {
        outcomes.push((
            format!("{browser} ({})", folder.display()),
            user.update(&certutil, &folder, entries).await,
        ));
    }
    outcomes
}

fn databases(home: &Path) -> Vec<(&'static str, PathBuf)> {
    let mut found = Vec::new();
    for home in [home.to_owned()].into_iter().chain(SANDBOXES.map(|sandbox| home.join(sandbox))) {
        found.extend(CHROMIUM.map(|folder| ("Chromium", home.join(folder))));
        let profiles = FIREFOX.iter().flat_map(|folder| fs::read_dir(home.join(folder))).flatten().flatten();
        found.extend(profiles.map(|profile| ("Firefox", profile.path())));
    }
    found.retain(|(_, folder)| is_database(folder));
    found
}

fn is_database(folder: &Path) -> bool {
    folder.join("cert9.db").exists()
}

impl User {
    async fn behind_sudo() -> Option<User> {
        let uid =
            env::var("SUDO_UID").ok().filter(|uid| uid != "0" && rustix::process::geteuid().is_root())?;
        let entry = tool::run(Command::new("getent").args(["passwd", &uid]), "").await.ok()?;
        let [_, _, uid, gid, _, home, ..] = entry.split(':').collect::<Vec<_>>()[..] else { return None };
        Some(User { home: home.into(), ids: Some((uid.parse().ok()?, gid.parse().ok()?)) })
    }

    fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        if let Some((uid, gid)) = self.ids {
            command.uid(uid).gid(gid);
        }
        command
    }

    async fn update(&self, certutil: &Path, folder: &Path, entries: &Entries) -> io::Result<()> {
        let mut database = std::ffi::OsString::from("sql:");
        database.push(folder);
        let certutil = async |args: &[&str], input: &str| {
            tool::run(self.command(certutil).arg("-d").arg(&database).args(args), input).await
        };
        if !is_database(folder) {
            tool::run(self.command(Path::new("mkdir")).args(["-p", "-m", "700"]).arg(folder), "").await?;
            certutil(&["-N", "--empty-password"], "").await?;
        }
        for (name, pem) in &entries.wanted {
            // It is trusted for servers, but not for mail or code.
            certutil(&["-A", "-a", "-t", "C,,", "-n", name], pem).await?;
        }
        let listed = certutil(&["-L"], "").await?;
        for name in
            listed.lines().filter_map(|line| line.split(' ').next()).filter(|name| entries.is_outdated(name))
        {
            certutil(&["-D", "-n", name], "").await?;
        }
        Ok(())
    }
}
