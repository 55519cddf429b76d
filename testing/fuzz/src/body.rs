//! Bodies of S3 requests: chunked bodies from SDKs and forms from browsers decode to the same result however they are split into pieces,
//! and decoding returns what was encoded.

use bytes::Bytes;
use gossamer_s3::fuzz::{chunked, form};

use crate::wait;

/// The boundary of the forms.
const BOUNDARY: &str = "b";

/// The first byte chooses the length of the pieces. The other bytes are a body, and also the content of the bodies that the test makes.
pub fn run(bytes: &[u8]) {
    let Some((length, body)) = bytes.split_first() else { return };
    let length = usize::from(*length) + 1;
    let whole = || vec![Bytes::copy_from_slice(body)];
    let pieces = |body: &[u8]| body.chunks(length).map(Bytes::copy_from_slice).collect::<Vec<_>>();
    wait(async {
        assert_eq!(chunked(pieces(body)).await, chunked(whole()).await);
        assert_eq!(form(pieces(body), BOUNDARY).await, form(whole(), BOUNDARY).await);
        let trailers = vec![("x-amz-checksum-crc32".to_owned(), "AAAAAA==".to_owned())];
        assert_eq!(chunked(pieces(&in_chunks(body, length))).await, Some((body.to_vec(), trailers)));
        let text = String::from_utf8_lossy(body).into_owned();
        let has_boundary = |bytes: &[u8]| bytes.windows(5).any(|part| part == b"\r\n--b");
        if !has_boundary(body) && !has_boundary(text.as_bytes()) {
            let fields = vec![("key".to_owned(), text.clone())];
            let expected = (fields, "a; b.txt".to_owned(), body.to_vec());
            assert_eq!(form(pieces(&in_form(&text, body)), BOUNDARY).await, Some(expected));
        }
    });
}

/// Encodes content in chunks with a trailer, as SDKs send it.
fn in_chunks(content: &[u8], length: usize) -> Vec<u8> {
    let mut body = Vec::new();
    for chunk in content.chunks(length) {
        body.extend_from_slice(format!("{:x}\r\n", chunk.len()).as_bytes());
        body.extend_from_slice(chunk);
        body.extend_from_slice(b"\r\n");
    }
    body.extend_from_slice(b"0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n");
    body
}

/// Encodes a field and a file as a form, as browsers send it.
fn in_form(key: &str, content: &[u8]) -> Vec<u8> {
    let key = format!("--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\n{key}\r\n");
    let file = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a; b.txt\"\r\n\r\n";
    [key.as_bytes(), file.as_bytes(), content, b"\r\n--b--\r\n"].concat()
}
