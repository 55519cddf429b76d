//! The client of an OpenID Connect provider: the authorization code flow with PKCE, and refresh tokens. It is the only crate that uses
//! `openidconnect`, and has no socket, clock or randomness of its own.
//!
//! # Layout
//! - [`Provider`]: what is asked of a provider; `claims`: what its answers say about a person
//! - [`Transport`]: how requests get there; [`Error`]: the causes of failures, in words for an operator
//!
//! # Invariants
//! - Every endpoint uses HTTPS, unless both it and the issuer are on loopback.
//! - An ID token counts only with an asymmetric signature by a key that the provider publishes, for this issuer and client, and near the
//!   present time.
//! - No error contains a secret, a code or a token.

mod claims;
mod error;
mod provider;
mod transport;

pub use error::Error;
pub use provider::{Attempt, AuthMethod, Identity, Prompt, Provider, Renewal, Settings};
pub use transport::{HttpRequest, HttpResponse, Transport, Unreachable};
