//! What is asked of a provider: where a browser signs in, who has signed in, and whether they still may.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use data_encoding::BASE64;
use openidconnect::core::{
    CoreAuthDisplay, CoreAuthPrompt, CoreAuthenticationFlow, CoreClientAuthMethod, CoreErrorResponseType,
    CoreGenderClaim, CoreIdTokenVerifier, CoreJsonWebKey, CoreJweContentEncryptionAlgorithm,
    CoreJwsSigningAlgorithm, CoreProviderMetadata, CoreRevocableToken, CoreRevocationErrorResponse,
    CoreTokenIntrospectionResponse, CoreTokenType,
};
use openidconnect::http::HeaderValue;
use openidconnect::{
    AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EmptyExtraTokenFields, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, IdTokenClaims, IdTokenFields, IssuerUrl, Nonce, NonceVerifier,
    OAuth2TokenResponse, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RefreshToken, Scope,
    StandardErrorResponse, StandardTokenResponse, SubjectIdentifier, UserInfoClaims,
};

use crate::claims::OtherClaims;
use crate::transport::Http;
use crate::{Error, Transport};

/// How far the clocks of provider and cluster may differ.
const MAX_SKEW: Duration = Duration::from_secs(5 * 60);
/// The scope that asks for a refresh token.
const OFFLINE_SCOPE: &str = "offline_access";
/// Serves as a code that no provider has issued, and as its verifier.
const UNKNOWN_CODE: &str = "gossamer-checks-its-client-id-and-secret-with-this";
/// The client's secret is enough to forge a symmetric signature, and every machine's disk has it.
const ALGORITHMS: [CoreJwsSigningAlgorithm; 9] = {
    use CoreJwsSigningAlgorithm::*;
    [
        RsaSsaPkcs1V15Sha256,
        RsaSsaPkcs1V15Sha384,
        RsaSsaPkcs1V15Sha512,
        RsaSsaPssSha256,
        RsaSsaPssSha384,
        RsaSsaPssSha512,
        EcdsaP256Sha256,
        EcdsaP384Sha384,
        EdDsa,
    ]
};

type Tokens = StandardTokenResponse<
    IdTokenFields<
        OtherClaims,
        EmptyExtraTokenFields,
        CoreGenderClaim,
        CoreJweContentEncryptionAlgorithm,
        CoreJwsSigningAlgorithm,
    >,
    CoreTokenType,
>;
type Client = openidconnect::Client<
    OtherClaims,
    CoreAuthDisplay,
    CoreGenderClaim,
    CoreJweContentEncryptionAlgorithm,
    CoreJsonWebKey,
    CoreAuthPrompt,
    StandardErrorResponse<CoreErrorResponseType>,
    Tokens,
    CoreTokenIntrospectionResponse,
    CoreRevocableToken,
    CoreRevocationErrorResponse,
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;
type TokenClaims = IdTokenClaims<OtherClaims, CoreGenderClaim>;
type InfoClaims = UserInfoClaims<OtherClaims, CoreGenderClaim>;

/// How the cluster is registered at a provider.
pub struct Settings {
    /// The URL that the provider gives as its issuer, letter for letter.
    pub issuer: String,
    /// The id of the client.
    pub client_id: String,
    /// Empty for a public client.
    pub client_secret: String,
    /// How the secret is sent.
    pub auth_method: AuthMethod,
    /// Where the provider sends browsers back.
    pub redirect_url: String,
    /// The name of the claim with a person's groups.
    pub groups_claim: String,
    /// Scopes to ask for beside the usual ones.
    pub scopes: Vec<String>,
}

/// How the client authenticates at the token endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthMethod {
    /// `client_secret_basic`, for which id and secret are percent-encoded (RFC 6749, section 2.3.1).
    Basic,
    /// `client_secret_post`.
    Post,
    /// `client_secret_basic` for providers that do not decode it, such as Glewlwyd and LemonLDAP::NG.
    UnencodedBasic,
}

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
        for (tried, method) in self.list_auth_methods().into_iter().enumerate() {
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
        self.choose_scopes().contains(&OFFLINE_SCOPE)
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
        let scopes = self.choose_scopes();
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
        let claims = self.verify(&tokens, &Nonce::new(attempt.nonce.to_owned()), now_ms)?;
        let claims = claims.ok_or_else(|| Error::malformed("it has no ID token"))?;
        let info = self.ask_user_info(&tokens, claims.subject()).await;
        let label = choose_label(info.as_ref().ok().and_then(Option::as_ref), claims);
        Ok(Identity {
            subject: claims.subject().to_string(),
            label,
            groups: self.choose_groups(info, Some(claims))?,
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

    /// The methods that are worth a try, the standard ones first.
    fn list_auth_methods(&self) -> Vec<AuthMethod> {
        let listed = self.metadata.token_endpoint_auth_methods_supported();
        let secret = &self.settings.client_secret;
        if secret.is_empty()
            || listed.is_some_and(|all| !all.contains(&CoreClientAuthMethod::ClientSecretBasic))
        {
            return vec![AuthMethod::Post];
        }
        let mut methods = vec![AuthMethod::Basic];
        if listed.is_some_and(|all| all.contains(&CoreClientAuthMethod::ClientSecretPost)) {
            methods.push(AuthMethod::Post);
        }
        // A provider that decodes would call the request malformed, and so not refuse a wrong secret.
        if !secret.contains('%') {
            methods.push(AuthMethod::UnencodedBasic);
        }
        methods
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
        let claims = self.verify(tokens, |_: Option<&Nonce>| Ok(()), now_ms)?;
        if claims.is_some_and(|claims| claims.subject() != subject) {
            return Err(Error::Subject);
        }
        self.choose_groups(self.ask_user_info(tokens, subject).await, claims)
    }

    /// The usual scopes that the provider has, and the further ones.
    fn choose_scopes(&self) -> Vec<&str> {
        let mut scopes = match self.metadata.scopes_supported() {
            Some(known) => {
                let usual = ["profile", "email", OFFLINE_SCOPE, self.settings.groups_claim.as_str()];
                usual.into_iter().filter(|scope| known.iter().any(|known| known.as_str() == *scope)).collect()
            }
            None => vec!["profile", OFFLINE_SCOPE],
        };
        scopes.extend(self.settings.scopes.iter().map(String::as_str).filter(|scope| *scope != "openid"));
        scopes.sort_unstable();
        scopes.dedup();
        scopes
    }

    /// Returns the claims of the ID token, if the answer has one.
    fn verify<'a>(
        &self,
        tokens: &'a Tokens,
        nonce: impl NonceVerifier,
        now_ms: u64,
    ) -> Result<Option<&'a TokenClaims>, Error> {
        let Some(token) = tokens.extra_fields().id_token() else { return Ok(None) };
        let client_id = ClientId::new(self.settings.client_id.clone());
        let verifier = CoreIdTokenVerifier::new_public_client(
            client_id,
            self.metadata.issuer().clone(),
            self.metadata.jwks().clone(),
        )
        .set_allowed_algs(ALGORITHMS)
        // The times are checked below, where the error can say by how much the clocks differ.
        .set_time_fn(|| UNIX_EPOCH.into());
        let claims = token.claims(&verifier, nonce)?;
        let now_s = i64::try_from(now_ms / 1000).unwrap_or(i64::MAX);
        let is_far = |time_s: i64| time_s.abs_diff(now_s) > MAX_SKEW.as_secs();
        let issued_s = claims.issue_time().timestamp();
        if is_far(issued_s) {
            let minutes = (issued_s.abs_diff(now_s) + 30) / 60;
            return Err(if issued_s > now_s {
                Error::ClockAhead(minutes)
            } else {
                Error::ClockBehind(minutes)
            });
        }
        let expires_s = claims.expiration().timestamp();
        if expires_s < now_s && is_far(expires_s) {
            return Err(Error::Expired);
        }
        Ok(Some(claims))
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

    /// Userinfo comes first, because some providers copy the claims of a renewed ID token from the first one. No claim means no groups.
    fn choose_groups(
        &self,
        info: Result<Option<InfoClaims>, Error>,
        token: Option<&TokenClaims>,
    ) -> Result<Vec<String>, Error> {
        let name = &self.settings.groups_claim;
        let of_token = token.and_then(|claims| claims.additional_claims().find_texts(name));
        match info {
            Ok(info) => Ok(info
                .and_then(|info| info.additional_claims().find_texts(name))
                .or(of_token)
                .unwrap_or_default()),
            Err(Error::Subject) => Err(Error::Subject),
            Err(error) => of_token.ok_or(error),
        }
    }
}

fn choose_label(info: Option<&InfoClaims>, token: &TokenClaims) -> Option<String> {
    let labels = [
        info.and_then(|info| info.preferred_username()).map(|name| name.as_str()),
        token.preferred_username().map(|name| name.as_str()),
        info.and_then(|info| info.email()).map(|email| email.as_str()),
        token.email().map(|email| email.as_str()),
        info.and_then(|info| info.name()?.get(None)).map(|name| name.as_str()),
        token.name().and_then(|name| name.get(None)).map(|name| name.as_str()),
    ];
    labels.into_iter().flatten().find(|label| !label.is_empty()).map(str::to_owned)
}

/// `openidconnect` panics at another length.
fn read_verifier(attempt: Attempt<'_>) -> Result<PkceCodeVerifier, Error> {
    if !(43..=128).contains(&attempt.verifier.len()) {
        return Err(Error::malformed("the verifier of the sign-in has the wrong length"));
    }
    Ok(PkceCodeVerifier::new(attempt.verifier.to_owned()))
}
