//! How the cluster is registered at a provider, and which of the provider's scopes and ways to authenticate it uses.

use openidconnect::core::{CoreClientAuthMethod, CoreProviderMetadata};

/// The scope that asks for a refresh token.
pub(crate) const OFFLINE_SCOPE: &str = "offline_access";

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

impl Settings {
    /// The methods that are worth a try, the standard ones first.
    pub(crate) fn list_auth_methods(&self, metadata: &CoreProviderMetadata) -> Vec<AuthMethod> {
        let listed = metadata.token_endpoint_auth_methods_supported();
        let secret = &self.client_secret;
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

    /// The usual scopes that the provider has, and the further ones.
    pub(crate) fn choose_scopes(&self, metadata: &CoreProviderMetadata) -> Vec<&str> {
        let mut scopes = match metadata.scopes_supported() {
            Some(known) => {
                let usual = ["profile", "email", OFFLINE_SCOPE, self.groups_claim.as_str()];
                usual.into_iter().filter(|scope| known.iter().any(|known| known.as_str() == *scope)).collect()
            }
            None => vec!["profile", OFFLINE_SCOPE],
        };
        scopes.extend(self.scopes.iter().map(String::as_str).filter(|scope| *scope != "openid"));
        scopes.sort_unstable();
        scopes.dedup();
        scopes
    }
}
