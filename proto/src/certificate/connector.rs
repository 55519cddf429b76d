//! Begins TLS with servers that show a certificate: receivers of hooks, Redis, and nodes of DRiP.
//!
//! # Invariants
//! - The trusted certificates are read again after [`reload_trusted`]. If they cannot be used then, the former ones stay.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use gossamer_world::World;
use gossamer_world::alerts::{About, Alert};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, InvalidMessage};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Mutex;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::verifier::Verifier;
use super::{CertificateError, Contents, algorithms, read};

/// The variable that names a file with the certificates that this machine trusts.
const FILE_VARIABLE: &str = "SSL_CERT_FILE";

/// How often the process was asked to reload.
static RELOADS: AtomicU64 = AtomicU64::new(0);

/// Makes every [`Connector`] of the process read its certificates again before its next connection.
pub fn reload_trusted() {
    RELOADS.fetch_add(1, Ordering::Relaxed);
}

/// Connects to servers whose certificates are trusted.
pub struct Connector {
    world: World,
    /// The file of `--ca`; `None` for the certificates of the machine.
    file: Option<PathBuf>,
    loaded: Mutex<Option<Loaded>>,
}

struct Loaded {
    tls: TlsConnector,
    /// The value of [`RELOADS`] before the certificates were read.
    reloads: u64,
}

impl Connector {
    /// Trusts what this machine trusts. That is read when the first connection needs it.
    pub fn of_machine(world: &World) -> Self {
        Connector { world: world.clone(), file: None, loaded: Mutex::default() }
    }

    /// Trusts the certificates in a file. The caller has read its `content`, so it may be a pipe.
    pub fn of_file(world: &World, file: &Path, content: &[u8]) -> Result<Self, CertificateError> {
        let loaded = Loaded { tls: trusting_file(file, content)?, reloads: RELOADS.load(Ordering::Relaxed) };
        Ok(Connector { world: world.clone(), file: Some(file.to_owned()), loaded: Mutex::new(Some(loaded)) })
    }

    /// Performs the handshake with a server, which has to prove that it is `host`. The caller limits the time.
    pub async fn connect<S>(&self, host: &str, stream: S) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let name =
            ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)?;
        let tls = self.current().await.map_err(io::Error::other)?;
        tls.connect(name, stream).await.map_err(explained)
    }

    /// Returns the same trust for a library that makes its own connections.
    pub async fn client_config(&self) -> Result<rustls::ClientConfig, CertificateError> {
        Ok(rustls::ClientConfig::clone(self.current().await?.config()))
    }

    async fn current(&self) -> Result<TlsConnector, CertificateError> {
        let mut loaded = self.loaded.lock().await;
        let reloads = RELOADS.load(Ordering::Relaxed);
        if let Some(loaded) = loaded.as_ref().filter(|loaded| loaded.reloads == reloads) {
            return Ok(loaded.tls.clone());
        }
        let (world, file) = (self.world.clone(), self.file.clone());
        let load = move || match file {
            Some(file) => trusting_file(&file, &read(&world, &file)?),
            None => trusting(machine_certificates(&world)?, FILE_VARIABLE),
        };
        let what = "trusted certificates cannot be reloaded";
        self.world.alerts.clear(what);
        let tls = match (self.world.blocking.run(load).await, loaded.take()) {
            (Err(error), Some(former)) => {
                tracing::warn!(%error, "the formerly trusted certificates stay");
                let next = format!("{error}; the former ones stay in use");
                self.world.alerts.raise(what, Alert::warning(About::Certificate, what, next));
                former.tls
            }
            (made, _) => made?,
        };
        Ok(loaded.insert(Loaded { tls, reloads }).tls.clone())
    }
}

/// The certificates of the system, or of [`FILE_VARIABLE`]. Other programs share these, so one that is damaged does not spoil the rest.
fn machine_certificates(world: &World) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let mut all = rustls_native_certs::load_native_certs().certs;
    // The library has read this file too, but only the blocks in strict PEM.
    if let Some(file) = std::env::var_os(FILE_VARIABLE).filter(|file| !file.is_empty()).map(PathBuf::from) {
        let read = read(world, &file).and_then(|bytes| {
            let contents = Contents::of(&bytes);
            all.extend_from_slice(&contents.certificates);
            contents.certificates().map_err(|why| CertificateError::Certificate(file, why))
        });
        match read {
            Err(error) if all.is_empty() => return Err(error),
            Err(error) => tracing::warn!(%error, "not all of {FILE_VARIABLE} is trusted"),
            Ok(_) => {}
        }
    }
    all.sort_unstable_by(|one, other| one[..].cmp(other));
    all.dedup();
    if all.is_empty() { Err(CertificateError::NothingTrusted) } else { Ok(all) }
}

fn trusting_file(file: &Path, content: &[u8]) -> Result<TlsConnector, CertificateError> {
    let all = Contents::of(content).certificates();
    trusting(all.map_err(|why| CertificateError::Certificate(file.to_owned(), why))?, "--ca")
}

fn trusting(
    all: Vec<CertificateDer<'static>>,
    setting: &'static str,
) -> Result<TlsConnector, CertificateError> {
    let config = ClientConfig::builder_with_provider(Arc::new(algorithms()))
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier::new(all, setting)))
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Replaces the names that rustls has for the usual failures by their causes.
fn explained(error: io::Error) -> io::Error {
    let why = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(rustls::CertificateError::Other(why))) => why.to_string(),
        Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)) => {
            "it answers without TLS".to_owned()
        }
        _ => return error,
    };
    io::Error::new(error.kind(), why)
}
