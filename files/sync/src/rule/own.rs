//! The local folders that Gossamer writes for itself. They hold credentials, or files that belong to one machine.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use gossamer_proto::identity::token::Token;
use gossamer_proto::name::pair_state;
use gossamer_world::text_file;

use super::bounds::resolve;
use crate::trash;

/// What the file `format` of a node begins with.
const FORMAT_PREFIX: &[u8; 14] = b"gossamer node ";

/// How the paths of these folders end by default, whichever user or disk they belong to.
const USUAL_ENDINGS: [(&str, Own); 9] = [
    (".config/gossamer", Own::Settings),
    ("AppData/Roaming/gossamer", Own::Settings),
    ("etc/gossamer-mounts", Own::Settings),
    (".mc", Own::Settings),
    (".local/share/gossamer", Own::Data),
    ("var/lib/gossamer", Own::Data),
    (".local/state/gossamer", Own::State),
    ("AppData/Local/gossamer", Own::State),
    (trash::FOLDER, Own::State),
];

/// What such a folder is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Own {
    /// It has a login or keys.
    #[error("where Gossamer keeps credentials")]
    Settings,
    /// It has the token, or the content of all files.
    #[error("a data folder of Gossamer")]
    Data,
    /// It has replaced files, or the state of a pair.
    #[error("where Gossamer keeps state for this machine")]
    State,
}

/// The folders of the user who runs this program.
pub struct UserFolders;

impl UserFolders {
    /// The folder with the settings of a program, usually `~/.config/PROGRAM`. `None` if there is no home folder.
    pub fn config(program: &str) -> Option<PathBuf> {
        Some(locate_base(if cfg!(windows) { "APPDATA" } else { "XDG_CONFIG_HOME" }, ".config")?.join(program))
    }

    /// The folder for what Gossamer keeps between runs, usually `~/.local/state/gossamer`.
    pub fn state() -> Option<PathBuf> {
        let variable = if cfg!(windows) { "LOCALAPPDATA" } else { "XDG_STATE_HOME" };
        Some(locate_base(variable, ".local/state")?.join("gossamer"))
    }
}

fn locate_base(variable: &str, in_home: &str) -> Option<PathBuf> {
    let named = std::env::var_os(variable).map(PathBuf::from).filter(|dir| dir.is_absolute());
    named.or_else(|| Some(std::env::home_dir().filter(|home| home.is_absolute())?.join(in_home)))
}

/// Where this user's own folders really are. Variables and links can put them anywhere.
#[derive(Clone, Debug)]
pub(super) struct OwnPaths {
    paths: Vec<(PathBuf, Own)>,
    /// The last parts of these paths, and of the usual ones.
    leaves: Vec<OsString>,
}

impl OwnPaths {
    /// Blocks.
    pub(super) fn find() -> OwnPaths {
        let settings = UserFolders::config("gossamer");
        let login = settings.as_ref().map(|folder| folder.join("login"));
        let aliases = std::env::var_os("MC_CONFIG_DIR").map(|dir| Path::new(&dir).join("config.json"));
        let secret = [settings, login, aliases].into_iter().flatten().map(|path| (path, Own::Settings));
        let all = secret.chain(UserFolders::state().map(|path| (path, Own::State)));
        let paths: Vec<_> = all.map(|(path, own)| (resolve(&path), own)).collect();
        let usual = USUAL_ENDINGS.iter().map(|(ending, _)| Path::new(ending));
        let known = paths.iter().map(|(path, _)| path.as_path());
        let leaves = known.chain(usual).filter_map(Path::file_name).map(OsStr::to_owned).collect();
        OwnPaths { paths, leaves }
    }

    /// Whether [`OwnPaths::judge_name`] may find a path with this last part. It is far quicker.
    pub(super) fn may_end_with(&self, leaf: &OsStr) -> bool {
        self.leaves.iter().any(|own| own.eq_ignore_ascii_case(leaf))
            || leaf.to_str().is_some_and(pair_state::is_folder)
    }

    /// Judges one absolute path by its name alone, so it need not exist.
    pub(super) fn judge_name(&self, path: &Path) -> Option<Own> {
        if path.file_name().and_then(OsStr::to_str).is_some_and(pair_state::is_folder) {
            return Some(Own::State);
        }
        let known = self.paths.iter().find(|(own, _)| own == path).map(|(_, own)| *own);
        known
            .or_else(|| USUAL_ENDINGS.iter().find(|(ending, _)| ends_with(path, ending)).map(|(_, own)| *own))
    }

    /// Also looks into the folder. Blocks.
    pub(super) fn judge_folder(&self, path: &Path) -> Option<Own> {
        if let Some(own) = self.judge_name(path) {
            return Some(own);
        }
        if path.ends_with("gossamer") && has_credential(&path.join("login")) {
            return Some(Own::Settings);
        }
        is_data_folder(path).then_some(Own::Data)
    }
}

/// Some disks ignore case.
fn ends_with(path: &Path, ending: &str) -> bool {
    let mut parts = path.iter().rev();
    ending.rsplit('/').all(|wanted| parts.next().is_some_and(|part| part.eq_ignore_ascii_case(wanted)))
}

/// Whether this is the folder of a node or of a queue server, or the folder on a chunk disk. Blocks.
pub fn is_data_folder(folder: &Path) -> bool {
    let is_disk =
        folder.ends_with("gossamer") && folder.join("label").is_file() && folder.join("extents").is_dir();
    let has_server_file = || ["lock", "machine-key"].iter().any(|name| folder.join(name).exists());
    is_disk || has_format(folder) || has_credential(&folder.join("token")) && has_server_file()
}

fn has_format(folder: &Path) -> bool {
    let format = folder.join("format");
    let mut begin = [0; FORMAT_PREFIX.len()];
    format.is_file()
        && File::open(&format).and_then(|mut file| file.read_exact(&mut begin)).is_ok()
        && begin == *FORMAT_PREFIX
}

fn has_credential(file: &Path) -> bool {
    file.is_file()
        && text_file::read(file).is_ok_and(|text| {
            text.split_whitespace().next().is_some_and(|word| word.parse::<Token>().is_ok())
        })
}
