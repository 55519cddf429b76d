//! Replaces one section of an INI file, and keeps every other byte. A library would write the whole file again, in its own dialect.

use std::ops::Range;

/// Where a section is: from its heading to its last setting. Comments after that belong to the next one.
pub(super) fn section(text: &str, name: &str) -> Option<Range<usize>> {
    let (mut found, mut end) = (None::<Range<usize>>, 0);
    for whole in text.split_inclusive('\n') {
        end += whole.len();
        let line = whole.trim_start_matches('\u{feff}').trim();
        let heading = line.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        match (&mut found, heading) {
            (Some(_), Some(_)) => break,
            (Some(found), None) if !line.is_empty() && !line.starts_with(['#', ';']) => found.end = end,
            (None, Some((heading, _))) if words(heading).eq(words(name)) => {
                found = Some(end - whole.len()..end)
            }
            _ => {}
        }
    }
    found
}

fn words(heading: &str) -> impl Iterator<Item = &str> {
    heading.split_whitespace().map(|word| word.trim_matches(['"', '\'']))
}

/// Replaces a section, or adds it at the end.
pub(super) fn set(text: &mut String, name: &str, body: &str) {
    let new = format!("[{name}]\n{body}\n");
    match section(text, name) {
        Some(old) => text.replace_range(old, &new),
        None if text.is_empty() => *text = new,
        None => text.extend(["\n", &new]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With any three of these lines around it, a section is added and replaced, and they stay as they are.
    #[test]
    fn the_rest_stays() {
        let lines =
            ["", "\r\n", "# [lab]\n", "[lab2] ; é\r\n", "[a]\nb = [lab]\n", "; no end", "\u{feff}[c]\n"];
        let count = lines.len();
        for choice in 0..count.pow(3) {
            let other = [1, count, count * count].map(|place| lines[choice / place % count]).concat();
            let mut text = other.clone();
            set(&mut text, "lab", "# mark\nkey = old\n  nested = old");
            assert!(text.starts_with(&other));
            text += &format!("\n# about the next\n[next]\n{other}");
            let expected = text.replace("old\n  nested = old", "new");
            set(&mut text, "lab", "# mark\nkey = new");
            assert_eq!(text, expected);
        }
        assert_eq!(section("[ profile  'lab' ]", "profile lab"), Some(0..18));
    }
}
