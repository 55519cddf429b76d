//! A note on a folder, as a line: the folder, then `key=value` in any order. Unknown keys are ignored, so that later
//! versions can add some.

use std::ffi::OsString;
use std::fmt::{self, Display};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use gossamer_world::mounts::{escaped, unescaped};

use super::fingerprint::{Directory, Fingerprint};

/// A folder of this machine, as it was when a server last started there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Note {
    /// The path as it was typed, but absolute.
    pub(super) folder: PathBuf,
    /// The path without symbolic links.
    pub(super) at: PathBuf,
    /// The id of the machine, as several may share the home folder that has this note.
    pub(super) machine: String,
    pub(super) cluster: String,
    /// In hexadecimal; empty if it is not known.
    pub(super) cluster_id: String,
    pub(super) role: Role,
    /// Unix time, seconds.
    pub(super) began: u64,
    pub(super) fingerprint: Fingerprint,
}

/// What the folder was to its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Role {
    /// It had the token, but was not admitted yet.
    #[default]
    Waiting,
    Queue,
    Node(u64),
}

impl Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.role {
            Role::Waiting => write!(f, "to join {}", self.cluster),
            Role::Queue => write!(f, "a queue server of {}", self.cluster),
            Role::Node(id) => write!(f, "node {id} of {}", self.cluster),
        }
    }
}

fn word(path: &Path) -> String {
    escaped(path.as_os_str().as_bytes())
}

fn path(word: &str) -> Option<PathBuf> {
    Some(PathBuf::from(OsString::from_vec(unescaped(word.as_bytes())))).filter(|path| path.is_absolute())
}

impl Note {
    pub(super) fn line(&self) -> String {
        let or_dash =
            |number: Option<u64>| number.map_or_else(|| "-".to_owned(), |number| number.to_string());
        let directory = |it: &Directory| format!("{}:{}", or_dash(it.inode), or_dash(it.born));
        let directories: Vec<String> = self.fingerprint.directories.iter().map(directory).collect();
        let role = match self.role {
            Role::Waiting => String::new(),
            Role::Queue => " queue=1".to_owned(),
            Role::Node(id) => format!(" node={id}"),
        };
        let boot = self.fingerprint.boot.as_ref().map_or_else(String::new, |boot| format!(" boot={boot}"));
        format!(
            "{} at={} cluster={} id={}{role} machine={} began={} kind={} disk={}{boot} directories={}",
            word(&self.folder),
            word(&self.at),
            escaped(self.cluster.as_bytes()),
            self.cluster_id,
            self.machine,
            self.began,
            self.fingerprint.kind,
            or_dash(self.fingerprint.disk),
            directories.join(",")
        )
    }

    /// Parses a line; `None` if it is not a valid note.
    pub(super) fn parse(line: &str) -> Option<Note> {
        let mut words = line.split(' ');
        let folder = path(words.next()?)?;
        let mut note = Note { at: folder.clone(), folder, ..Note::default() };
        for (key, value) in words.filter_map(|word| word.split_once('=')) {
            match key {
                "at" => note.at = path(value)?,
                "cluster" => note.cluster = String::from_utf8(unescaped(value.as_bytes())).ok()?,
                "id" => note.cluster_id = value.to_owned(),
                "queue" => note.role = Role::Queue,
                "node" => note.role = Role::Node(value.parse().ok()?),
                "machine" => note.machine = value.to_owned(),
                "began" => note.began = value.parse().ok()?,
                "kind" => note.fingerprint.kind = value.parse().ok()?,
                "disk" => note.fingerprint.disk = value.parse().ok(),
                "boot" => note.fingerprint.boot = Some(value.to_owned()),
                "directories" => {
                    let directory = |text: &str| {
                        let (inode, born) = text.split_once(':')?;
                        Some(Directory { inode: inode.parse().ok(), born: born.parse().ok() })
                    };
                    note.fingerprint.directories = value.split(',').map(directory).collect::<Option<_>>()?;
                }
                _ => {}
            }
        }
        (!note.fingerprint.directories.is_empty() && !note.cluster.is_empty()).then_some(note)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A note can be read back, whatever the names in it. Keys that a later version adds are ignored, and so is an
    /// incomplete line.
    #[test]
    fn lines() {
        let directory = |inode, born| Directory { inode, born };
        let boot = Some("9e1c-4b".to_owned());
        let fingerprint = Fingerprint {
            kind: 5,
            disk: Some(7),
            boot,
            directories: vec![directory(Some(2), None), directory(None, Some(9))],
        };
        let folder = PathBuf::from(OsString::from_vec(b"/srv/my disk=1\n#\xff/\xc3\xa4".to_vec()));
        let note = Note {
            at: "/mnt/a b".into(),
            folder,
            machine: "ab12".to_owned(),
            cluster: "the lab=\u{1b}[1m".to_owned(),
            cluster_id: "00ff".to_owned(),
            role: Role::Node(2),
            began: 1_800_000_000,
            fingerprint,
        };
        for role in [Role::Waiting, Role::Queue, Role::Node(2)] {
            let note = Note { role, ..note.clone() };
            let line = note.line();
            assert!(!line.contains(char::is_control), "{line:?}");
            assert_eq!(Note::parse(&line).as_ref(), Some(&note), "{line}");
            assert_eq!(Note::parse(&format!("{line} later=1 word")), Some(note), "{line}");
        }
        for other in
            ["", "# a comment", "relative cluster=x directories=1:1", "/x", "/x cluster=a directories=1"]
        {
            assert_eq!(Note::parse(other), None, "{other:?}");
        }
    }
}
