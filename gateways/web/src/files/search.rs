//! Which names a search finds: those that match all of its words, in any order, case and Unicode normalization.
//!
//! # Invariants
//! - A name that contains the whole text of the search is found, whatever signs it has.

use glob::Pattern;
use icu_normalizer::ComposingNormalizerBorrowed;

use crate::refusal::Refusal;

const MAX_SEARCH_BYTES: usize = 1024;
/// Phones type the curved ones.
const QUOTES: [char; 4] = ['"', '“', '”', '„'];

pub(super) struct Search {
    words: Vec<Word>,
}

struct Word {
    text: String,
    /// If it has wildcards: a pattern for each of the last parts of a name.
    patterns: Option<Vec<Pattern>>,
}

impl Search {
    /// Blanks separate words, except between quotes.
    pub(super) fn new(typed: &str) -> Result<Self, Refusal> {
        if typed.len() > MAX_SEARCH_BYTES {
            return Err(Refusal::invalid(format!("a search has at most {MAX_SEARCH_BYTES} bytes")));
        }
        let mut words = Vec::new();
        for (text, is_quoted) in normalized(typed).split(QUOTES).zip([false, true].into_iter().cycle()) {
            match is_quoted {
                true => words.push(Word::new(text)),
                false => words.extend(text.split_whitespace().map(Word::new)),
            }
        }
        Ok(Search { words })
    }

    pub(super) fn finds(&self, path: &str) -> bool {
        let path = normalized(path);
        self.words.iter().all(|word| path.contains(&word.text) || word.matches_end_of(&path))
    }
}

impl Word {
    fn new(text: &str) -> Self {
        let pattern = |part: &str| {
            // Only `*` and `?` are wildcards: brackets are usual in names.
            let mut signs: Vec<char> = part.replace('[', "[[]").chars().collect();
            signs.dedup_by(|one, other| (*one, *other) == ('*', '*'));
            Pattern::new(&String::from_iter(signs)).ok()
        };
        let parts = text.trim_start_matches("**/").split('/');
        let patterns = if text.contains(['*', '?']) { parts.map(pattern).collect() } else { None };
        Word { text: text.to_owned(), patterns }
    }

    fn matches_end_of(&self, path: &str) -> bool {
        let mut parts = path.trim_end_matches('/').rsplit('/');
        let matches_next = |pattern: &Pattern| parts.next().is_some_and(|part| pattern.matches(part));
        self.patterns.as_ref().is_some_and(|patterns| patterns.iter().rev().all(matches_next))
    }
}

/// The text in lower case and in Unicode NFC. In names from Macs, a letter and its accents are often separate characters.
fn normalized(text: &str) -> String {
    let small = text.to_lowercase();
    if small.is_ascii() {
        return small;
    }
    ComposingNormalizerBorrowed::new_nfc().normalize(&small).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finds(search: &str, name: &str) -> bool {
        Search::new(search).unwrap().finds(name)
    }

    #[test]
    fn words_and_wildcards() {
        let name = "Holiday 2026/Mu\u{308}nchen/IMG_1 [2].JPG";
        for search in
            ["M\u{dc}N holiday", "*.jpg 2026", "img_?*[2].*", "**/*.jpg", "m*/**.jpg", "“holiday 2026” img"]
        {
            assert!(finds(search, name), "{search}");
        }
        for search in
            ["munchen", "holiday rome", "*.jp", "*.png", "\"2026 holiday\"", "img_[0-9]*", "*/*/*/*"]
        {
            assert!(!finds(search, name), "{search}");
        }
        assert!(!finds(&format!("{}b", "*a".repeat(400)), &"a".repeat(1000)));
    }

    /// Tries every text of five signs that have a meaning.
    #[test]
    fn a_name_finds_itself() {
        let signs = ['*', '?', '[', ']', '/', '"', ' ', 'Ü'];
        for number in 0..1 << 15 {
            let text: String = (0..5).map(|at| signs[number >> (3 * at) & 7]).collect();
            assert!(finds(&text, &format!("x{text}x")), "{text}");
        }
    }
}
