//! Standard error: one line at a time, with control characters escaped.

use std::io::Write;

/// Like `eprintln!`, but escapes control characters, and does not panic when standard error is closed, as after `2>&1 | head` or when the
/// terminal is gone.
macro_rules! tell {
    ($($text:tt)*) => {
        $crate::show::tell_safe(&$crate::show::escape::escaped(&format!($($text)*)))
    };
}

pub(crate) use tell;

/// Prints text that is safe already, and may have several lines.
pub(crate) fn tell_safe(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}
