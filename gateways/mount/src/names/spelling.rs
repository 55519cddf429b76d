//! Spells names that the store does not allow, such as those in Latin-1 or with a tab, so that it does (ADR 94).
//!
//! Such a name is *escaped*: it gets [`MARK`] before its first forbidden byte, and from there on one character for each byte. That is the
//! character of Latin-1, or a picture of a control character. So `caf\xe9` is stored as `caf\u{ef00}é`.
//!
//! # Invariants
//! - Each name of a program has one name in the store, and each name in the store has one for programs.
//! - A stored name is shown as it is, unless it is exactly the escaped form of another. A program that gives such a form gets it escaped again.

use std::borrow::Cow;

/// A character of private use that neither Macs, Windows nor Samba's `catia` use for forbidden characters.
pub(crate) const MARK: char = '\u{ef00}';
/// The pictures of the bytes below a space begin here.
const PICTURES: u32 = 0x2400;
const DELETE_PICTURE: u32 = 0x2421;

/// Which names are escaped, and for whom.
#[derive(Clone, Copy, Debug)]
pub struct Spelling {
    /// What has the name.
    pub subject: Subject,
    /// Who gives or gets it.
    pub reader: Reader,
}

/// What has a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A file or folder, whose name has to be UTF-8 without control characters.
    File,
    /// An extended attribute, whose name has to be UTF-8.
    Xattr,
}

/// What a program can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// Any bytes.
    Bytes,
    /// Only UTF-8. It gets other names as they are stored, and may give them in both forms.
    Utf8,
}

impl Spelling {
    /// That of files, for most programs.
    pub const FILES: Spelling = Spelling { subject: Subject::File, reader: Reader::Bytes };

    /// The store's name for that of a program, which has neither a slash nor NUL.
    pub fn store(self, given: &[u8]) -> Cow<'_, str> {
        let allowed = self.find_allowed_start(given);
        if allowed.len() == given.len() && self.unescape(allowed).is_none() {
            return Cow::Borrowed(allowed);
        }
        let head = allowed.split_once(MARK).map_or(allowed, |(head, _)| head);
        let tail = given[head.len()..].iter().map(|byte| escape_byte(*byte));
        head.chars().chain([MARK]).chain(tail).collect()
    }

    /// The name for programs of one in the store.
    pub fn show(self, stored: &str) -> Cow<'_, [u8]> {
        self.unescape(stored).map_or(Cow::Borrowed(stored.as_bytes()), Cow::Owned)
    }

    fn find_allowed_start(self, given: &[u8]) -> &str {
        let text = given.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let control = text.find(char::is_control).filter(|_| self.subject == Subject::File);
        control.map_or(text, |at| &text[..at])
    }

    /// `None` unless this is the escaped form of a name that the reader can read.
    fn unescape(self, stored: &str) -> Option<Vec<u8>> {
        let (head, tail) = stored.split_once(MARK)?;
        let given: Vec<u8> =
            head.bytes().map(Some).chain(tail.chars().map(unescape_byte)).collect::<Option<_>>()?;
        let is_readable = self.reader == Reader::Bytes || str::from_utf8(&given).is_ok();
        (is_readable && self.store(&given) == stored).then_some(given)
    }
}

fn escape_byte(byte: u8) -> char {
    let code = match byte {
        0x00..0x20 => PICTURES + u32::from(byte),
        0x7f => DELETE_PICTURE,
        0x80..0xa0 => u32::from(MARK) + u32::from(byte),
        _ => u32::from(byte),
    };
    char::from_u32(code).expect("none of these is a surrogate")
}

fn unescape_byte(character: char) -> Option<u8> {
    let byte =
        if u32::from(character) == DELETE_PICTURE { 0x7f } else { u32::from(character).to_le_bytes()[0] };
    (byte != 0 && escape_byte(byte) == character).then_some(byte)
}

#[cfg(test)]
mod tests {
    use gossamer_proto::name;
    use rand::rngs::SmallRng;
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};

    use super::*;

    /// Stored names outlive releases, so these never change.
    #[test]
    fn stored_forms() {
        for (given, stored) in [
            (&b"caf\xe9.txt"[..], "caf\u{ef00}é.txt"),
            (b"Icon\r", "Icon\u{ef00}␍"),
            (b"\x7f\x80\xc3\xbc", "\u{ef00}␡\u{ef80}Ã¼"),
            ("a\\b:ü. ".as_bytes(), "a\\b:ü. "),
        ] {
            assert_eq!(Spelling::FILES.store(given), stored);
        }
        let xattrs = Spelling { subject: Subject::Xattr, ..Spelling::FILES };
        assert_eq!(xattrs.store(b"user.\x05a"), "user.\x05a");
        let samba = Spelling { reader: Reader::Utf8, ..Spelling::FILES };
        assert_eq!(*samba.show("Icon\u{ef00}␍"), *b"Icon\r");
        assert_eq!(*samba.show("caf\u{ef00}é"), *"caf\u{ef00}é".as_bytes());
    }

    /// No single character changes the spelling of a name, not even the mark.
    #[test]
    fn allowed_names_keep_their_spelling() {
        for character in ('\0'..='\u{ffff}').filter(|it| !it.is_control()) {
            for name in
                [format!("{character}"), format!("é{character}.txt"), format!("␍{character}{character}")]
            {
                assert_eq!(Spelling::FILES.store(name.as_bytes()), name);
                assert_eq!(*Spelling::FILES.show(&name), *name.as_bytes());
            }
        }
    }

    /// Each direction undoes the other, so no two names meet.
    #[test]
    fn is_one_to_one() {
        let texts = [
            "a",
            ".",
            "é",
            "Ã",
            "\u{ef00}",
            "\u{ef80}",
            "␍",
            "␀",
            "␡",
            "\u{f00d}",
            "î¼\u{ef80}",
            "\t",
            "\u{85}",
        ];
        let pieces: Vec<&[u8]> =
            texts.map(str::as_bytes).into_iter().chain([&b"\xe9"[..], b"\xee\xbc", b"\x80"]).collect();
        let mut escaped_again = 0;
        for seed in 0..10_000 {
            let mut random = SmallRng::seed_from_u64(seed);
            let subject = *[Subject::File, Subject::Xattr].choose(&mut random).unwrap();
            let reader = *[Reader::Bytes, Reader::Utf8].choose(&mut random).unwrap();
            let spelling = Spelling { subject, reader };
            let mut given = b"x".to_vec();
            for _ in 0..random.random_range(1..6) {
                given.extend_from_slice(pieces.choose(&mut random).unwrap());
            }
            for _ in 0..3 {
                let stored = spelling.store(&given).into_owned();
                let shown = spelling.show(&stored);
                if reader == Reader::Bytes || str::from_utf8(&given).is_ok() {
                    assert_eq!(*shown, *given, "seed {seed}");
                } else {
                    assert_eq!(*shown, *stored.as_bytes(), "seed {seed}");
                }
                if let Some(text) = str::from_utf8(&given).ok().filter(|it| !it.contains(char::is_control)) {
                    assert_eq!(spelling.store(&spelling.show(text)), text, "seed {seed}");
                    assert!(!spelling.show(text).contains(&0), "seed {seed}");
                    assert!(stored == text || text.contains(MARK), "seed {seed}");
                    escaped_again += usize::from(stored != text);
                }
                if subject == Subject::File {
                    assert_eq!(name::check(&format!("abc/{stored}")), Ok(()), "seed {seed}");
                }
                given = stored.into_bytes();
            }
        }
        assert!(escaped_again > 1000, "only {escaped_again} escaped forms were given");
    }
}
