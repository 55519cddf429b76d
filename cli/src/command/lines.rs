//! The lines of standard input, as `pub` and `chat` read them: any bytes, of any length.

use gossamer_proto::limits::TOPIC_MESSAGE_BYTES;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, BufReader, Stdin, stdin};

use crate::failure::{FAILED, Failure};

/// Bytes of a line that are kept. The longest message fits in, even if JSON writes each of its bytes as `\u001b`.
const MAX_LINE_BYTES: usize = 8 * TOPIC_MESSAGE_BYTES;

pub(super) struct Lines<R> {
    input: R,
    /// The beginning of the next line.
    line: Vec<u8>,
}

impl Lines<BufReader<Stdin>> {
    pub(super) fn of_stdin() -> Self {
        Lines::new(BufReader::new(stdin()))
    }
}

impl<R: AsyncBufRead + Unpin> Lines<R> {
    fn new(input: R) -> Self {
        Lines { input, line: Vec::new() }
    }

    /// The next line, without its end; `None` after the last one. What exceeds [`MAX_LINE_BYTES`] is left out. Nothing is lost if the call
    /// is cancelled.
    pub(super) async fn next(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        loop {
            let arrived = self.input.fill_buf().await;
            let arrived =
                arrived.map_err(|error| Failure::new(FAILED, format!("standard input: {error}")))?;
            if arrived.is_empty() {
                return Ok(Some(std::mem::take(&mut self.line)).filter(|line| !line.is_empty()));
            }
            let end = arrived.iter().position(|byte| *byte == b'\n');
            let part = &arrived[..end.unwrap_or(arrived.len())];
            let room = MAX_LINE_BYTES - self.line.len();
            self.line.extend_from_slice(&part[..part.len().min(room)]);
            let taken = part.len() + usize::from(end.is_some());
            self.input.consume(taken);
            if end.is_some() {
                // Some systems end lines with two characters.
                self.line.pop_if(|byte| *byte == b'\r');
                return Ok(Some(std::mem::take(&mut self.line)));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lines may be empty, contain any bytes, and end in two ways. The last one need not end. A very long one does not spoil the next.
    #[tokio::test]
    async fn any_bytes() {
        let long = vec![b'x'; MAX_LINE_BYTES + 1];
        let input = [&b"a\n\n\xff\0\r\n"[..], &long, b"\nend"].concat();
        let mut lines = Lines::new(&*input);
        for expected in [&b"a"[..], b"", b"\xff\0", &long[1..], b"end"] {
            assert!(lines.next().await.unwrap().unwrap() == expected);
        }
        assert!(lines.next().await.unwrap().is_none());
    }
}
