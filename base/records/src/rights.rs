//! What a key may do with which files.
//!
//! A right is valid in a *scope*: the whole store (`""`), a bucket (`photos/`), a folder (`photos/2024/`) or one file
//! (`photos/2024/a.jpg`). The topics of an MQTT filter are a scope, too (`$topics/home/#`): to read there is to subscribe, to write is to
//! publish. Each requester has a number: [`MEMBER`], [`GUESTS`], [`ANONYMOUS`], or that of a key or of its
//! [password for programs](crate::password).
//!
//! Nodes apply log entries by these definitions. So once they are released, they change only with a [`level`](crate::level).

use std::fmt;
use std::ops::{BitAnd, BitOr, RangeInclusive};

use crate::name::internal;

/// The requester number of clients with the token and of the cluster's machines. They may do everything.
pub const MEMBER: u64 = 0;
/// The number of all guests: clients that another cluster lets in.
pub const GUESTS: u64 = 1;
/// Name by which rights are granted to [`GUESTS`]. No key can have it.
pub const GUESTS_NAME: &str = "@guests";
/// The number of S3 clients that act by a bucket's policy, and not by a key. Only a member can ask in their name, and it checks the policy.
/// They own nothing. The numbers of keys are log indexes, which never get this high.
pub const ANONYMOUS: u64 = 1 << 62;
/// The author of the changes by [`ANONYMOUS`]. No key can have this name.
pub const ANONYMOUS_NAME: &str = "@anonymous";
/// The scope that contains everything.
pub const EVERYTHING: &str = "";
/// What precedes the filter in a scope of topics. No bucket has such a name.
pub const TOPICS: &str = "$topics/";
/// Longest filter in a scope of topics, in bytes.
const FILTER_BYTES: usize = 1024;

/// Length in bytes of the public half of a key.
pub const PUBLIC_BYTES: usize = 32;
/// Length in bytes of the secret by which the cluster proves itself to a key.
pub const GREETING_BYTES: usize = 16;
/// Shortest and longest id with which a program authenticates.
pub const ID_BYTES: RangeInclusive<usize> = 3..=128;
/// Shortest and longest secret that belongs to an id. With one recorded request, an attacker can test secrets against its signature.
pub const LOGIN_SECRET_BYTES: RangeInclusive<usize> = 16..=128;
/// Shortest and longest secret of a key with a salt, in bytes.
const SALTED_SECRET_BYTES: RangeInclusive<usize> = 8..=1024;
/// Length of that salt.
pub const SALT_BYTES: usize = 16;
/// Maximum number of keys in a cluster. All nodes keep them in memory, and queue servers get a list of them.
pub const KEYS: usize = 4096;
/// Maximum number of scopes in which keys have rights, counted for all keys together. With names of usual length, they take a few MiB of
/// memory.
pub const GRANTS: usize = 65_536;
/// Maximum number of scopes in one command, so that the row that notes it stays as small as the largest record of a file.
pub const GRANTS_AT_ONCE: usize = 32;
/// Maximum number of makers above a key. Every check of its rights asks all of them.
pub const MAX_MAKERS: usize = 4;

/// A set of rights.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rights(u8);

impl Rights {
    /// No right at all.
    pub const NONE: Rights = Rights(0);
    /// To read and list files.
    pub const READ: Rights = Rights(1);
    /// To write, replace and remove files.
    pub const WRITE: Rights = Rights(2);
    /// To read and write, and to grant and revoke rights in the scope.
    pub const OWN: Rights = Rights(7);

    /// Returns the number that stands for these rights in messages and rows.
    pub const fn number(self) -> u8 {
        self.0
    }

    /// Returns the rights for which this number stands in a message or row; `None` if it stands for none.
    pub fn of_number(number: u32) -> Option<Self> {
        let known = [Rights::READ, Rights::WRITE, Rights::READ | Rights::WRITE, Rights::OWN];
        known.into_iter().find(|rights| u32::from(rights.0) == number)
    }

    /// Returns the rights to read and write that are among these.
    pub const fn without_owning(self) -> Rights {
        Rights(self.0 & (Rights::READ.0 | Rights::WRITE.0))
    }

    /// Returns whether all of `needed` are among these.
    pub const fn has(self, needed: Rights) -> bool {
        self.0 & needed.0 == needed.0
    }
}

impl BitOr for Rights {
    type Output = Rights;

    fn bitor(self, other: Rights) -> Rights {
        Rights(self.0 | other.0)
    }
}

impl BitAnd for Rights {
    type Output = Rights;

    fn bitand(self, other: Rights) -> Rights {
        Rights(self.0 & other.0)
    }
}

/// Writes the rights as words that follow "may".
impl fmt::Display for Rights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match *self {
            Rights::NONE => "do nothing with",
            Rights::READ => "read",
            Rights::WRITE => "write",
            Rights::OWN => "own",
            _ => "read and write",
        })
    }
}

/// Returns the filter of a scope of topics; `None` for any other scope.
pub fn topics_of(scope: &str) -> Option<&str> {
    let is_valid = |filter: &&str| {
        (1..=FILTER_BYTES).contains(&filter.len()) && !filter.bytes().any(|byte| byte.is_ascii_control())
    };
    scope.strip_prefix(TOPICS).filter(is_valid)
}

/// Returns the rights that are needed to write or remove a record. The settings of a bucket decide who may read there, so only its owner
/// may change them.
pub fn to_write(name: &str) -> Rights {
    if internal::are_settings(name) { Rights::OWN } else { Rights::WRITE }
}

/// Whether programs may authenticate with this id and secret. Both are text that fits into headers and settings of other programs.
pub fn is_login(id: &str, secret: &str) -> bool {
    is_id(id)
        && LOGIN_SECRET_BYTES.contains(&secret.len())
        && secret.bytes().all(|byte| byte.is_ascii_graphic())
}

/// Whether a key may have this id.
pub fn is_id(id: &str) -> bool {
    ID_BYTES.contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_graphic() && !b"/,=".contains(&byte))
}

/// Whether a key with a salt may have this secret. It may be short, because it does not yield the key.
pub fn is_salted_secret(secret: &str) -> bool {
    SALTED_SECRET_BYTES.contains(&secret.len()) && !secret.bytes().any(|byte| byte.is_ascii_control())
}

/// Returns the scopes that contain `name`, from the largest one to the name itself. `name` may be a scope. An
/// [internal](crate::name::internal) name is in the scopes of its owner.
pub fn scopes_of(name: &str) -> impl Iterator<Item = &str> {
    let name = internal::owner(name);
    let folders = name.match_indices('/').map(move |(at, _)| &name[..=at]);
    let itself = Some(name).filter(|name| !name.is_empty() && !name.ends_with('/'));
    std::iter::once(EVERYTHING).chain(folders).chain(itself)
}

/// Whether a file or scope lies in `scope`, or is that scope.
pub fn contains(scope: &str, name: &str) -> bool {
    scopes_of(name).any(|outer| outer == scope)
}

/// Returns the part that two scopes have in common, which is the smaller one.
pub fn intersect<'a>(one: &'a str, other: &'a str) -> Option<&'a str> {
    if contains(one, other) { Some(other) } else { contains(other, one).then_some(one) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The owner of a scope may also read and write there. Only the numbers of rights that can be granted are valid.
    #[test]
    fn sets() {
        assert!(
            Rights::OWN.has(Rights::READ | Rights::WRITE) && !(Rights::READ | Rights::WRITE).has(Rights::OWN)
        );
        assert!(Rights::READ.has(Rights::NONE) && !Rights::READ.has(Rights::WRITE));
        let valid: Vec<_> = (0..300).filter_map(Rights::of_number).map(Rights::number).collect();
        assert_eq!(valid, [1, 2, 3, 7]);
    }

    /// A scope contains only what lies in it, not names that merely have the same prefix.
    #[test]
    fn scopes() {
        let of = |name| scopes_of(name).collect::<Vec<_>>();
        assert_eq!(of("photos/2024/a"), ["", "photos/", "photos/2024/", "photos/2024/a"]);
        assert_eq!(of("photos/2024/"), ["", "photos/", "photos/2024/"]);
        assert_eq!(of(""), [""]);
        assert_eq!(topics_of("$topics/home/#"), Some("home/#"));
        assert_eq!([topics_of("topics/a"), topics_of("$topics/"), topics_of("$topics/a\n")], [None; 3]);
    }
}
