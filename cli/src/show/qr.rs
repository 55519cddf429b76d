//! QR codes on a terminal.

use std::io::{self, IsTerminal};

use qrcodegen::{QrCode, QrCodeEcc};

/// Width of the light margin that scanners need, in modules.
const MARGIN_MODULES: i32 = 4;
/// Black on white, whatever the colours of the terminal are: not all scanners read an inverted code.
const COLOURS: &str = "\x1b[38;5;16;48;5;231m";
const RESET: &str = "\x1b[0m";

/// Prints a text as a QR code to standard error, if that is a terminal and the text fits into a code.
pub(crate) fn tell(text: &str) {
    if io::stderr().is_terminal()
        && let Ok(code) = QrCode::encode_text(text, QrCodeEcc::Low)
    {
        lines(&code).for_each(|line| super::tell_safe(&format!("{COLOURS}{line}{RESET}")));
    }
}

/// A character is about twice as high as it is wide, so each shows two modules.
fn lines(code: &QrCode) -> impl Iterator<Item = String> {
    let side = -MARGIN_MODULES..code.size() + MARGIN_MODULES;
    side.clone().step_by(2).map(move |y| {
        let block = |x| match (code.get_module(x, y), code.get_module(x, y + 1)) {
            (true, true) => '█',
            (true, false) => '▀',
            (false, true) => '▄',
            (false, false) => ' ',
        };
        side.clone().map(block).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The smallest code has 21 modules a side, a margin, and finder patterns in its corners.
    #[test]
    fn corners() {
        let lines: Vec<String> = lines(&QrCode::encode_text("x", QrCodeEcc::Low).unwrap()).collect();
        assert_eq!((lines.len(), &lines[1]), (15, &" ".repeat(29)));
        assert!(lines[2].starts_with("    █▀▀▀▀▀█ ") && lines[2].ends_with(" █▀▀▀▀▀█    "));
        assert!(lines[12].starts_with("    ▀▀▀▀▀▀▀ "));
    }
}
