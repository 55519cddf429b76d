//! Decides whether the certificate of another server is trusted, and says in plain words why not.
//!
//! rustls checks chains, names and signatures. There is one addition, as in OpenSSL: a self-signed certificate that is itself among the
//! trusted ones needs no chain. It may then be marked as an authority and have its host as the common name, as `openssl req -x509` makes it.
//!
//! # Invariants
//! - Dates, purpose and host are checked for every certificate, and the server proves that it has the key.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};

use super::algorithms;
use super::x509::Fields;

/// Why the certificate of a server is refused.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Distrust {
    #[error("its certificate is self-signed, and not trusted here; add it to the file of {0}")]
    SelfSigned(&'static str),
    #[error(
        "its certificate is signed by an authority that is not trusted here; add that to the file of {0}"
    )]
    UnknownIssuer(&'static str),
    #[error("its certificate expired {0} hours ago by the clock of this machine")]
    Expired(u64),
    #[error("its certificate is not valid yet: it begins in {0} minutes by the clock of this machine")]
    Early(u64),
    #[error("its certificate is not for servers: extendedKeyUsage lacks serverAuth")]
    Purpose,
    #[error("its certificate is for another host than {0}")]
    OtherHost(String),
    #[error(
        "its certificate {flaw}; make it again with `openssl req -x509 -key KEY -CA CA.pem -CAkey CA.key -days 365 -subj /CN=server \
             -addext basicConstraints=CA:FALSE -addext subjectAltName={name}`"
    )]
    Form { flaw: &'static str, name: String },
    #[error(transparent)]
    Other(#[from] Error),
}

#[derive(Debug)]
pub(super) struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
    /// The option or variable that names the trusted certificates.
    setting: &'static str,
}

impl Verifier {
    pub(super) fn new(trusted: Vec<CertificateDer<'static>>, setting: &'static str) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        Verifier { trusted, roots, algorithms: algorithms().signature_verification_algorithms, setting }
    }

    pub(super) fn verify(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Distrust> {
        let by_chain = ParsedCertificate::try_from(own).and_then(|parsed| {
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &self.roots,
                issuers,
                now,
                self.algorithms.all,
            )?;
            verify_server_name(&parsed, host)
        });
        let Err(error) = by_chain else { return Ok(()) };
        let Some(fields) = Fields::of(own) else { return Err(error.into()) };
        check_use(&fields, now)?;
        if fields.is_version_1 {
            return Err(form("is of X.509 version 1, which has no subjectAltName", host));
        }
        if fields.is_self_issued() && self.trusted.contains(own) {
            let parsed = ParsedCertificate::try_from(own)?;
            let is_named = match fields.has_alternative_names {
                true => verify_server_name(&parsed, host).is_ok(),
                false => fields.common_name().is_some_and(|name| name.eq_ignore_ascii_case(&host.to_str())),
            };
            return is_named.then_some(()).ok_or_else(|| Distrust::OtherHost(host.to_str().into_owned()));
        }
        Err(self.explain(error, &fields, host))
    }

    /// Repeats no text of the certificate: the owner of a hook sees this, and may not be able to reach the server.
    fn explain(&self, error: Error, fields: &Fields, host: &ServerName<'_>) -> Distrust {
        match error {
            Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. }) => {
                match fields.has_alternative_names {
                    true => Distrust::OtherHost(host.to_str().into_owned()),
                    false => form("has no subjectAltName", host),
                }
            }
            _ if fields.is_self_issued() => Distrust::SelfSigned(self.setting),
            _ if fields.is_authority => form("is marked as that of an authority (CA:TRUE)", host),
            Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
                Distrust::UnknownIssuer(self.setting)
            }
            error => error.into(),
        }
    }
}

/// Checks that a server may use the certificate now.
fn check_use(fields: &Fields, now: UnixTime) -> Result<(), Distrust> {
    let (from_s, until_s) = (*fields.valid_s.start(), *fields.valid_s.end());
    match now.as_secs() {
        now_s if now_s > until_s => Err(Distrust::Expired((now_s - until_s) / 3600)),
        now_s if now_s < from_s => Err(Distrust::Early((from_s - now_s).div_ceil(60))),
        _ if !fields.is_for_servers => Err(Distrust::Purpose),
        _ => Ok(()),
    }
}

fn form(flaw: &'static str, host: &ServerName<'_>) -> Distrust {
    let kind = if matches!(host, ServerName::IpAddress(_)) { "IP" } else { "DNS" };
    Distrust::Form { flaw, name: format!("{kind}:{}", host.to_str()) }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.verify(own, issuers, host, now) {
            Ok(()) => Ok(ServerCertVerified::assertion()),
            Err(why) => Err(CertificateError::Other(OtherError(Arc::new(why))).into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, own, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, own, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
