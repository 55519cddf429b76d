//! Our records against those of rustls, which is the other side of each session here.

use futures_util::FutureExt;
use gossamer_world::Stream;
use rustls::SupportedCipherSuite;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::*;

/// A session in which one side is ours, and the other is rustls alone, with only this cipher.
async fn session(suite: SupportedCipherSuite, is_client: bool) -> (Records, TlsStream<Stream>) {
    let (ours, theirs) = (Tls::new(&MachineKey::draw(), true), Tls::new(&MachineKey::draw(), true).own);
    let provider = Arc::new(CryptoProvider { cipher_suites: vec![suite], ..(*provider()).clone() });
    let any_key = Arc::new(AnyKey(provider.signature_verification_algorithms));
    let (here, there) = duplex(300_000);
    let (here, there): (Stream, Stream) = (Box::new(here), Box::new(there));
    let (mut here, there) = if is_client {
        let server = ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]).unwrap();
        let mut server = server.with_client_cert_verifier(any_key).with_cert_resolver(theirs);
        server.send_tls13_tickets = 0;
        let connecting = async {
            let mut session = ours.connect(here).await.unwrap();
            session.stream.flush().await.unwrap();
            session
        };
        let (here, there) = tokio::join!(connecting, TlsAcceptor::from(Arc::new(server)).accept(there));
        (here.stream, there.unwrap().into())
    } else {
        let client = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]).unwrap();
        let client =
            client.dangerous().with_custom_certificate_verifier(any_key).with_client_cert_resolver(theirs);
        let connecting = TlsConnector::from(Arc::new(client)).connect("lab".try_into().unwrap(), there);
        let (here, there) = tokio::join!(ours.accept(here, &[]), connecting);
        (here.unwrap().stream, there.unwrap().into())
    };
    here.admit();
    (here, there)
}

async fn pass(from: &mut (impl AsyncWrite + Unpin), to: &mut (impl AsyncRead + Unpin), length: usize) {
    let sent: Vec<u8> = (0..length).map(|number| (number * 7 / 3) as u8).collect();
    let mut arrived = vec![0; length];
    let sending = async {
        from.write_all(&sent).await?;
        from.flush().await
    };
    tokio::try_join!(sending, to.read_exact(&mut arrived)).unwrap();
    assert!(arrived == sent, "{length}");
}

/// In either role and with either cipher, both directions carry every length, change their keys, and end as TLS 1.3 specifies.
#[tokio::test]
async fn rustls_agrees() {
    for suite in [TLS13_AES_128_GCM_SHA256, TLS13_CHACHA20_POLY1305_SHA256] {
        for is_client in [true, false] {
            let (mut ours, mut theirs) = session(suite, is_client).await;
            for length in [1, 16_383, 16_384, 16_385, 49_152, 700_000] {
                pass(&mut ours, &mut theirs, length).await;
                pass(&mut theirs, &mut ours, length).await;
                // Also asks our side for a new key.
                match &mut theirs {
                    TlsStream::Client(stream) => stream.get_mut().1.refresh_traffic_keys(),
                    TlsStream::Server(stream) => stream.get_mut().1.refresh_traffic_keys(),
                }
                .unwrap();
            }
            ours.shutdown().await.unwrap();
            // rustls fails if the end is not announced.
            assert_eq!(theirs.read(&mut [0]).await.unwrap(), 0);
            theirs.get_mut().1.send_close_notify();
            theirs.flush().await.unwrap();
            assert_eq!(ours.read(&mut [0]).await.unwrap(), 0);
        }
    }
}

/// After its hello a client sends nothing until it has data, so that it sends only two packets to open a connection.
#[tokio::test]
async fn the_last_messages_go_with_the_first_data() {
    let tls = Tls::new(&MachineKey::draw(), true);
    let ((here, mut near), (mut far, there)) = (duplex(4096), duplex(4096));
    let relay = async {
        let mut packet = [0; 4096];
        let count = near.read(&mut packet).await.unwrap();
        far.write_all(&packet[..count]).await.unwrap();
        let count = far.read(&mut packet).await.unwrap();
        near.write_all(&packet[..count]).await.unwrap();
    };
    let mut client = tokio::select! {
        (client, ()) = join(tls.connect(Box::new(here)), relay) => client.unwrap().stream,
        _ = tls.accept(Box::new(there), &[]) => unreachable!("the server waits for the last messages"),
    };
    assert!(near.read_u8().now_or_never().is_none());
    client.write_all(b"proof").await.unwrap();
    assert!(near.read_u8().now_or_never().is_some());
}

/// A side that sends more than any handshake needs is cut off, also if each of its records is allowed.
#[tokio::test]
async fn a_handshake_is_short() {
    let (here, mut there) = duplex(1 << 20);
    let beginning = [22, 3, 1, 0, 4, 1, 0, 0xf0, 0];
    there.write_all(&[&beginning[..], &[22, 3, 1, 0, 1, 0].repeat(1000)].concat()).await.unwrap();
    let accepted = Tls::new(&MachineKey::draw(), true).accept(Box::new(here), &[]).await;
    assert!(matches!(accepted, Err(TlsError::Io(error)) if error.kind() == io::ErrorKind::InvalidData));
}
