//! The leader's connections to the provider.
//!
//! # Invariants
//! - Only the host that the token has named may be a machine of the cluster. For other hosts that the provider names, the rules of hooks hold.

use std::sync::Arc;
use std::time::Duration;

use gossamer_oidc::{
    AuthMethod, Error, HttpRequest, HttpResponse, Provider, Settings, Transport, Unreachable,
};
use gossamer_proto::v1;
use gossamer_world::network::BoxFuture;
use http_body_util::Full;
use tokio::time::timeout;

use crate::context::NodeContext;
use crate::outbound::reach::Reach;
use crate::outbound::{HttpSender, Schemes, Url};

/// Longest answer. Sets of keys and long lists of groups have some dozen KiB.
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// How long one request may take. It is long, because a refresh token whose answer is given up may be lost.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

const SCHEMES: Schemes = Schemes {
    known: Schemes::HTTP,
    if_other: "the URL of a provider begins with https://",
    if_user: "the URL of a provider cannot contain a user or password",
};

/// Keeps the trusted certificates between requests.
pub(in crate::lead) struct Senders {
    to_issuer: HttpSender,
    to_others: HttpSender,
}

impl Senders {
    pub(in crate::lead) fn new(node: &Arc<NodeContext>) -> Arc<Self> {
        Arc::new(Senders {
            to_issuer: HttpSender::new(node, Reach::Provider),
            to_others: HttpSender::new(node, Reach::of_hooks()),
        })
    }

    /// Reads the endpoints and keys of a provider. Nothing is kept, so a change of keys takes effect at once.
    pub(super) async fn discover(self: &Arc<Self>, stored: &v1::Provider) -> Result<Provider, Error> {
        let issuer_host = Url::parse(&stored.issuer, &SCHEMES).map_err(Unreachable)?.host;
        let settings = Settings {
            issuer: stored.issuer.clone(),
            client_id: stored.client_id.clone(),
            client_secret: stored.client_secret.clone(),
            auth_method: match stored.auth_method() {
                v1::ClientAuthMethod::Basic => AuthMethod::Basic,
                v1::ClientAuthMethod::Post => AuthMethod::Post,
                v1::ClientAuthMethod::UnencodedBasic => AuthMethod::UnencodedBasic,
            },
            redirect_url: stored.redirect_url(),
            groups_claim: stored.groups_claim.clone(),
            scopes: stored.scopes.clone(),
        };
        Box::pin(Provider::discover(settings, Arc::new(Route { senders: self.clone(), issuer_host }))).await
    }
}

struct Route {
    senders: Arc<Senders>,
    issuer_host: String,
}

impl Route {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, String> {
        let (head, body) = request.into_parts();
        let url = Url::parse(&head.uri.to_string(), &SCHEMES)?;
        let mut request =
            url.request(head.method).body(Full::new(body.into())).map_err(|error| error.to_string())?;
        request.headers_mut().extend(head.headers);
        let is_issuer = url.host.eq_ignore_ascii_case(&self.issuer_host);
        let sender = if is_issuer { &self.senders.to_issuer } else { &self.senders.to_others };
        let answer = timeout(REQUEST_TIMEOUT, sender.call(&url, request, MAX_ANSWER_BYTES)).await;
        answer.map_err(|_| format!("{} did not answer within {REQUEST_TIMEOUT:?}", url.addr))?
    }
}

impl Transport for Route {
    fn send(&self, request: HttpRequest) -> BoxFuture<'_, Result<HttpResponse, Unreachable>> {
        Box::pin(async move { self.call(request).await.map_err(Unreachable) })
    }
}
