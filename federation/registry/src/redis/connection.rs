//! The connection to Redis. It is made when it is needed, and closed after any failure. The cause (a wrong password, or a former primary
//! that is now a replica) may be corrected later, and the address may then lead to another server.

use std::sync::Arc;

use redis::aio::MultiplexedConnection;
use redis::{Client, ConnectionAddr, ConnectionInfo, RedisError};
use tokio::sync::Mutex;

use super::tls::Dialer;

/// Prefix of the keys of all clusters.
const KEY_PREFIX: &str = "gossamer:cluster:";
/// The prefix in a Redis Cluster, which shards keys by their hash. Only the part between the braces is hashed, so all our keys are on one
/// server.
const SHARDED_KEY_PREFIX: &str = "gossamer:{cluster}:";
/// Two keys with different hashes, to detect a Redis Cluster: it refuses a command that names both.
const CROSS_SLOT_KEYS: [&str; 2] = ["gossamer:cluster:", "gossamer:clusters"];
/// Maximum number of redirections to another server that are followed.
const MAX_REDIRECTIONS: usize = 3;

/// A connected server, and the prefix of our keys there.
pub(super) struct ConnectedServer {
    pub(super) connection: MultiplexedConnection,
    pub(super) key: &'static str,
}

/// The address of Redis, and the connection in use.
pub(super) struct Connection {
    client: Client,
    dialer: Dialer,
    current: Mutex<Option<Arc<ConnectedServer>>>,
}

impl Connection {
    pub(super) fn new(client: Client) -> Self {
        Connection { client, dialer: Dialer::new(), current: Mutex::default() }
    }

    /// Makes a call. If it fails on an existing connection, repeats it once on a new one. The caller limits the time.
    pub(super) async fn call<T, F>(&self, call: impl Fn(Arc<ConnectedServer>) -> F) -> Result<T, RedisError>
    where
        F: Future<Output = Result<T, RedisError>>,
    {
        loop {
            let (connected, is_new) = self.connected().await?;
            let error = match call(connected.clone()).await {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            let mut current = self.current.lock().await;
            current.take_if(|current| Arc::ptr_eq(current, &connected));
            if is_new {
                return Err(error);
            }
        }
    }

    async fn connected(&self) -> Result<(Arc<ConnectedServer>, bool), RedisError> {
        let mut current = self.current.lock().await;
        if let Some(connected) = &*current {
            return Ok((connected.clone(), false));
        }
        let connected = Arc::new(self.connect().await?);
        *current = Some(connected.clone());
        Ok((connected, true))
    }

    async fn connect(&self) -> Result<ConnectedServer, RedisError> {
        let mut connection = self.dialer.for_calls(&self.client).await?;
        let mut probe = redis::cmd("EVAL");
        probe.arg("return 1").arg(CROSS_SLOT_KEYS.len()).arg(&CROSS_SLOT_KEYS);
        match probe.exec_async(&mut connection).await {
            Ok(()) => return Ok(ConnectedServer { connection, key: KEY_PREFIX }),
            Err(error) if error.code() == Some("CROSSSLOT") => {}
            Err(error) => return Err(error),
        }
        let mut redirections = 0;
        loop {
            let asked = redis::cmd("PTTL").arg(SHARDED_KEY_PREFIX).exec_async(&mut connection).await;
            let Err(error) = asked else {
                return Ok(ConnectedServer { connection, key: SHARDED_KEY_PREFIX });
            };
            let info =
                error.redirect_node().and_then(|(at, _)| redirected(self.client.get_connection_info(), at));
            let Some(info) = info.filter(|_| redirections < MAX_REDIRECTIONS) else { return Err(error) };
            redirections += 1;
            connection = self.dialer.for_calls(&Client::open(info)?).await?;
        }
    }
}

/// The server at `host:port`, or only `:port`, with the other connection settings of `info`.
fn redirected(info: &ConnectionInfo, at: &str) -> Option<ConnectionInfo> {
    let (host, port) = at.rsplit_once(':')?;
    let (host, port) = (host.trim_matches(['[', ']']), port.parse().ok()?);
    let named = |same: &str| if host.is_empty() { same.to_owned() } else { host.to_owned() };
    let addr = match info.addr() {
        ConnectionAddr::Tcp(same, _) => ConnectionAddr::Tcp(named(same), port),
        ConnectionAddr::TcpTls { host: same, insecure, tls_params, .. } => ConnectionAddr::TcpTls {
            host: named(same),
            port,
            insecure: *insecure,
            tls_params: tls_params.clone(),
        },
        _ => return None,
    };
    Some(info.clone().set_addr(addr))
}
