//! The settings of the private Samba.

use gossamer_mount::VERSIONS_FOLDER;
use gossamer_proto::share::{Share, Shares};

use super::namespace::WORK_DIR;
use super::{connect_listener, settings};

pub(super) const PASSWORD_FILE: &str = "smbpasswd";
pub(super) const NAME_FILE: &str = "names";
pub(super) const PORT: u16 = 445;

/// - Without `kernel change notify = no`, Samba waits for inotify and ignores what we tell it.
/// - Credits and sizes limit the memory of a connection.
/// - The audit log names failed logons.
/// - No new password passes the check. The cluster would not hear of it, and the former one would come back.
const GLOBAL: &str = "\
server role = standalone server
server string = Gossamer
netbios name = gossamer
server min protocol = SMB3_00
server smb encrypt = required
server multi channel support = no
map to guest = never
restrict anonymous = 2
check password script = /bin/false
disable netbios = yes
multicast dns register = no
load printers = no
printcap name = /dev/null
disable spoolss = yes
usershare max shares = 0
kernel change notify = no
smb2 max credits = 512
smb2 max read = 1048576
smb2 max write = 1048576
enable core files = no
logging = file
log level = 0 auth_audit:2
debug timestamp = no
";

/// Macs insist on durable handles, which need oplocks. Each Mac has files of its own, so its cache is safe.
const TIME_MACHINE: &str = "fruit:time machine = yes\noplocks = yes\nlevel2 oplocks = yes\n";

/// Where the files of an account are mounted.
pub(super) fn mount_point(account: &str) -> String {
    format!("{WORK_DIR}/people/{account}/files")
}

/// The folder with a socket for each of Samba's processes.
pub(super) fn socket_dir() -> String {
    format!("{WORK_DIR}/state/msg.sock")
}

/// All of `smb.conf`.
pub(super) fn text(shares: &Shares) -> String {
    let folders = ["private dir", "lock directory", "state directory", "cache directory", "pid directory"];
    let folders = folders.map(|setting| format!("{setting} = {WORK_DIR}/state\n")).concat();
    let sections: String = shares.iter().map(section).collect();
    format!(
        "[global]\n{GLOBAL}smb ports = {PORT}\npassdb backend = smbpasswd:{WORK_DIR}/{PASSWORD_FILE}\n\
         username map = {WORK_DIR}/{NAME_FILE}\nncalrpc dir = {WORK_DIR}/state/rpc\n{folders}{sections}"
    )
}

/// The settings of one share. Samba replaces `%u` by the account, and `%d` by its process. All mounts have the same name, so `fileid` makes
/// one file of what several people have open.
pub fn section(share: &Share) -> String {
    let Share { name, folder, .. } = share;
    let read_only = if share.is_read_only { "yes" } else { "no" };
    let backups = if share.is_time_machine { TIME_MACHINE } else { "" };
    format!(
        "[{name}]\npath = {files}/{folder}\nread only = {read_only}\nroot preexec = {connect_listener} %u {name} %d\n\
         root preexec close = yes\n{usual}{versions}{backups}",
        usual = settings::format_share(&["shadow_copy2"]),
        versions = format_versions(),
        files = mount_point("%u"),
        folder = folder.as_str(),
        connect_listener = connect_listener::PROGRAM,
    )
}

/// The module reads these before `root preexec` has mounted anything, and knows no `%u`. So it is given the folder of all mounts, and
/// searches upwards from each file (ADR 154).
fn format_versions() -> String {
    format!(
        "shadow:mountpoint = {WORK_DIR}/people\nshadow:snapdir = {VERSIONS_FOLDER}\nshadow:snapdirseverywhere = yes\n"
    )
}
