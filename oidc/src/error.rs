//! Why a provider has not vouched for somebody.

use std::fmt::Display;

use gossamer_world::alerts::one_line;
use openidconnect::core::CoreErrorResponseType;
use openidconnect::{
    ClaimsVerificationError, DiscoveryError, RequestTokenError, StandardErrorResponse, UserInfoError,
};

use crate::Unreachable;

/// The cause of a failure. Texts of the provider are cut to one line.
#[derive(Clone, Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Error {
    #[error("the provider cannot be reached: {0}")]
    Unreachable(#[from] Unreachable),
    #[error("the provider has to use https://, but has the address {0}")]
    NotEncrypted(String),
    #[error("the provider names another issuer than the one that was set: {0}")]
    Issuer(String),
    #[error("the provider's ID token has the wrong audience, so it is not for this client: {0}")]
    Audience(String),
    #[error(
        "the provider's ID token has the wrong nonce, so it does not belong to this sign-in; sign in again"
    )]
    Nonce,
    #[error("the signature of the provider's ID token is not valid: {0}")]
    Signature(String),
    #[error("the provider's clock is {0} minutes ahead of the cluster's; correct the one that is wrong")]
    ClockAhead(u64),
    #[error("the provider's clock is {0} minutes behind the cluster's; correct the one that is wrong")]
    ClockBehind(u64),
    #[error("the provider's ID token has expired by the cluster's clock; check both clocks")]
    Expired,
    #[error("the provider has answered about another account than the one that was asked about")]
    Subject,
    /// Glewlwyd has the same answer for a wrong secret as for a flow that is not allowed.
    #[error(
        "the provider refuses the client id or its secret, or does not allow the client the authorization code flow with refresh tokens; \
         check the client's settings there, and run `gossamer provider set` again"
    )]
    Client,
    /// The provider's verdict on a code or refresh token.
    #[error("the provider refuses this sign-in: {0}")]
    Refused(String),
    /// An answer that may be about the code or token, or about the client.
    #[error("the provider refuses the request: {0}")]
    BadRequest(String),
    #[error("the provider has answered with an error: {0}")]
    Failed(String),
    #[error("the provider's answer is not that of OpenID Connect: {0}")]
    Malformed(String),
}

impl Error {
    pub(crate) fn malformed(why: impl Display) -> Error {
        Error::Malformed(one_line(&why.to_string()))
    }
}

impl From<DiscoveryError<Error>> for Error {
    fn from(error: DiscoveryError<Error>) -> Self {
        match error {
            DiscoveryError::Request(error) => error,
            DiscoveryError::Validation(why) => Error::Issuer(one_line(&why)),
            DiscoveryError::Parse(error) => Error::malformed(error),
            DiscoveryError::Response(_, _, why) => Error::malformed(why),
            other => Error::malformed(other),
        }
    }
}

impl From<RequestTokenError<Error, StandardErrorResponse<CoreErrorResponseType>>> for Error {
    fn from(error: RequestTokenError<Error, StandardErrorResponse<CoreErrorResponseType>>) -> Self {
        match error {
            RequestTokenError::Request(error) => error,
            // Its description is left out, because some providers repeat the token there.
            RequestTokenError::ServerResponse(answer) => match answer.error() {
                CoreErrorResponseType::InvalidGrant => Error::Refused(answer.error().to_string()),
                // LemonLDAP::NG has this for a refresh token that it has dropped.
                CoreErrorResponseType::InvalidRequest => Error::BadRequest(answer.error().to_string()),
                CoreErrorResponseType::InvalidClient | CoreErrorResponseType::UnauthorizedClient => {
                    Error::Client
                }
                other => Error::Failed(one_line(other.as_ref())),
            },
            RequestTokenError::Parse(error, _) => {
                Error::malformed(format_args!("its tokens cannot be read at `{}`", error.path()))
            }
            RequestTokenError::Other(why) => Error::malformed(why),
        }
    }
}

impl From<ClaimsVerificationError> for Error {
    fn from(error: ClaimsVerificationError) -> Self {
        match error {
            ClaimsVerificationError::InvalidIssuer(why) => Error::Issuer(one_line(&why)),
            ClaimsVerificationError::InvalidAudience(why) => Error::Audience(one_line(&why)),
            ClaimsVerificationError::InvalidNonce(_) => Error::Nonce,
            ClaimsVerificationError::SignatureVerification(why) => {
                Error::Signature(one_line(&why.to_string()))
            }
            ClaimsVerificationError::Expired(_) => Error::Expired,
            ClaimsVerificationError::InvalidSubject(_) => Error::Subject,
            other => Error::malformed(other),
        }
    }
}

impl From<UserInfoError<Error>> for Error {
    fn from(error: UserInfoError<Error>) -> Self {
        match error {
            UserInfoError::Request(error) => error,
            UserInfoError::ClaimsVerification(error) => error.into(),
            UserInfoError::Response(status, ..) => Error::Failed(format!("userinfo answered {status}")),
            other => Error::malformed(format_args!("userinfo: {other}")),
        }
    }
}
