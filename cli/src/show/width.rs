//! Keeps lines within 80 columns, which every terminal has.

use super::escape::escaped;

/// Columns of a line.
pub(crate) const COLUMNS: usize = 80;

/// The text, shortened to this many columns; a `…` marks the cut.
pub(crate) fn cut(text: &str, columns: usize) -> String {
    if text.chars().count() <= columns {
        return text.to_owned();
    }
    let kept: String = text.chars().take(columns.saturating_sub(1)).collect();
    format!("{kept}…")
}

/// Like [`cut`], but before a word, so that no part of a number passes for the whole.
pub(crate) fn cut_words(text: &str, columns: usize) -> String {
    let shortened = cut(text, columns);
    match shortened.rsplit_once(' ') {
        Some((words, _)) if shortened != text => format!("{words} …"),
        _ => shortened,
    }
}

/// Columns of the longest command that is kept in one line, so that it can be copied.
const MAX_COMMAND_COLUMNS: usize = 40;

/// Wraps text into lines of at most [`COLUMNS`], each after `indent` spaces. A longer word gets a line of its own; a short command in
/// backticks counts as one word. Control characters are escaped.
pub(crate) fn wrap(text: &str, indent: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words(text) {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= COLUMNS => {
                line.push(' ');
                line.push_str(&word);
            }
            _ => lines.push(" ".repeat(indent) + &word),
        }
    }
    lines
}

fn words(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for word in text.split_whitespace().map(escaped) {
        match words.last_mut() {
            Some(last)
                if last.matches('`').count() % 2 == 1
                    && last.chars().count() + 1 + word.chars().count() <= MAX_COMMAND_COLUMNS =>
            {
                last.push(' ');
                last.push_str(&word);
            }
            _ => words.push(word.into()),
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No line is too wide, except for a single long word, and no word is lost.
    #[test]
    fn wraps() {
        let long = "x".repeat(COLUMNS);
        let text = format!("{} {long} {}", "one two three ".repeat(9), "ä ".repeat(70));
        let lines = wrap(&text, 4);
        assert!(lines.iter().all(|line| line.chars().count() <= COLUMNS || line.trim() == long), "{lines:?}");
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(words(&lines.join(" ")), words(&text));
        let command = format!("{} `gossamer node remove 3`", "x".repeat(COLUMNS - 10));
        assert_eq!(wrap(&command, 2)[1], "  `gossamer node remove 3`");
        assert_eq!((cut("äöü", 3), cut("äöüx", 3)), ("äöü".to_owned(), "äö…".to_owned()));
        assert_eq!([9, 10].map(|columns| cut_words("only 125 %", columns)), ["only …", "only 125 %"]);
    }
}
