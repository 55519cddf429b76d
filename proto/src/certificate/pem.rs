//! Finds the blocks of a PEM file, whatever editors, shells and mail programs have done to the text around them.
//!
//! The parser of rustls wants each marker at the beginning of a line, and silently skips any other block. One byte order mark would cost
//! a chain its intermediate certificate.
//!
//! # Invariants
//! - Every marker outside a `#` comment belongs to a block or to an error.

use data_encoding::BASE64;

const BEGIN: &str = "--BEGIN";
const END: &str = "--END";

/// Why a block cannot be decoded. Each has the number of a line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    /// The END line is missing.
    #[error("the block at line {0} is cut off: it has no END line")]
    NoEnd(usize),
    /// The BEGIN line is missing.
    #[error("the block that ends at line {0} has no BEGIN line")]
    NoBegin(usize),
    /// The content is not what the label says.
    #[error("the block at line {0} is damaged")]
    Damaged(usize),
}

/// What is between a BEGIN and an END line.
pub(super) struct Block {
    /// The label without blanks, such as `PRIVATEKEY`.
    pub(super) label: String,
    pub(super) line: usize,
    body: String,
}

impl Block {
    /// Whether it takes a passphrase, as PKCS #8 or RFC 1421 has it.
    pub(super) fn is_encrypted(&self) -> bool {
        self.label.starts_with("ENCRYPTED") || self.body.contains("DEK-Info:")
    }

    pub(super) fn der(&self) -> Result<Vec<u8>, PemError> {
        base64(&self.body).ok_or(PemError::Damaged(self.line))
    }
}

/// The ASCII of a file, without comments. Leaving out all other bytes decodes UTF-16, also where files in several encodings were joined.
pub(super) fn text(bytes: &[u8]) -> String {
    let ascii: String =
        bytes.iter().filter(|byte| (1..0x7f).contains(*byte)).map(|byte| char::from(*byte)).collect();
    // JSON and environment files have escaped line breaks.
    let ascii = ascii.replace("\r\n", "\n").replace('\r', "\n").replace("\\r", "").replace("\\n", " ");
    let lines = ascii.lines().map(|line| if line.trim_start().starts_with('#') { "" } else { line });
    lines.collect::<Vec<_>>().join("\n")
}

/// Decodes Base64 with blanks anywhere.
pub(super) fn base64(text: &str) -> Option<Vec<u8>> {
    let letters: String = text.split_whitespace().collect();
    let padded = letters.clone() + &"=".repeat(letters.len().next_multiple_of(4) - letters.len());
    BASE64.decode(padded.as_bytes()).ok()
}

/// The blocks in a [`text`], in their order.
pub(super) fn blocks(text: &str) -> Vec<Result<Block, PemError>> {
    let (mut found, mut line) = (Vec::new(), 1);
    let breaks = |text: &str| text.matches('\n').count();
    for (index, piece) in text.split(BEGIN).enumerate() {
        let mut ends = piece.match_indices(END).map(|(at, _)| at);
        if index > 0 {
            found.push(ends.next().map(|end| block(&piece[..end], line)).ok_or(PemError::NoEnd(line)));
        }
        if let Some(end) = ends.next() {
            found.push(Err(PemError::NoBegin(line + breaks(&piece[..end]))));
        }
        line += breaks(piece);
    }
    found
}

fn block(inside: &str, line: usize) -> Block {
    let (label, body) = inside.split_once('-').unwrap_or((inside, ""));
    Block { label: label.split_whitespace().collect(), line, body: body.trim_matches('-').to_owned() }
}
