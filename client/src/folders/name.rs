//! The parts of names.

use gossamer_proto::limits::NAME_BYTES;
use gossamer_proto::name;

/// The last part of a name; for a folder, without its slash.
pub fn last_part(name: &str) -> &str {
    let name = name.strip_suffix('/').unwrap_or(name);
    name.rsplit('/').next().unwrap_or(name)
}

/// The innermost folder that is or contains each of the names; empty if there is none.
pub fn common_folder<'a>(names: impl IntoIterator<Item = &'a str>) -> &'a str {
    let common = |one: &'a str, other: &str| {
        let same = one.bytes().zip(other.bytes()).take_while(|(one, other)| one == other).count();
        one.bytes().take(same).rposition(|letter| letter == b'/').map_or("", |end| &one[..=end])
    };
    names.into_iter().map(|name| &name[..own_part(name)]).reduce(common).unwrap_or_default()
}

/// The length of the folder part of a prefix. In a full name, the name of the folder's entry begins there.
pub(super) fn own_part(prefix: &str) -> usize {
    prefix.rfind('/').map_or(0, |slash| slash + 1)
}

/// The entry of a folder that `name` belongs to: the file itself, or the subfolder that contains it. `own` is the length of the folder's
/// name, from [`own_part`]. `None` for the record of the folder itself.
pub(super) fn entry(name: &str, own: usize) -> Option<&str> {
    let end = name.get(own..)?.find('/').map_or(name.len(), |slash| own + slash + 1);
    (end > own).then_some(&name[..end])
}

/// The name with a slash at its end.
pub fn as_folder(name: &str) -> String {
    if name::is_folder(name) { name.to_owned() } else { format!("{name}/") }
}

/// Whether this is a bucket, with its slash. A bucket is no valid name on its own, so it has no record.
pub fn is_bucket(name: &str) -> bool {
    name.strip_suffix('/').is_some_and(|bucket| !bucket.contains('/'))
}

/// The names that no file may have if this name exists: for `a/b/c/d` these are `a/b` and `a/b/c`.
pub fn ancestors(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('/').skip(1).map(|(at, _)| &name[..at])
}

/// The last of all possible names in a folder. For `a/`, the name `a0` would not do: it sorts right after the folder, and may be a file.
pub fn last_within(folder: &str) -> String {
    let mut last = folder.to_owned();
    // The greatest characters of each length in UTF-8. Among those of one byte, DEL is not allowed in names.
    for letter in ['\u{10FFFF}', '\u{FFFF}', '\u{7FF}', '~'] {
        while last.len() + letter.len_utf8() <= NAME_BYTES {
            last.push(letter);
        }
    }
    last
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No name in a folder comes after its last possible name, but everything that follows the folder does.
    #[test]
    fn last() {
        for folder in ["abc/", "abc/d/", "abc/de/", "abc/def/"] {
            let last = last_within(folder);
            assert_eq!(name::check(&last), Ok(()));
            assert_eq!(last.len(), NAME_BYTES);
            for letter in ['\u{10FFFF}', '\u{FFFF}', '\u{7FF}', '~'] {
                let rest = (NAME_BYTES - folder.len()) / letter.len_utf8();
                assert!(format!("{folder}{}", letter.to_string().repeat(rest)) <= last);
            }
            assert!(last < format!("{}0", folder.trim_end_matches('/')));
        }
    }

    /// Covers buckets, folders and files. A bucket is not among the ancestors that could be files.
    #[test]
    fn parts() {
        assert_eq!(ancestors("abc/b/c/d").collect::<Vec<_>>(), ["abc/b", "abc/b/c"]);
        assert_eq!(ancestors("abc/b/").collect::<Vec<_>>(), ["abc/b"]);
        assert_eq!(ancestors("abc/b").count(), 0);
        for (prefix, name, is) in [
            ("", "abc/d", Some("abc/")),
            ("abc/", "abc/d/e", Some("abc/d/")),
            ("abc/", "abc/d/", Some("abc/d/")),
            ("abc/d", "abc/de", Some("abc/de")),
            ("abc/d/", "abc/d/", None),
        ] {
            assert_eq!(entry(name, own_part(prefix)), is, "{name} in {prefix}");
        }
        assert!(is_bucket("abc/") && !is_bucket("abc/d/") && !is_bucket("abc/d"));
        assert_eq!((last_part("abc/d"), last_part("abc/d/"), last_part("abc/")), ("d", "d", "abc"));
    }
}
