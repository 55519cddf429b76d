//! Which paths the service can use, within the limits that its unit sets.
//!
//! # What it does not guarantee
//! - A path that passes may still be unusable: nothing is refused if an administrator has given the unit further rights.

use std::path::Path;
use std::process::Stdio;

use gossamer_machine::folders;
use tokio::process::Command;

use super::Unit;
use crate::args::secret;
use crate::failure::{Failure, USAGE};

/// Folders that the unit hides from the service, unless it needs something there.
const HIDDEN_FOLDERS: [&str; 5] = ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"];
/// Folders in which the unit does not let the service write, with all disks that are mounted below them.
const READ_ONLY_FOLDERS: [&str; 4] = ["/usr", "/etc", "/boot", "/efi"];
/// Properties of the unit that give the service other rights than its user has.
const EXTRA_RIGHTS_PROPERTIES: [&str; 3] = ["AmbientCapabilities", "Group", "SupplementaryGroups"];

/// Refuses paths with characters that have a special meaning in a unit, or that need different quoting in each of its settings.
pub(crate) fn check(option: &str, path: &Path) -> Result<(), Failure> {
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
pub(crate) fn check_writable(option: &str, unit: &Unit, dir: &Path) -> Result<(), Failure> {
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
pub(crate) async fn check_right(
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

/// Whether this is an absolute path that the unit hides from the service, or that leads to one by symbolic links.
pub(crate) fn is_hidden(path: &Path) -> bool {
    let is_below = |path: &Path| HIDDEN_FOLDERS.iter().any(|hidden| path.starts_with(hidden));
    path.is_absolute() && (is_below(path) || is_below(&folders::resolved(path)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A path with a character that has a meaning for systemd is refused.
    #[test]
    fn plain_paths() {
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
}
