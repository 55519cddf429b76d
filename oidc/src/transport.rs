//! How requests get to a provider.

use std::sync::Arc;

use gossamer_world::network::BoxFuture;
use openidconnect::AsyncHttpClient;
use openidconnect::http::header::AUTHORIZATION;
use openidconnect::http::{HeaderValue, Method, StatusCode};
use openidconnect::url::{Host, Url};
pub use openidconnect::{HttpRequest, HttpResponse};

use crate::Error;

/// Why a request got no answer. It names the host.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct Unreachable(pub String);

/// Sends one request.
///
/// - It follows no redirect.
/// - It limits the time and the size of the answer, and decides which addresses may be reached.
pub trait Transport: Send + Sync {
    /// Returns the answer, whatever its status.
    fn send(&self, request: HttpRequest) -> BoxFuture<'_, Result<HttpResponse, Unreachable>>;
}

/// A transport for the endpoints of one issuer.
pub(crate) struct Http {
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) issuer: Url,
    /// Replaces the `Authorization` of requests for tokens.
    pub(crate) authorization: Option<HeaderValue>,
}

impl Http {
    /// Refuses a URL at which others could read or change what is sent.
    pub(crate) fn check_url(&self, url: &Url) -> Result<(), Error> {
        let is_local = |url: &Url| url.scheme() == "http" && is_loopback(url);
        if url.scheme() == "https" || (is_local(url) && is_local(&self.issuer)) {
            return Ok(());
        }
        Err(Error::NotEncrypted(format!("{}://{}", url.scheme(), url.host_str().unwrap_or_default())))
    }

    async fn send(&self, mut request: HttpRequest) -> Result<HttpResponse, Error> {
        let url = Url::parse(&request.uri().to_string()).map_err(Error::malformed)?;
        self.check_url(&url)?;
        let is_for_tokens = request.method() == Method::POST;
        if is_for_tokens && let Some(authorization) = &self.authorization {
            request.headers_mut().insert(AUTHORIZATION, authorization.clone());
        }
        let response = self.transport.send(request).await?;
        let status = response.status();
        // Whatever the body of such an answer says, it is no verdict on a person.
        if status.is_server_error() || status.is_redirection() || status == StatusCode::TOO_MANY_REQUESTS {
            return Err(Unreachable(format!("{} answered {status}", url.authority())).into());
        }
        // That is how Glewlwyd refuses both a refresh token and the client that sends it.
        if is_for_tokens && status == StatusCode::BAD_REQUEST && response.body().is_empty() {
            return Err(Error::BadRequest(status.to_string()));
        }
        let names_grant = || String::from_utf8_lossy(response.body()).contains("invalid_grant");
        if is_for_tokens && status == StatusCode::UNAUTHORIZED && !names_grant() {
            return Err(Error::Client);
        }
        Ok(response)
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = Error;
    type Future = BoxFuture<'c, Result<HttpResponse, Error>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.send(request))
    }
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(ip)) => ip.is_loopback(),
        Some(Host::Ipv6(ip)) => ip.is_loopback(),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Unused;

    impl Transport for Unused {
        fn send(&self, _: HttpRequest) -> BoxFuture<'_, Result<HttpResponse, Unreachable>> {
            unreachable!("no request is made")
        }
    }

    #[test]
    fn only_loopback_needs_no_encryption() {
        for (issuer, url, is_allowed) in [
            ("https://id.example", "https://keys.example/jwks", true),
            ("http://127.0.0.1:9000", "http://localhost:9000/token", true),
            ("http://id.example", "http://id.example/token", false),
            ("http://127.0.0.1:9000", "http://id.example/token", false),
            ("https://id.example", "http://127.0.0.1/token", false),
            ("https://id.example", "javascript:alert(1)", false),
        ] {
            let http =
                Http { transport: Arc::new(Unused), issuer: issuer.parse().unwrap(), authorization: None };
            assert_eq!(http.check_url(&url.parse().unwrap()).is_ok(), is_allowed, "{issuer} {url}");
        }
    }
}
