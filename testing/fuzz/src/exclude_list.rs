//! Lists of `--exclude-from`: what is accepted is valid, and the same however the list was saved.

use gossamer_sync::{Exclude, exclude_list};
use gossamer_world::text_file;

/// The input is a list. It is read again as the shell of Windows saves it.
pub fn run(bytes: &[u8]) {
    let read = |bytes: &[u8]| exclude_list(&text_file::text(bytes).ok()?).ok();
    let Ok(text) = text_file::text(bytes) else { return };
    let patterns = read(bytes);
    assert!(patterns.iter().all(|patterns| Exclude::new(patterns).is_ok()), "{patterns:?}");
    let saved = format!("\u{feff}{}\r\n", text.replace('\n', "\r\n"));
    assert_eq!(read(&saved.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()), patterns);
}
