//! The certificate by which browsers and clients of S3, MQTT and DRiP recognize this machine, because they do not know Gossamer's keys.
//!
//! The certificate and its key are in two files that may be replaced at any time. Soon afterwards, new connections get the new certificate.
//!
//! # Layout
//! - `pem`, [`Contents`]: what is in a file; `x509`: what is in a certificate; `chain`: what a server shows; `validity`: its expiry
//! - [`Connector`], `verifier`: the certificates of other servers
//!
//! # Invariants
//! - If what is in the files cannot be used, the former certificate stays. This is logged once for each change of the files.
//! - A certificate that nobody has renewed in time is logged once a day. Clients would only report that they do not trust this machine.
//! - Both are alerts for as long as they last.

mod chain;
mod connector;
mod contents;
#[cfg(test)]
mod forms;
mod pem;
mod validity;
mod verifier;
mod x509;

use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gossamer_world::alerts::{About, Alert};
use gossamer_world::{World, small_file};
use rustls::ServerConfig;
use rustls::crypto::{CryptoProvider, ring};
use rustls::sign::SingleCertAndKey;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, sleep};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

pub use self::connector::{Connector, reload_trusted};
pub use self::contents::{ContentError, Contents};
pub use self::pem::PemError;
use self::validity::Validity;
use self::x509::Fields;
use crate::listener::HandshakeTurns;

/// Longest file that is read, in bytes. A certificate with those that have signed it takes some KiB, all public authorities 200.
pub const MAX_FILE_BYTES: usize = 1 << 20;
/// The files are read at most this often.
const READ_INTERVAL: Duration = Duration::from_secs(1);
/// How often files and expiry are checked while no client connects.
const IDLE_READ_INTERVAL: Duration = Duration::from_secs(5);
const VALIDITY_ALERT: &str = "certificate";
const RELOAD_ALERT: &str = "the certificate cannot be reloaded";
/// Time between two warnings that the certificate expires.
const WARN_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// Why a certificate cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A file cannot be read.
    #[error("{0}: {1}")]
    Io(PathBuf, io::Error),
    /// A file is longer than [`MAX_FILE_BYTES`].
    #[error("{0}: it is longer than {MAX_FILE_BYTES} bytes")]
    TooLong(PathBuf),
    /// The file has no certificate, or a damaged one.
    #[error("{0}: no certificate in PEM can be taken from it: {1}")]
    Certificate(PathBuf, ContentError),
    /// The file has no private key.
    #[error("{0}: no private key in PEM can be taken from it: {1}")]
    Key(PathBuf, ContentError),
    /// The key is of a kind that ring cannot sign with.
    #[error(
        "{0}: {1} is not supported; `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256` makes a key for a new certificate"
    )]
    KeyKind(PathBuf, String),
    /// The key belongs to none of the certificates.
    #[error("certificate and key cannot be used: the key in {key} does not match any certificate in {chain}")]
    Mismatch {
        /// The file with the certificates.
        chain: PathBuf,
        /// The file with the key.
        key: PathBuf,
    },
    /// The key belongs to an issuer in the chain.
    #[error(
        "certificate and key cannot be used: {key} is the key of the authority, and does not match the server's certificate in {chain}"
    )]
    AuthorityKey {
        /// The file with the certificates.
        chain: PathBuf,
        /// The file with the key.
        key: PathBuf,
    },
    /// No other server can be recognized.
    #[error("this machine trusts no certificates; install ca-certificates, or set SSL_CERT_FILE")]
    NothingTrusted,
    /// TLS cannot be set up.
    #[error("certificate and key cannot be used: {0}")]
    Rustls(#[from] rustls::Error),
}

/// A certificate and its key, which are reloaded when their files change.
pub struct Certificate {
    world: World,
    chain: PathBuf,
    key: PathBuf,
    current: Mutex<LoadedCertificate>,
    turns: HandshakeTurns,
}

struct LoadedCertificate {
    /// What was in the files, or why they could not be read.
    found: Result<[Vec<u8>; 2], String>,
    /// Whether `acceptor` was made from `found`, and not from earlier files.
    is_usable: bool,
    acceptor: TlsAcceptor,
    /// The validity of the certificate in use; `None` if that is not known.
    validity: Option<Validity>,
    /// When the last warning about the expiry was logged.
    warned_at: Option<Instant>,
    /// When the files were last read.
    read_at: Instant,
}

impl Certificate {
    /// Reads the files. The first one has the certificate and those that have signed it, in any order.
    pub fn open(world: &World, chain: &Path, key: &Path) -> Result<Self, CertificateError> {
        let content = [read(world, chain)?, read(world, key)?];
        let (acceptor, validity) = acceptor(world, &content, chain, key)?;
        let (warned_at, read_at) = (None, Instant::now());
        let current =
            LoadedCertificate { found: Ok(content), is_usable: true, acceptor, validity, warned_at, read_at };
        let (world, chain, key) = (world.clone(), chain.to_owned(), key.to_owned());
        let certificate =
            Certificate { world, chain, key, current: Mutex::new(current), turns: HandshakeTurns::default() };
        certificate.check_validity();
        Ok(certificate)
    }

    /// Performs the TLS handshake with a client at this address, in turns with others. The caller limits the time.
    pub async fn accept<S>(self: &Arc<Self>, from: IpAddr, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        // Boxed, because the future of a handshake is large.
        let handshake = Box::pin(self.acceptor().await.accept(stream));
        Box::pin(self.turns.run(from, handshake)).await
    }

    /// Reads the files at once, and logs the outcome.
    pub async fn reload(self: &Arc<Self>) {
        let certificate = self.clone();
        self.world.blocking.run(move || certificate.refresh()).await;
        let file = self.chain.display();
        match self.current().is_usable {
            true => tracing::info!("reloaded the certificate in {file}"),
            false => tracing::warn!("the certificate in {file} was not reloaded"),
        }
        self.check_validity();
    }

    /// Keeps the alerts up to date while no client connects. Never returns.
    pub async fn monitor(self: Arc<Self>) {
        loop {
            sleep(IDLE_READ_INTERVAL).await;
            let certificate = self.clone();
            let found = self.world.blocking.run(move || certificate.read()).await;
            if found.map_err(|error| error.to_string()) != self.current().found {
                // The other file may be about to change, too.
                sleep(READ_INTERVAL).await;
                self.acceptor().await;
            }
            self.check_validity();
        }
    }

    /// Returns the TLS acceptor for a new connection.
    async fn acceptor(self: &Arc<Self>) -> TlsAcceptor {
        if self.is_due() {
            let certificate = self.clone();
            let renew = move || {
                certificate.refresh();
                certificate.check_validity();
            };
            self.world.blocking.run(renew).await;
        }
        self.current().acceptor.clone()
    }

    /// Whether the caller has to read the files. Only one caller in each interval gets `true`.
    fn is_due(&self) -> bool {
        let mut current = self.current();
        let is_due = current.read_at.elapsed() >= READ_INTERVAL;
        if is_due {
            current.read_at = Instant::now();
        }
        is_due
    }

    /// Takes over what is in the files, if it has changed and can be used.
    fn refresh(&self) {
        let found = self.read().map_err(|error| error.to_string());
        if self.current().found == found {
            return;
        }
        let made = match &found {
            Ok(content) => {
                acceptor(&self.world, content, &self.chain, &self.key).map_err(|error| error.to_string())
            }
            Err(error) => Err(error.clone()),
        };
        let mut current = self.current();
        let was_usable = std::mem::replace(&mut current.is_usable, made.is_ok());
        current.found = found;
        match made {
            Ok((acceptor, validity)) => {
                (current.acceptor, current.validity, current.warned_at) = (acceptor, validity, None);
                if !was_usable {
                    self.world.alerts.clear(RELOAD_ALERT);
                    tracing::info!("certificate and key can be used again");
                }
            }
            Err(error) => {
                tracing::warn!(%error, "the former certificate stays");
                let next = format!("{error}; the former one stays in use, but the next start would fail");
                self.world.alerts.raise(RELOAD_ALERT, Alert::warning(About::Certificate, RELOAD_ALERT, next));
            }
        }
    }

    /// Tells the operator if clients refuse the certificate in use, or soon will.
    fn check_validity(&self) {
        let now_s = self.world.clock.unix_ms() / 1000;
        let mut current = self.current();
        let alert = current.validity.as_ref().and_then(|validity| validity.alert(&self.chain, now_s));
        let Some(alert) = alert else { return self.world.alerts.clear(VALIDITY_ALERT) };
        if current.warned_at.is_none_or(|at| at.elapsed() >= WARN_INTERVAL) {
            current.warned_at = Some(Instant::now());
            tracing::warn!("{}", alert.next);
        }
        self.world.alerts.raise(VALIDITY_ALERT, alert);
    }

    fn read(&self) -> Result<[Vec<u8>; 2], CertificateError> {
        Ok([read(&self.world, &self.chain)?, read(&self.world, &self.key)?])
    }

    fn current(&self) -> MutexGuard<'_, LoadedCertificate> {
        // A poisoned lock is harmless: every change leaves the value valid.
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn read(world: &World, path: &Path) -> Result<Vec<u8>, CertificateError> {
    let failed = |error| CertificateError::Io(path.to_owned(), error);
    match small_file::read_bytes(world, path, MAX_FILE_BYTES + 1).map_err(failed)? {
        Some(bytes) if bytes.len() > MAX_FILE_BYTES => Err(CertificateError::TooLong(path.to_owned())),
        Some(bytes) => Ok(bytes),
        None => Err(failed(io::Error::new(io::ErrorKind::NotFound, "no such file"))),
    }
}

/// The acceptor for the content of the two files, and the validity of its certificate.
fn acceptor(
    world: &World,
    content: &[Vec<u8>; 2],
    chain: &Path,
    key: &Path,
) -> Result<(TlsAcceptor, Option<Validity>), CertificateError> {
    let certified = chain::certified_key(content, chain, key, world.clock.unix_ms() / 1000)?;
    let fields = Fields::of(certified.end_entity_cert()?);
    if fields.as_ref().is_some_and(|fields| !fields.has_alternative_names) {
        tracing::warn!(
            "the certificate in {} has no subjectAltName, so browsers and many programs refuse it; make it with `openssl req -x509 \
             -addext subjectAltName=DNS:NAME,IP:ADDRESS`",
            chain.display()
        );
    }
    let config = ServerConfig::builder_with_provider(Arc::new(algorithms()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
    let validity = fields
        .map(|Fields { valid_s, has_alternative_names, .. }| Validity { valid_s, has_alternative_names });
    Ok((TlsAcceptor::from(Arc::new(config)), validity))
}

/// The algorithms of ring.
#[expect(
    deprecated,
    reason = "the provider with post-quantum algorithms would be a second large library beside ring"
)]
pub(crate) fn algorithms() -> CryptoProvider {
    ring::default_provider()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expiry is read from a certificate.
    #[test]
    fn ends() {
        let both = concat!(
            include_str!("../../cli/tests/it/drip/node.pem"),
            include_str!("../../cli/tests/it/drip/node.key")
        );
        let validity = acceptor(&World::real(), &[both.into(), both.into()], Path::new(""), Path::new(""))
            .unwrap()
            .1
            .unwrap();
        assert_eq!(*validity.valid_s.end(), 4_951_477_144);
    }
}
