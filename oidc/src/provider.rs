//! What is asked of a provider: where a browser signs in, who has signed in, and whether they still may.

use std::sync::Arc;

use data_encoding::BASE64;
use openidconnect::core::{CoreAuthPrompt, CoreAuthenticationFlow, CoreProviderMetadata};
use openidconnect::http::HeaderValue;
use openidconnect::{
    AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, IssuerUrl, Nonce, OAuth2TokenResponse,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RefreshToken, Scope, SubjectIdentifier,
};

use crate::claims::{InfoClaims, choose_groups, choose_label};
use crate::settings::OFFLINE_SCOPE;
use crate::transport::Http;
use crate::types::{Client, Tokens};
use crate::{AuthMethod, Error, Settings, Transport, id_token};

/// Serves as a code that no provider has issued, and as its verifier.
const UNKNOWN_CODE: &str = "gossamer-checks-its-client-id-and-secret-with-this";

/// The random values of one sign-in.
#[derive(Clone, Copy)]
pub struct Attempt<'a> {
    /// The ID token has to repeat it.
    pub nonce: &'a str,
    /// Of PKCE: 43 to 128 letters and digits.
    pub verifier: &'a str,
}

/// Whether a session that the browser has at the provider is enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prompt {
    /// It is.
    IfNeeded,
    /// The provider is asked to have the person sign in again.
    Always,
}

/// An account that has signed in.
pub struct Identity {
    /// Identifies it among those of this issuer.
    pub subject: String,
    /// Its user name, mail address or full name, if the provider tells. It may change, and need not be unique.
    pub label: Option<String>,
    /// The values of the claim with the groups.
    pub groups: Vec<String>,
    /// `None` if the provider issues none.
    pub refresh_token: Option<String>,
}

/// The answer to a refresh token that was accepted.
pub struct Renewal {
    /// It replaces the one that was sent, which may have stopped working, even if `groups` has failed.
    pub refresh_token: Option<String>,
    /// The values of the claim with the groups.
    pub groups: Result<Vec<String>, Error>,
}

/// A provider whose endpoints and keys were read a moment ago.
pub struct Provider {
    settings: Settings,
    metadata: CoreProviderMetadata,
    client: Client,
    http: Http,
}

impl Provider {
    /// Reads the provider's discovery document and its keys.
    pub async fn discover(settings: Settings, transport: Arc<dyn Transport>) -> Result<Provider, Error> {
        let issuer = IssuerUrl::new(settings.issuer.clone()).map_err(Error::malformed)?;
        let http = Http { transport, issuer: issuer.url().clone(), authorization: None };
        let metadata = CoreProviderMetadata::discover_async(issuer, &http).await?;
        http.check_url(metadata.authorization_endpoint().url())?;
        http.check_url(
            metadata.token_endpoint().ok_or_else(|| Error::malformed("it has no token endpoint"))?.url(),
        )?;
        let secret =
            Some(settings.client_secret.clone()).filter(|secret| !secret.is_empty()).map(ClientSecret::new);
        let client = Client::from_provider_metadata(
            metadata.clone(),
            ClientId::new(settings.client_id.clone()),
            secret,
        )
        .set_redirect_uri(RedirectUrl::new(settings.redirect_url.clone()).map_err(Error::malformed)?);
        let method = settings.auth_method;
        Provider { settings, metadata, client, http }.with_auth_method(method)
    }

    /// Returns the first method with which the provider does not refuse the client. A client may be registered for only one of them.
    pub async fn find_auth_method(mut self) -> Result<AuthMethod, Error> {
        for (tried, method) in self.settings.list_auth_methods(&self.metadata).into_iter().enumerate() {
            self = self.with_auth_method(method)?;
            match self.check_client().await {
                Ok(()) => return Ok(method),
                Err(Error::Client) => {}
                // A provider may fail at an unknown code, and work otherwise.
                Err(_) if tried == 0 => return Ok(method),
                Err(error) => return Err(error),
            }
        }
        Err(Error::Client)
    }

    /// Whether sign-ins ask for the scope `offline_access`.
    pub fn asks_for_offline_access(&self) -> bool {
        self.settings.choose_scopes(&self.metadata).contains(&OFFLINE_SCOPE)
    }

    /// Returns the URL at which a browser signs in. It comes back with `state`.
    pub fn make_sign_in_url(
        &self,
        state: &str,
        attempt: Attempt<'_>,
        prompt: Prompt,
    ) -> Result<String, Error> {
        let challenge = PkceCodeChallenge::from_code_verifier_sha256(&read_verifier(attempt)?);
        let state = CsrfToken::new(state.to_owned());
        let nonce = Nonce::new(attempt.nonce.to_owned());
        let scopes = self.settings.choose_scopes(&self.metadata);
        let mut request = self
            .client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce)
            .set_pkce_challenge(challenge);
        if prompt == Prompt::Always {
            request = request.add_prompt(CoreAuthPrompt::Login);
        }
        // Without it, providers have to ignore that scope (OpenID Connect Core, section 11).
        if scopes.contains(&OFFLINE_SCOPE) {
            request = request.add_prompt(CoreAuthPrompt::Consent);
        }
        let (url, ..) =
            request.add_scopes(scopes.into_iter().map(|scope| Scope::new(scope.to_owned()))).url();
        Ok(url.into())
    }

    /// Exchanges the code with which a browser has come back.
    pub async fn redeem_code(
        &self,
        code: &str,
        attempt: Attempt<'_>,
        now_ms: u64,
    ) -> Result<Identity, Error> {
        let request =
            self.client.exchange_code(AuthorizationCode::new(code.to_owned())).map_err(Error::malformed)?;
        let tokens = request.set_pkce_verifier(read_verifier(attempt)?).request_async(&self.http).await?;
        let nonce = Nonce::new(attempt.nonce.to_owned());
        let claims = id_token::verify(&tokens, &self.metadata, &self.settings.client_id, &nonce, now_ms)?;
        let claims = claims.ok_or_else(|| Error::malformed("it has no ID token"))?;
        let info = self.ask_user_info(&tokens, claims.subject()).await;
        let label = choose_label(info.as_ref().ok().and_then(Option::as_ref), claims);
        Ok(Identity {
            subject: claims.subject().to_string(),
            label,
            groups: choose_groups(&self.settings.groups_claim, info, Some(claims))?,
            refresh_token: tokens.refresh_token().map(|token| token.secret().clone()),
        })
    }

    /// Asks whether the account of a refresh token may still sign in. [`Error::Refused`] says that it may not.
    pub async fn refresh(&self, token: &str, subject: &str, now_ms: u64) -> Result<Renewal, Error> {
        let token = RefreshToken::new(token.to_owned());
        let request = self.client.exchange_refresh_token(&token).map_err(Error::malformed)?;
        let answer = request.request_async(&self.http).await.map_err(Error::from);
        let tokens = match answer {
            Err(Error::BadRequest(why)) => {
                Box::pin(self.check_client()).await?;
                return Err(Error::Refused(why));
            }
            answer => answer?,
        };
        let groups =
            self.read_renewed_groups(&tokens, &SubjectIdentifier::new(subject.to_owned()), now_ms).await;
        Ok(Renewal { refresh_token: tokens.refresh_token().map(|token| token.secret().clone()), groups })
    }

    /// Sends a code that was never issued. Unless the provider fails or refuses the client, it has come as far as the code.
    async fn check_client(&self) -> Result<(), Error> {
        let code = AuthorizationCode::new(UNKNOWN_CODE.to_owned());
        let request = self.client.exchange_code(code).map_err(Error::malformed)?;
        let request = request.set_pkce_verifier(PkceCodeVerifier::new(UNKNOWN_CODE.to_owned()));
        match request.request_async(&self.http).await.map_err(Error::from) {
            Err(error @ (Error::Client | Error::Unreachable(_))) => Err(error),
            _ => Ok(()),
        }
    }

    fn with_auth_method(mut self, method: AuthMethod) -> Result<Provider, Error> {
        let auth_type = if method == AuthMethod::Post { AuthType::RequestBody } else { AuthType::BasicAuth };
        self.client = self.client.set_auth_type(auth_type);
        self.http.authorization = None;
        if method == AuthMethod::UnencodedBasic {
            let credentials = format!("{}:{}", self.settings.client_id, self.settings.client_secret);
            let header = format!("Basic {}", BASE64.encode(credentials.as_bytes()));
            self.http.authorization =
                Some(HeaderValue::from_bytes(header.as_bytes()).map_err(Error::malformed)?);
        }
        Ok(self)
    }

    async fn read_renewed_groups(
        &self,
        tokens: &Tokens,
        subject: &SubjectIdentifier,
        now_ms: u64,
    ) -> Result<Vec<String>, Error> {
        let any_nonce = |_: Option<&Nonce>| Ok(());
        let claims = id_token::verify(tokens, &self.metadata, &self.settings.client_id, any_nonce, now_ms)?;
        if claims.is_some_and(|claims| claims.subject() != subject) {
            return Err(Error::Subject);
        }
        choose_groups(&self.settings.groups_claim, self.ask_user_info(tokens, subject).await, claims)
    }

    /// `None` if the provider has no such endpoint.
    async fn ask_user_info(
        &self,
        tokens: &Tokens,
        subject: &SubjectIdentifier,
    ) -> Result<Option<InfoClaims>, Error> {
        let Ok(request) = self.client.user_info(tokens.access_token().clone(), Some(subject.clone())) else {
            return Ok(None);
        };
        Ok(Some(request.request_async(&self.http).await?))
    }
}

/// `openidconnect` panics at another length.
fn read_verifier(attempt: Attempt<'_>) -> Result<PkceCodeVerifier, Error> {
    if !(43..=128).contains(&attempt.verifier.len()) {
        return Err(Error::malformed("the verifier of the sign-in has the wrong length"));
    }
    Ok(PkceCodeVerifier::new(attempt.verifier.to_owned()))
}
