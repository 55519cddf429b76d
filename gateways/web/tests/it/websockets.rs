//! MQTT clients at the port of the page.

use bytes::BytesMut;
use futures_util::{SinkExt, StreamExt};
use gossamer_broker::codec::encode;
use gossamer_broker::codec::packet::{Connect, Packet, Version};
use gossamer_proto::rights::Rights;
use gossamer_proto::setting::{OPEN_TOPICS, TextSetting};
use tokio::net::TcpStream;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};

use crate::cluster::Cluster;

/// Returns the code of CONNACK, or the status of a refused handshake.
async fn connect(cluster: &Cluster, path: &str, header: (&'static str, &str), login: (&str, &str)) -> u16 {
    let mut request = format!("ws://{}{path}", cluster.pages[0]).into_client_request().unwrap();
    request.headers_mut().insert(header.0, header.1.parse().unwrap());
    let mut socket = match client_async(request, TcpStream::connect(cluster.pages[0]).await.unwrap()).await {
        Err(Error::Http(response)) => return response.status().as_u16(),
        other => other.unwrap().0,
    };
    let (user, password, version) = (Some(login.0.to_owned()), Some(login.1.to_owned().into()), Version::V3);
    let mut bytes = BytesMut::new();
    encode(
        &Packet::Connect(Box::new(Connect { version, is_clean: true, user, password, ..Connect::default() })),
        version,
        &mut bytes,
    );
    socket.send(Message::Binary(bytes.freeze())).await.unwrap();
    socket.next().await.unwrap().unwrap().into_data()[3].into()
}

/// Open topics accept a built-in login, but neither a wrong password of a key, nor another website without a key.
#[tokio::test(flavor = "multi_thread")]
async fn open_topics() {
    let cluster = Cluster::start().await;
    let key = cluster.key("lamp", &[("$topics/#", Rights::READ)]).await.to_string();
    let (built_in, mqtt) = (("DVES_USER", "DVES_PASS"), ("sec-websocket-protocol", "mqtt"));
    assert_eq!(connect(&cluster, "/mqtt", mqtt, built_in).await, 4);
    cluster.client.configure_text(TextSetting::Topics, OPEN_TOPICS).await.unwrap();
    let (own, foreign) = (format!("https://{}", cluster.pages[0]), ("origin", "http://dashboard.example"));
    for (path, header, login, expected) in [
        ("/mqtt", mqtt, built_in, 0),
        ("/", ("origin", &own), built_in, 0),
        ("/mqtt", mqtt, ("lamp", "mistyped"), 4),
        ("/mqtt", mqtt, ("lmap", &key), 4),
        ("/mqtt", foreign, built_in, 4),
        ("/mqtt", foreign, ("lamp", &key), 0),
        ("/mqtt", ("host", "dashboard.example"), built_in, 421),
        ("/mqtt", ("sec-websocket-protocol", "chat"), built_in, 400),
    ] {
        assert_eq!(connect(&cluster, path, header, login).await, expected, "{header:?}, {}", login.0);
    }
}
