//! TLS by certificate files.
//!
//! With or without TLS, a token proves that the caller is allowed to call. TLS keeps others from reading what is sent, and proves who
//! answers.

use std::net::IpAddr;
use std::sync::Arc;

use gossamer_proto::certificate::{self, Certificate};
use gossamer_proto::outside::Outside;
use gossamer_world::Stream;
use rustls::RootCertStore;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;

/// Why the certificates of the authorities cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The file has no certificate, or a damaged one.
    #[error("no certificate in PEM was found in the file of the authorities")]
    Authorities,
    /// A certificate is of a kind that is not known.
    #[error(transparent)]
    Rustls(#[from] rustls::Error),
}

/// Which certificates are shown and accepted. The default is none: plain HTTP only.
#[derive(Clone, Default)]
pub struct Tls {
    /// The certificate of this node.
    own: Option<Arc<Certificate>>,
    /// Whether a node with a certificate also answers plain HTTP.
    is_optional: bool,
    connector: Option<TlsConnector>,
}

/// A connection, encrypted or not.
pub(crate) type Io = Box<dyn Duplex>;

/// What HTTP needs of a connection.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

impl Tls {
    /// With a certificate of its `own`, a node is reached by `https://` only. `authorities` are the certificates, in PEM, that sign
    /// those of the others.
    pub fn new(own: Option<Arc<Certificate>>, authorities: Option<&[u8]>) -> Result<Self, TlsError> {
        Ok(Tls { own, is_optional: false, connector: authorities.map(connector).transpose()? })
    }

    /// With a certificate of its `own`, a node is reached by `https://`, too. It calls others by `http://` only.
    pub fn optional(own: Option<Arc<Certificate>>) -> Self {
        Tls { own, is_optional: true, connector: None }
    }

    /// Accepts an incoming connection, with a TLS handshake if one is due.
    pub(crate) async fn accept(&self, from: IpAddr, stream: Stream) -> std::io::Result<Io> {
        let Some(own) = &self.own else { return Ok(Box::new(stream)) };
        let mut stream = Outside::new(stream);
        if self.is_optional && !stream.begins_with_tls().await? {
            return Ok(Box::new(stream));
        }
        Ok(Box::new(own.accept(from, stream).await?))
    }

    /// Begins an encrypted connection to a host, which has to prove its name or address.
    pub(crate) async fn connect(&self, host: &str, stream: Stream) -> std::io::Result<Io> {
        let missing = "it is an https:// address, but the certificate that signs the others' is not given";
        let connector = self.connector.as_ref().ok_or_else(|| std::io::Error::other(missing))?;
        let name =
            ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(std::io::Error::other)?;
        Ok(Box::new(connector.connect(name, stream).await?))
    }
}

/// Accepts certificates that one of the `authorities` has signed.
fn connector(authorities: &[u8]) -> Result<TlsConnector, TlsError> {
    let mut roots = RootCertStore::empty();
    for authority in certificate::in_pem(authorities).ok_or(TlsError::Authorities)? {
        roots.add(authority)?;
    }
    Ok(certificate::connector(roots)?)
}
