//! Samba's settings for a folder in a mount, in a share of one machine or of the cluster.

const MODULES: [&str; 4] = ["catia", "fruit", "streams_xattr", "fileid"];

/// - Clients get no oplocks, because Samba does not notice changes through other interfaces.
/// - Without `strict locking`, Samba does not ask the cluster for locks before each read and write.
/// - `catia`, `fruit` and `streams_xattr` keep what Macs attach to files, and what they unpack from archives.
/// - Windows runs a program only if it may open it for that, and no file from a share gets the mode for it.
/// - Samba knows a file by device and inode, and each mount is another device. `fileid` replaces the device, by default with the name of
///   the mounted folder.
const PER_SHARE: &str = "\
fileid:fstype allow = fuse.gossamer
fruit:metadata = stream
fruit:encoding = native
fruit:veto_appledouble = no
readdir_attr:aapl_max_access = no
oplocks = no
level2 oplocks = no
strict locking = no
strict sync = yes
map archive = no
create mask = 0644
acl allow execute always = yes
";

/// Lines for the section of a share, apart from its path, its users and `read only`.
pub fn format_share(further_modules: &[&str]) -> String {
    let modules = [&MODULES[..], further_modules].concat().join(" ");
    format!("server smb encrypt = required\nvfs objects = {modules}\n{PER_SHARE}")
}
