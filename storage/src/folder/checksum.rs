//! Text with a checksum in its last line, so that flipped bits are detected.

/// Length of the line with the checksum.
pub const LINE_BYTES: usize = "crc32 00000000\n".len();

/// Appends the checksum line to `lines`, which must end with a newline.
pub fn add(lines: String) -> String {
    let sum = crc32fast::hash(lines.as_bytes());
    lines + &format!("crc32 {sum:08x}\n")
}

/// Returns the lines before the checksum. `None` if they do not match it.
pub fn check(text: &str) -> Option<&str> {
    let (lines, sum) = text.trim_end().rsplit_once("crc32 ")?;
    (u32::from_str_radix(sum, 16).ok()? == crc32fast::hash(lines.as_bytes())).then_some(lines)
}
