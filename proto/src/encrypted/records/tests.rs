use futures_util::FutureExt;
use ring::aead::AES_128_GCM;
use ring::hkdf::{HKDF_SHA256, Prk};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::*;
use crate::encrypted::cipher::{DATA, HANDSHAKE, HEADER_BYTES, KEY_UPDATE, OVERHEAD_BYTES, RECORD_BYTES};

/// Buffer sizes of two readers: one is served from the internal buffer, the other gets the records directly.
const READER_BUFFER_BYTES: [usize; 2] = [100, 100_000];

fn keys() -> Keys {
    Keys::new(&AES_128_GCM, Prk::new_less_safe(HKDF_SHA256, &[7; 32]))
}

fn record(keys: &mut Keys, kind: u8, content: &[u8]) -> Vec<u8> {
    let mut record = vec![0; content.len() + OVERHEAD_BYTES];
    record[HEADER_BYTES..][..content.len()].copy_from_slice(content);
    keys.seal(kind, &mut record);
    record
}

/// A connection that has not admitted the other side, and the bare other end. `outgoing` is what it writes with.
fn connection(outgoing: Keys) -> (Records, DuplexStream) {
    let (here, there) = duplex(1 << 20);
    (Records::new(Box::new(here), (keys(), HandshakeBuffer::new(&[])), (outgoing, &[])), there)
}

/// What a reader with this room gets of these bytes, and whether it ends without an error.
async fn read(bytes: &[u8], room: usize) -> (Vec<u8>, bool) {
    let (mut here, mut there) = connection(keys());
    here.admit();
    there.write_all(bytes).await.unwrap();
    drop(there);
    let (mut all, mut piece) = (Vec::new(), vec![0; room]);
    loop {
        match here.read(&mut piece).await {
            Ok(0) => return (all, true),
            Ok(count) => all.extend_from_slice(&piece[..count]),
            Err(_) => {
                assert!(here.read(&mut piece).await.is_err(), "an error stays");
                return (all, false);
            }
        }
    }
}

/// Reading stops at the first record that has a changed bit, or was cut off, repeated or left out. The records before it are read.
#[tokio::test]
async fn no_change_goes_unnoticed() {
    let mut keys = keys();
    let [one, two, three] = [b"one", b"two", b"and"].map(|content| record(&mut keys, DATA, content));
    let all = [&one[..], &two, &three].concat();
    for room in READER_BUFFER_BYTES {
        assert_eq!(read(&all, room).await, (b"onetwoand".to_vec(), true));
        for bit in one.len() * 8..(one.len() + two.len()) * 8 {
            let mut changed = all.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(read(&changed, room).await.0, b"one", "{bit}");
            assert_eq!(read(&all[..bit / 8], room).await.0, b"one", "{bit}");
        }
        for second in [&one, &three] {
            assert_eq!(read(&[&one[..], second, &two].concat(), room).await, (b"one".to_vec(), false));
        }
    }
}

/// The other side cannot keep a reader busy with changes of its key.
#[tokio::test]
async fn updates_are_limited() {
    for (updates, expected) in [(32, (b"one".to_vec(), true)), (33, (Vec::new(), false))] {
        let (mut keys, mut sent) = (keys(), Vec::new());
        for _ in 0..updates {
            sent.extend(record(&mut keys, HANDSHAKE, &KEY_UPDATE));
            keys.update();
        }
        sent.extend(record(&mut keys, DATA, b"one"));
        assert_eq!(read(&sent, 100).await, expected);
    }
}

/// A key is replaced when it has encrypted its share of records, and not before.
#[tokio::test]
async fn keys_change_in_time() {
    let nearly_used = || {
        let mut keys = keys();
        keys.leave(2);
        keys
    };
    let (mut here, mut there) = connection(nearly_used());
    for content in [b"one", b"two", b"and"] {
        here.write_all(content).await.unwrap();
    }
    drop(here);
    let (mut sent, mut keys) = (Vec::new(), nearly_used());
    there.read_to_end(&mut sent).await.unwrap();
    let before = [(DATA, &b"one"[..]), (DATA, b"two"), (HANDSHAKE, &KEY_UPDATE)];
    let before = before.map(|(kind, content)| record(&mut keys, kind, content)).concat();
    keys.update();
    assert_eq!(sent, [before, record(&mut keys, DATA, b"and")].concat());
}

/// However the records are split on the way, they are read, and a connection keeps only the beginning of the next one.
#[tokio::test]
async fn any_split_is_read() {
    let content: Vec<u8> = (0..40_000_u32).map(|number| (number * 7 / 3) as u8).collect();
    for room in READER_BUFFER_BYTES {
        for split in [3, 1448, RECORD_BYTES - 1, RECORD_BYTES + 1, 100_000] {
            let ((mut here, mut there), mut keys) = (connection(keys()), keys());
            here.admit();
            let sent: Vec<u8> =
                content.chunks(16_384).flat_map(|part| record(&mut keys, DATA, part)).collect();
            let (mut all, mut piece) = (Vec::new(), vec![0; room]);
            for part in sent.chunks(split) {
                there.write_all(part).await.unwrap();
                while let Some(count) = tokio::task::unconstrained(here.read(&mut piece)).now_or_never() {
                    all.extend_from_slice(&piece[..count.unwrap()]);
                }
                assert!(here.incoming_bytes() < RECORD_BYTES);
                tokio::task::yield_now().await;
            }
            assert!(all == content, "{room} {split}");
            assert_eq!(here.incoming_bytes(), 0);
        }
    }
}

/// A side that has proven nothing gets no large buffer, and cannot go on for long.
#[tokio::test]
async fn strangers_get_little() {
    for room in READER_BUFFER_BYTES {
        let ((mut here, mut there), mut piece) = (connection(keys()), vec![0; room]);
        let sent = record(&mut keys(), DATA, &[1; 5000]);
        there.write_all(&sent[..4000]).await.unwrap();
        assert!(here.read(&mut piece).now_or_never().is_none());
        assert!(here.incoming_bytes() <= 4096);
        there.write_all(&sent[4000..]).await.unwrap();
        assert_eq!(here.read(&mut piece).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
    }
}
