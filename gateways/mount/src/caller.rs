//! The program behind a request. Samba is told apart, because it ends a listing in silence at a name that is not UTF-8.
//!
//! # What it does not guarantee
//! - It knows Samba only by the name of its process, and only if `/proc` shows that.

use std::borrow::Cow;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::sync::OnceLock;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::names::spelling::{MARK, Reader, Spelling, Subject};

/// `/proc` may wait for a process that itself waits for the mount, as during `exec`.
pub(crate) const LOOK_TIMEOUT: Duration = Duration::from_millis(200);
/// Some releases add the client's address to it.
const SAMBA_PROCESS: &[u8] = b"smbd";
/// When `fsync` fails, these modules of Samba report the `errno` of another thread. That is 0, so the request never ends.
const MODULES_THAT_LOSE_ERRORS: [&str; 2] = ["/vfs/streams_xattr.so", "/vfs/fruit.so"];

/// `/proc` is read at most once, and only if the answer matters.
pub(crate) struct Caller {
    thread: u32,
    is_samba: OnceLock<bool>,
}

impl Caller {
    pub(crate) fn new(thread: u32) -> Caller {
        Caller { thread, is_samba: OnceLock::new() }
    }

    pub(crate) fn is_samba(&self) -> bool {
        let read_name = || std::fs::read(format!("/proc/{}/comm", self.thread));
        *self.is_samba.get_or_init(|| read_name().is_ok_and(|name| name.starts_with(SAMBA_PROCESS)))
    }

    /// Ends the process of Samba that would never tell its client of a failed `fsync`, and returns whether this is one. The client would
    /// wait for ever, and keep the file in use. This way, its flush fails with the connection.
    pub(crate) fn end_if_it_loses_errors(&self) -> bool {
        let has_module = |maps: String| MODULES_THAT_LOSE_ERRORS.iter().any(|module| maps.contains(module));
        self.is_samba()
            && std::fs::read_to_string(format!("/proc/{}/maps", self.thread)).is_ok_and(has_module)
            && Pid::from_raw(self.thread.cast_signed())
                .is_some_and(|it| kill_process(it, Signal::TERM).is_ok())
    }

    /// The store's name for one that this program has given.
    pub(crate) fn store<'a>(&self, subject: Subject, given: &'a OsStr) -> Cow<'a, str> {
        self.choose_spelling(subject, given.to_str().unwrap_or_default()).store(given.as_bytes())
    }

    /// This program's name for one in the store.
    pub(crate) fn show<'a>(&self, subject: Subject, stored: &'a str) -> Cow<'a, OsStr> {
        match self.choose_spelling(subject, stored).show(stored) {
            Cow::Borrowed(same) => Cow::Borrowed(OsStr::from_bytes(same)),
            Cow::Owned(other) => Cow::Owned(OsString::from_vec(other)),
        }
    }

    fn choose_spelling(&self, subject: Subject, name: &str) -> Spelling {
        let reader = if name.contains(MARK) && self.is_samba() { Reader::Utf8 } else { Reader::Bytes };
        Spelling { subject, reader }
    }
}

/// The path by which Samba knows a path of the store.
pub fn spell_for_samba(path: &str) -> String {
    let spelling = Spelling { reader: Reader::Utf8, ..Spelling::FILES };
    let parts: Vec<_> = path.split('/').map(|part| spelling.show(part)).collect();
    String::from_utf8_lossy(&parts.join(&b'/')).into_owned()
}
