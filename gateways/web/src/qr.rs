//! QR codes, which `page/qr.js` shows.

use std::fmt::Write;

use qrcodegen::{QrCode, QrCodeEcc};
use serde::Serialize;

use crate::refusal::Refusal;

/// A QR code without its margin.
#[derive(Serialize)]
pub(crate) struct Qr {
    /// A path that fills the dark modules, each of 1 by 1.
    svg: String,
    /// Modules on each side.
    size: i32,
}

impl Qr {
    pub(crate) fn of(text: &str) -> Result<Self, Refusal> {
        let code = QrCode::encode_text(text, QrCodeEcc::Medium);
        let code = code.map_err(|_| Refusal::invalid("this is too long for a QR code"))?;
        Ok(Qr { svg: path(&code), size: code.size() })
    }
}

/// Draws each horizontal run of dark modules as one rectangle.
fn path(code: &QrCode) -> String {
    let mut path = String::new();
    for y in 0..code.size() {
        let mut x = 0;
        while x < code.size() {
            let length = (x..code.size()).take_while(|x| code.get_module(*x, y)).count() as i32;
            if length > 0 {
                // Writing to a text cannot fail.
                let _ = write!(path, "M{x} {y}h{length}v1h-{length}z");
            }
            x += length.max(1);
        }
    }
    path
}
