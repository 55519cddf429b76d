//! `gossamer up --service`: makes this machine part of a cluster as `up` does, but lets systemd run it, now and at every boot.
//!
//! The service finds the token in its data folder, and options that were typed in [`DROP_IN_FILE`]. Its unit is
//! `deploy/debian/gossamer.service`.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use gossamer_client::endpoints::Endpoints;
use gossamer_machine::credentials::{self, FolderToken, key};
use gossamer_machine::{Config, folders, join, owner_only, place, wrong_cluster};
use gossamer_world::World;
use tokio::process::Command;

use super::disk::drop_in;
use super::{token, up};
use crate::args::{Common, Up, secret};
use crate::failure::{FAILED, Failure, USAGE};
use crate::here::absolute;
use crate::show::{self, tell};
use crate::unit::{self, NAME, Unit, systemctl};

/// A file with settings that systemd adds to those of the unit.
const DROP_IN_FILE: &str = "/etc/systemd/system/gossamer.service.d/up.conf";
/// A second such file, which later options leave alone, and its content.
const FLOATING_FILE: &str = "/etc/systemd/system/gossamer.service.d/floating.conf";
const FLOATING_SETTINGS: &str = include_str!("../../../deploy/debian/floating.conf");
/// How long the cluster may take to say where it is reached.
const ENDPOINTS_TIMEOUT: Duration = Duration::from_secs(12);
/// Folders that the unit hides from the service, unless it needs something there.
const HIDDEN_FOLDERS: [&str; 5] = ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"];
/// Folders in which the unit does not let the service write, with all disks that are mounted below them.
const READ_ONLY_FOLDERS: [&str; 4] = ["/usr", "/etc", "/boot", "/efi"];
/// Properties of the unit that give the service other rights than its user has.
const EXTRA_RIGHTS_PROPERTIES: [&str; 3] = ["AmbientCapabilities", "Group", "SupplementaryGroups"];

pub(super) async fn run(common: &Common, up: Up) -> Result<(), Failure> {
    let (unit, before) = installed().await?;
    let dir = match &up.dir {
        Some(dir) => absolute(dir.clone())?,
        None => before.clone(),
    };
    check("--dir", &dir)?;
    check_writable("--dir", &unit, &dir)?;
    for file in [&up.certified.cert, &up.certified.key].into_iter().flatten() {
        check("--cert and --key", file)?;
        check_right("--cert and --key", &unit, ("read", "-r"), file).await?;
    }
    // The service would name a fault of these files only in its log, and after it has stopped.
    let config = up::config(common, &up, dir.clone())?;
    let new_disks = folders::disks::unlisted(&dir, &config.disks)?;
    for disk in &config.disks {
        drop_in::check(&unit, disk).await?;
    }
    if up.dir.is_some() {
        let real = folders::resolved(&dir);
        let above: BTreeSet<&Path> =
            [&dir, &real].into_iter().flat_map(|dir| dir.ancestors().skip(1)).collect();
        for folder in above {
            check_right("--dir", &unit, ("enter", "-x"), folder).await?;
        }
    }
    let is_same = folders::resolved(&dir) == folders::resolved(&before);
    if !is_same && let Some(other) = owner_only::other_than_ours(&dir) {
        // The unit gives everything in its folder to the service's user.
        let text = format!(
            "--dir: a service needs a folder of its own, and there is {}; move that away, or use {}",
            other.display(),
            dir.join("gossamer").display()
        );
        return Err(Failure::new(USAGE, text));
    }
    let runs = unit.get("MainPID") != "0" && is_same;
    let is_stopped = runs && up.begin.new;
    if is_stopped {
        systemctl(&["stop", NAME]).await?;
    }
    if (is_stopped || !runs) && is_in_use(&dir) {
        let text = format!("{} is in use by another process; stop that one first", dir.display());
        return Err(Failure::new(FAILED, text));
    }
    let found = cluster(&config).await;
    if found.is_err() && is_stopped {
        // The stopped service would not restart by itself. If starting it fails too, the first error is reported.
        let _ = systemctl(&["--no-block", "start", NAME]).await;
    }
    let (kept, queues) = found?;
    if let Some(above) = dir.parent().filter(|above| !above.exists()) {
        // If this process created the parent folder, the service's user could not enter it.
        return Err(Failure::new(USAGE, format!("--dir: {} does not exist", above.display())));
    }
    owner_only::close(&dir, &config.events);
    if !kept.is_kept {
        credentials::keep(&dir, &kept)?;
    }
    if up.begin.new {
        // Otherwise the service would ask for the disk that is gone.
        folders::note_token(&dir, &kept.token);
    }
    if !new_disks.is_empty() {
        folders::disks::create_for_owner(&dir, &new_disks)?;
        folders::disks::as_owner(&dir, || folders::disks::provide(&dir, kept.token.cluster(), &new_disks))?;
    }
    let mut has_hidden_disk = false;
    for disk in &config.disks {
        has_hidden_disk |= drop_in::write(&unit, disk)?;
    }
    // The default folder may be a link into a hidden one. Settings that are there already are not replaced for that.
    let needs_settings = is_hidden(&dir) && !Path::new(DROP_IN_FILE).exists();
    let is_changed = (needs_settings || up.dir.is_some() || !up.lasting.is_empty() || !queues.is_empty())
        && write(Path::new(DROP_IN_FILE), &settings(&dir, &up.lasting, &queues))
            .map_err(|error| Failure::new(FAILED, format!("{DROP_IN_FILE}: {error}")))?;
    let has_new_rights = up.floating
        && write(Path::new(FLOATING_FILE), FLOATING_SETTINGS)
            .map_err(|error| Failure::new(FAILED, format!("{FLOATING_FILE}: {error}")))?;
    systemctl(&["daemon-reload"]).await?;
    systemctl(&["--quiet", "enable", NAME]).await?;
    tell!("{NAME} starts: this takes until the machine holds every file, but five minutes at most");
    // A service that runs already has read the token that was there before.
    let verb =
        if is_changed || has_new_rights || has_hidden_disk || !kept.is_kept { "restart" } else { "start" };
    let started = systemctl(&[verb, NAME]).await;
    // An error is explained in the log only.
    started.map_err(|failure| {
        Failure::new(FAILED, format!("{}; `journalctl -u gossamer -n 20` shows why", failure.message))
    })?;
    // systemd also reports the service as started if it has only waited for long enough.
    let now = Unit::look().await;
    let status = now.as_ref().map_or("", |unit| unit.get("StatusText"));
    let is_waiting = status.starts_with("waiting");
    if is_waiting {
        tell!("{NAME} runs, now and after every boot, but is still {status}; `gossamer doctor` says more");
    } else {
        match tokio::time::timeout(ENDPOINTS_TIMEOUT, Box::pin(endpoints(common, &dir))).await {
            Ok(Some(endpoints)) => show::machine::first_steps(&endpoints),
            _ => tell!("`gossamer status` shows where the cluster is reached"),
        }
    }
    if !kept.founder {
        if !is_waiting {
            tell!("This machine is part of cluster {}, now and after every boot.", kept.token.name());
        }
        return Ok(());
    }
    tell!(
        "Cluster {}: run the line below once on every other machine, with the package installed. Clients need the token too; \
         `{}` prints it again.",
        kept.token.name(),
        token::command(&dir)
    );
    show::line(&format!("gossamer up --service --token {}", kept.token))
}

/// Asks the cluster of the service's folder, whichever one the options and the environment name.
async fn endpoints(common: &Common, dir: &Path) -> Option<Endpoints> {
    let common = Common { token: None, token_file: None, queue: Vec::new(), quiet: true, ..common.clone() };
    let cluster = crate::whereabouts::cluster_of_folder(&common, Some(dir)).await.ok()?;
    super::client_of(&common, cluster.queues, cluster.trust).ok()?.endpoints().await.ok()
}

/// The token of this machine, and the queue servers that the service is to use.
async fn cluster(config: &Config) -> Result<(FolderToken, String), Failure> {
    let kept = join::token(config).await?;
    // As for `up`: a variable that was exported for other commands does not keep a machine from its cluster.
    if config.queues.is_exported && (kept.is_kept || kept.is_new) {
        return Ok((kept, String::new()));
    }
    wrong_cluster::check(&config.queues, &key::trust(config, Some(kept.token.clone()))).await?;
    Ok((kept, config.queues.addresses.join(",")))
}

/// The package's unit and its data folder, if this user may start it.
async fn installed() -> Result<(Unit, PathBuf), Failure> {
    let failed = |why: &str| Err(Failure::new(FAILED, format!("--service: {why}")));
    if !unit::is_booted() {
        return failed(
            "systemd does not run on this machine; without the option, `gossamer up` runs until it is stopped",
        );
    }
    if !rustix::process::geteuid().is_root() {
        return failed("only root can do this: sudo gossamer up --service");
    }
    let Some(unit) = Unit::look().await else {
        return failed("there is no gossamer.service on this machine; install the Debian package");
    };
    match unit.folder() {
        Some(folder) => Ok((unit, folder)),
        None => {
            let other = unit.get("FragmentPath");
            failed(&format!(
                "{other} is not the package's unit; move it away, and run `systemctl daemon-reload`"
            ))
        }
    }
}

/// Refuses paths with characters that have a special meaning in a unit, or that need different quoting in each of its settings.
pub(super) fn check(option: &str, path: &Path) -> Result<(), Failure> {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "/._-+@:,=".contains(letter);
    if path.is_absolute() && path.to_str().is_some_and(|path| path.chars().all(is_plain)) {
        return Ok(());
    }
    let text = format!(
        "{option}: a service needs an absolute path of letters, digits and /._-+@:,= such as a symbolic link to {}",
        path.display()
    );
    Err(Failure::new(USAGE, text))
}

/// Refuses a data folder that the unit makes read-only. The service would fail at every start, and blame the disk.
pub(super) fn check_writable(option: &str, unit: &Unit, dir: &Path) -> Result<(), Failure> {
    // An administrator may have lifted the protection.
    if unit.get("ProtectSystem") != "full" || !unit.get("ReadWritePaths").is_empty() {
        return Ok(());
    }
    let real = folders::resolved(dir);
    let Some(above) = READ_ONLY_FOLDERS.iter().find(|above| real.starts_with(above)) else { return Ok(()) };
    let text = format!(
        "{option}: the service may not write below {above}; use another folder, such as /srv/gossamer"
    );
    Err(Failure::new(USAGE, text))
}

/// Refuses a path if the service's user lacks a right there. `what` names the right, and `letter` is the option of test(1) for it. The
/// service itself would only say so in its log.
pub(super) async fn check_right(
    option: &str,
    unit: &Unit,
    (what, letter): (&str, &str),
    path: &Path,
) -> Result<(), Failure> {
    // `runuser` would not apply the rights that an administrator has added to the unit.
    if has_extra_file_rights(unit) {
        return Ok(());
    }
    let user = unit.get("User");
    // Groups and access control lists decide as well, so the system has to tell. If it cannot, nothing is refused.
    let mut test = Command::new("runuser");
    test.args(["-u", user, "--", "test", "!", letter]).arg(path).kill_on_drop(true);
    test.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    secret::remove_hidden_arguments(&mut test);
    if !path.exists() || !test.status().await.is_ok_and(|status| status.success()) {
        return Ok(());
    }
    let shown = path.display();
    let text = format!(
        "{option}: the service runs as user {user}, who may not {what} {shown}; change its rights first"
    );
    Err(Failure::new(USAGE, text))
}

fn has_extra_file_rights(unit: &Unit) -> bool {
    let mut rights =
        EXTRA_RIGHTS_PROPERTIES.iter().flat_map(|property| unit.get(property).split_whitespace());
    rights.any(|right| !right.starts_with("cap_net_"))
}

/// Whether a process uses the folder.
fn is_in_use(dir: &Path) -> bool {
    let lock = dir.join("lock");
    lock.exists()
        && World::real().files.lock(&lock).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}

/// Whether this is an absolute path that the unit hides from the service, or that leads to one by symbolic links.
pub(super) fn is_hidden(path: &Path) -> bool {
    let is_below = |path: &Path| HIDDEN_FOLDERS.iter().any(|hidden| path.starts_with(hidden));
    path.is_absolute() && (is_below(path) || is_below(&folders::resolved(path)))
}

/// The drop-in file that makes the unit run with this folder and these options.
fn settings(dir: &Path, options: &[String], queues: &str) -> String {
    let shown = dir.display();
    let names_hidden =
        |option: &String| option.split_once('=').is_some_and(|(_, value)| is_hidden(Path::new(value)));
    // A data folder other than the default may be in a hidden folder, too.
    let sees_all =
        dir != Path::new(place::ROOT_DATA_DIR) || is_hidden(dir) || options.iter().any(names_hidden);
    let hidden = if sees_all { "ProtectHome=no\nPrivateTmp=no\n" } else { "" };
    // A percent sign, as in fe80::1%eth0, has a meaning in units.
    let (options, queues) = (options.join(" ").replace('%', "%%"), queues.replace('%', "%%"));
    format!(
        "# `gossamer up --service` writes this file; `systemctl edit gossamer` is for everything else.\n\
         [Unit]\nRequiresMountsFor={shown}\n\n[Service]\n{hidden}\
         Environment=\"GOSSAMER_DIR={shown}\" \"GOSSAMER_OPTIONS={options}\" \"GOSSAMER_QUEUE={queues}\"\n"
    )
}

/// Writes a file that everybody may read, and returns whether that changed it.
pub(super) fn write(file: &Path, text: &str) -> io::Result<bool> {
    if fs::read_to_string(file).is_ok_and(|before| before == text) {
        return Ok(false);
    }
    if let Some(folder) = file.parent() {
        fs::create_dir_all(folder)?;
        // This process creates everything for its owner alone.
        fs::set_permissions(folder, Permissions::from_mode(0o755))?;
    }
    fs::write(file, text)?;
    fs::set_permissions(file, Permissions::from_mode(0o644))?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The settings name the folder wherever systemd needs it, and nothing in an option has a meaning for systemd.
    #[test]
    fn options_for_every_start() {
        let options = ["--listen=[fe80::1%eth0]:5000", "--reserve=1GiB"].map(str::to_owned);
        let text = settings(Path::new("/srv/data"), &options, "10.0.0.7:4068");
        for line in [
            "RequiresMountsFor=/srv/data",
            "ProtectHome=no",
            "Environment=\"GOSSAMER_DIR=/srv/data\" \"GOSSAMER_OPTIONS=--listen=[fe80::1%%eth0]:5000 --reserve=1GiB\" \
             \"GOSSAMER_QUEUE=10.0.0.7:4068\"",
        ] {
            assert!(text.lines().any(|it| it == line), "{line} is not in {text}");
        }
        let protects = |cert: &str| {
            !settings(Path::new(place::ROOT_DATA_DIR), &[cert.to_owned()], "").contains("Protect")
        };
        assert!(protects("--cert=/etc/ssl/home/a.pem") && !protects("--cert=/home/anna/a.pem"));
        assert!(!protects("--cert=/proc/self/root/home/anna/a.pem"), "a symbolic link leads there");
        assert!(check("--dir", Path::new("/srv/data-1")).is_ok());
        for dir in ["/srv/my data", "/srv/%h", "/srv/\"", "/srv/$x"] {
            assert_eq!(check("--dir", Path::new(dir)).unwrap_err().code, USAGE, "{dir}");
        }
    }

    /// A folder that the unit makes read-only is refused, unless an administrator has changed the unit.
    #[test]
    fn read_only_folders() {
        let is_refused =
            |shown: &str, dir: &str| check_writable("--dir", &Unit::of(shown), Path::new(dir)).is_err();
        assert!(is_refused("ProtectSystem=full", "/usr/not-there/gossamer"));
        assert!(!is_refused("ProtectSystem=full", "/usr-data/gossamer"));
        assert!(!is_refused("ProtectSystem=no", "/usr/not-there/gossamer"));
        assert!(!is_refused("ProtectSystem=full\nReadWritePaths=/usr/not-there", "/usr/not-there/gossamer"));
    }

    /// The rights for a floating address open no file.
    #[test]
    fn extra_rights() {
        assert!(!has_extra_file_rights(&Unit::of("AmbientCapabilities=cap_net_admin cap_net_raw")));
        assert!(has_extra_file_rights(&Unit::of("AmbientCapabilities=cap_dac_read_search cap_net_raw")));
    }

    /// Everybody can read what `systemctl cat` shows, and the same settings once more change nothing.
    #[test]
    fn written_once() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("unit.d/up.conf");
        assert!(write(&file, "a").unwrap() && !write(&file, "a").unwrap() && write(&file, "b").unwrap());
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o644);
    }
}
