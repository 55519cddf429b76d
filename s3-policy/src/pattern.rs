//! Patterns with wildcards. Matching never backtracks over a `*`, because strangers choose the texts.

/// Whether a text fits a pattern in which `*` stands for any text, also with slashes, and `?` for one character.
pub fn fits(pattern: &str, text: &str) -> bool {
    let mut pieces = pattern.split('*');
    let Some(rest) = pieces.next().and_then(|first| after_start(first, text)) else { return false };
    let Some(last) = pieces.next_back() else { return rest.is_empty() };
    pieces.try_fold(rest, |rest, piece| after_first(piece, rest)).is_some_and(|rest| {
        let start =
            rest.char_indices().rev().take(last.chars().count()).last().map_or(rest.len(), |(at, _)| at);
        after_start(last, &rest[start..]).is_some()
    })
}

/// Whether some longer text that begins with `prefix` fits a pattern.
pub(super) fn may_fit_below(pattern: &str, prefix: &str) -> bool {
    let mut wanted = pattern.chars();
    for found in prefix.chars() {
        match wanted.next() {
            Some('*') => return true,
            Some(letter) if letter == found || letter == '?' => {}
            _ => return false,
        }
    }
    wanted.next().is_some()
}

/// The rest of a text that begins with this piece, which has no `*`.
fn after_start<'a>(piece: &str, text: &'a str) -> Option<&'a str> {
    let mut literals = piece.split('?');
    let rest = text.strip_prefix(literals.next()?)?;
    literals.try_fold(rest, |rest, literal| rest.strip_prefix(|_: char| true)?.strip_prefix(literal))
}

/// What follows the first occurrence of such a piece.
fn after_first<'a>(piece: &str, text: &'a str) -> Option<&'a str> {
    if piece.contains('?') {
        text.char_indices().find_map(|(at, _)| after_start(piece, &text[at..]))
    } else {
        text.split_once(piece).map(|(_, rest)| rest)
    }
}
