//! Buffered standard output, for many lines.

use std::io::{self, BufWriter, Stdout, Write};

use serde::Serialize;

use super::{escape, written};
use crate::failure::{FAILED, Failure};

/// Bytes that are written at a time.
const BUFFER_BYTES: usize = 64 << 10;

/// Lines that are written in blocks, the last one when this is dropped. A closed pipe ends the command quietly.
pub(crate) struct Output(BufWriter<Stdout>);

impl Output {
    pub(crate) fn new() -> Self {
        Output(BufWriter::with_capacity(BUFFER_BYTES, io::stdout()))
    }

    /// Writes a line of data.
    pub(crate) fn line(&mut self, text: &str) -> Result<(), Failure> {
        self.safe_line(&escape::for_output(text))
    }

    fn safe_line(&mut self, text: &str) -> Result<(), Failure> {
        written(self.0.write_all(text.as_bytes()).and_then(|()| self.0.write_all(b"\n")))
    }

    /// Writes a JSON object on a line of its own.
    pub(crate) fn json(&mut self, object: &impl Serialize) -> Result<(), Failure> {
        let text = serde_json::to_string(object).map_err(|error| Failure::new(FAILED, error))?;
        self.safe_line(&escape::in_json(&text))
    }

    /// Writes everything so far.
    pub(crate) fn flush(&mut self) -> Result<(), Failure> {
        written(self.0.flush())
    }
}
