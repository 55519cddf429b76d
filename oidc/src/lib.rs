//! The client of an OpenID Connect provider: the authorization code flow with PKCE, and refresh tokens. It is the only crate that uses
//! `openidconnect`, and has no socket, clock or randomness of its own.
//!
//! # Layout
//! - [`Provider`]: what is asked of a provider; [`Settings`]: how the cluster is registered there
//! - `id_token`: whether its answers count; `claims`: what they say about a person; `types`: their types in `openidconnect`
//! - [`Transport`]: how requests get there; [`Error`]: the causes of failures, in words for an operator
//!
//! # Invariants
//! - Every endpoint uses HTTPS, unless both it and the issuer are on loopback.
//! - An ID token counts only with an asymmetric signature by a key that the provider publishes, for this issuer and client, and near the
//!   present time.
//! - No error contains a secret, a code or a token.

mod claims;
mod error;
mod id_token;
mod provider;
mod settings;
mod transport;
mod types;

pub use error::Error;
pub use provider::{Attempt, Identity, Prompt, Provider, Renewal};
pub use settings::{AuthMethod, Settings};
pub use transport::{HttpRequest, HttpResponse, Transport, Unreachable};
