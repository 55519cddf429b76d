//! Reads certificates and private keys from a file in PEM, DER or Base64. If there are none, says what the file is instead.

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::ParsedCertificate;
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::oid::db::rfc5280::ID_KP_SERVER_AUTH;
use x509_cert::der::oid::db::rfc5911::ID_SIGNED_DATA;
use x509_cert::der::{Encode, Tag, Tagged};

use super::pem::{self, Block, PemError};
use super::x509::{Fields, nested, values};

/// Why a file does not have what was looked for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum ContentError {
    #[error(transparent)]
    Pem(#[from] PemError),
    #[error("the file is empty")]
    Empty,
    #[error("it has no -----BEGIN line")]
    Unknown,
    #[error("it has a certificate, which belongs after --cert")]
    Certificate,
    #[error("it has a private key, which belongs after --key")]
    Key,
    #[error("it has only a public key")]
    PublicKey,
    #[error("it has a signing request; use the certificate that the authority has made from it")]
    Request,
    #[error("the key is encrypted with a passphrase; `openssl pkey -in FILE -out plain.key` removes that")]
    Encrypted,
    #[error("it is a PKCS #12 archive (.pfx); `openssl pkcs12 -in FILE -nodes -out both.pem` converts it")]
    Pkcs12,
    #[error("the key is in the format of OpenSSH; `ssh-keygen -p -m PKCS8 -f FILE` converts it")]
    OpenSsh,
    #[error("its certificate is marked as not trusted for servers")]
    Rejected,
    #[error("the block at line {0} is of another kind")]
    Other(usize),
}

/// What is in a file.
#[derive(Default)]
pub struct Contents {
    pub(super) certificates: Vec<CertificateDer<'static>>,
    key: Option<PrivateKeyDer<'static>>,
    /// The first block that cannot be read.
    damage: Option<PemError>,
    /// Something that is neither a certificate nor a usable key.
    other: Option<ContentError>,
}

impl Contents {
    /// Reads the bytes of a file.
    pub fn of(bytes: &[u8]) -> Contents {
        let mut contents = Contents::default();
        if !contents.add_file(bytes) {
            // Kubernetes and many web forms show a whole file in Base64.
            let text = pem::text(bytes);
            if text.trim().is_empty() {
                contents.other = Some(ContentError::Empty);
            } else if let Some(decoded) = pem::base64(&text) {
                contents.add_file(&decoded);
            }
        }
        contents
    }

    /// All certificates, in the order of the file. A damaged block is an error, because a chain would be incomplete without it.
    pub fn certificates(self) -> Result<Vec<CertificateDer<'static>>, ContentError> {
        match self.damage {
            Some(damage) => Err(damage.into()),
            None if !self.certificates.is_empty() => Ok(self.certificates),
            None if self.key.is_some() => Err(ContentError::Key),
            None => Err(self.other.unwrap_or(ContentError::Unknown)),
        }
    }

    /// The first private key.
    pub fn key(self) -> Result<PrivateKeyDer<'static>, ContentError> {
        let rest =
            if self.certificates.is_empty() { ContentError::Unknown } else { ContentError::Certificate };
        self.key.ok_or_else(|| self.damage.map(ContentError::from).or(self.other).unwrap_or(rest))
    }

    /// Returns whether the format is known.
    fn add_file(&mut self, bytes: &[u8]) -> bool {
        if self.add_der(bytes) {
            return true;
        }
        let blocks = pem::blocks(&pem::text(bytes));
        let is_pem = !blocks.is_empty();
        for block in blocks {
            if let Err(damage) = block.and_then(|block| self.add_block(&block)) {
                self.damage.get_or_insert(damage);
            }
        }
        is_pem
    }

    fn add_block(&mut self, block: &Block) -> Result<(), PemError> {
        let whole = |is_read: bool| is_read.then_some(()).ok_or(PemError::Damaged(block.line));
        self.other = Some(match block.label.as_str() {
            _ if block.is_encrypted() => ContentError::Encrypted,
            "CERTIFICATE" | "X509CERTIFICATE" | "PKCS7" | "PRIVATEKEY" | "RSAPRIVATEKEY" | "ECPRIVATEKEY" => {
                return whole(self.add_der(&block.der()?));
            }
            "TRUSTEDCERTIFICATE" => match without_trust_settings(&block.der()?) {
                Some(der) => return whole(self.add_der(&der)),
                None => ContentError::Rejected,
            },
            "OPENSSHPRIVATEKEY" => ContentError::OpenSsh,
            label if label.ends_with("REQUEST") => ContentError::Request,
            label if label.ends_with("PUBLICKEY") => ContentError::PublicKey,
            _ => self.other.take().unwrap_or(ContentError::Other(block.line)),
        });
        Ok(())
    }

    /// Tells the formats apart by their first field. Returns whether the format is known.
    fn add_der(&mut self, der: &[u8]) -> bool {
        let Some(first) = nested(der, &[0]) else { return self.add_certificates(der) };
        if first.decode_as::<ObjectIdentifier>() == Ok(ID_SIGNED_DATA) {
            // The certificates of PKCS #7 (RFC 2315, 9.1), as authorities on Windows hand out a chain.
            return nested(der, &[1, 0, 3]).is_some_and(|all| self.add_certificates(all.value()));
        }
        if first.decode_as::<u8>() == Ok(3) {
            self.other = Some(ContentError::Pkcs12);
        } else if let Ok(key) = PrivateKeyDer::try_from(der) {
            self.key.get_or_insert_with(|| key.clone_key());
        } else if nested(der, &[1]).is_some_and(|second| second.tag() == Tag::OctetString) {
            self.other = Some(ContentError::Encrypted);
        } else {
            return self.add_certificates(der);
        }
        true
    }

    /// Adds certificates that follow one another, if there is nothing else.
    fn add_certificates(&mut self, der: &[u8]) -> bool {
        let all = values(der).into_iter().filter_map(|value| value.to_der().ok().map(CertificateDer::from));
        let all: Vec<_> =
            all.filter(|one| ParsedCertificate::try_from(one).is_ok() || Fields::of(one).is_some()).collect();
        let is_whole = !all.is_empty() && all.iter().map(|one| one.len()).sum::<usize>() == der.len();
        if is_whole {
            self.certificates.extend(all);
        }
        is_whole
    }
}

/// Removes the lists of trusted and rejected uses that OpenSSL may append to a certificate; `None` if they rule out servers.
fn without_trust_settings(der: &[u8]) -> Option<Vec<u8>> {
    let [certificate, settings] = values(der)[..] else { return Some(der.to_vec()) };
    let allows = values(settings.value()).iter().all(|list| match list.tag() {
        Tag::Sequence => values(list.value()).iter().any(|usage| usage.decode_as() == Ok(ID_KP_SERVER_AUTH)),
        tag => !tag.is_context_specific(),
    });
    certificate.to_der().ok().filter(|_| allows)
}
