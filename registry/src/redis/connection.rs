//! The connection to Redis. It is made when it is needed, and closed after any failure. The cause (a wrong password, or a former primary
//! that is now a replica) may be corrected later, and the address may then lead to another server.

use std::sync::Arc;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, ConnectionAddr, ConnectionInfo, RedisError};
use tokio::sync::Mutex;

use super::ANSWER;

/// Prefix of the keys of all clusters.
const KEY: &str = "gossamer:cluster:";
/// The prefix in a Redis Cluster, which shards keys by their hash. Only the part between the braces is hashed, so all our keys are on one
/// server.
const KEY_TOGETHER: &str = "gossamer:{cluster}:";
/// Two keys with different hashes, to detect a Redis Cluster: it refuses a command that names both.
const APART: [&str; 2] = ["gossamer:cluster:", "gossamer:clusters"];
/// Maximum number of redirections to another server that are followed.
const REDIRECTIONS: usize = 3;

/// A connected server, and the prefix of our keys there.
pub(super) struct Connected {
    pub(super) connection: MultiplexedConnection,
    pub(super) key: &'static str,
}

/// The address of Redis, and the connection in use.
pub(super) struct Connection {
    client: Client,
    config: AsyncConnectionConfig,
    current: Mutex<Option<Arc<Connected>>>,
}

impl Connection {
    pub(super) fn new(client: Client) -> Self {
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(ANSWER))
            .set_response_timeout(Some(ANSWER));
        Connection { client, config, current: Mutex::default() }
    }

    /// Makes a call. If it fails on an existing connection, repeats it once on a new one. The caller limits the time.
    pub(super) async fn call<T, F>(&self, call: impl Fn(Arc<Connected>) -> F) -> Result<T, RedisError>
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

    async fn connected(&self) -> Result<(Arc<Connected>, bool), RedisError> {
        let mut current = self.current.lock().await;
        if let Some(connected) = &*current {
            return Ok((connected.clone(), false));
        }
        let connected = Arc::new(self.connect().await?);
        *current = Some(connected.clone());
        Ok((connected, true))
    }

    async fn connect(&self) -> Result<Connected, RedisError> {
        let mut connection = self.client.get_multiplexed_async_connection_with_config(&self.config).await?;
        let mut apart = redis::cmd("EVAL");
        apart.arg("return 1").arg(APART.len()).arg(&APART);
        match apart.exec_async(&mut connection).await {
            Ok(()) => return Ok(Connected { connection, key: KEY }),
            Err(error) if error.code() == Some("CROSSSLOT") => {}
            Err(error) => return Err(error),
        }
        let mut redirections = 0;
        loop {
            let asked = redis::cmd("PTTL").arg(KEY_TOGETHER).exec_async(&mut connection).await;
            let Err(error) = asked else { return Ok(Connected { connection, key: KEY_TOGETHER }) };
            let place =
                error.redirect_node().and_then(|(at, _)| elsewhere(self.client.get_connection_info(), at));
            let Some(place) = place.filter(|_| redirections < REDIRECTIONS) else { return Err(error) };
            redirections += 1;
            connection =
                Client::open(place)?.get_multiplexed_async_connection_with_config(&self.config).await?;
        }
    }
}

/// The server at `host:port`, or only `:port`, with the other connection settings of `place`.
fn elsewhere(place: &ConnectionInfo, at: &str) -> Option<ConnectionInfo> {
    let (host, port) = at.rsplit_once(':')?;
    let (host, port) = (host.trim_matches(['[', ']']), port.parse().ok()?);
    let named = |same: &str| if host.is_empty() { same.to_owned() } else { host.to_owned() };
    let addr = match place.addr() {
        ConnectionAddr::Tcp(same, _) => ConnectionAddr::Tcp(named(same), port),
        ConnectionAddr::TcpTls { host: same, insecure, tls_params, .. } => ConnectionAddr::TcpTls {
            host: named(same),
            port,
            insecure: *insecure,
            tls_params: tls_params.clone(),
        },
        _ => return None,
    };
    Some(place.clone().set_addr(addr))
}
