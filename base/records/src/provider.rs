//! The OpenID Connect provider of a cluster, and the people who are bound to its accounts (ADR 151).
//!
//! Only issuer and subject identify an account. The leader confirms each bound person regularly, and suspends one whom it cannot confirm.
//!
//! Nodes apply log entries by the limits here. So once they are released, they change only with a [`level`](crate::level).

use std::ops::RangeInclusive;

use crate::history::MINUTE_MS;
use crate::login::DAY_MS;
use crate::v1::{Binding, Provider, Suspension};

/// The path below the web UI to which the provider sends people back.
pub const CALLBACK_PATH: &str = "sign-in/callback";
/// The claim with a person's groups, unless another is given.
pub const DEFAULT_GROUPS_CLAIM: &str = "groups";
/// How often a person is confirmed, unless that is given. It leaves ten minutes of the hour for a queue of people and a change of leader.
pub const DEFAULT_CONFIRM_EVERY_MS: u64 = 50 * MINUTE_MS;
/// The shortest and longest time between two confirmations.
pub const CONFIRM_EVERY_MS: RangeInclusive<u64> = 1000..=DEFAULT_CONFIRM_EVERY_MS;
/// How long a person keeps access while the provider fails: a weekend.
pub const OUTAGE_GRACE_MS: u64 = 3 * DAY_MS;
/// How long a sign-in counts if the provider issues no refresh token.
pub const SIGN_IN_GRACE_MS: u64 = DAY_MS;
/// Longest URL, id, secret, scope and name of a claim.
pub const MAX_SETTING_BYTES: usize = 1024;
/// Maximum number of further scopes.
pub const MAX_SCOPES: usize = 16;
/// Longest subject, as OpenID Connect has it. Also the longest label, and value of a claim.
pub const MAX_NAME_BYTES: usize = 255;
/// Longest refresh token. Every node has them in memory.
pub const MAX_TOKEN_BYTES: usize = 8 << 10;

/// Why a provider cannot be stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum ProviderError {
    #[error(
        "a URL, client id, secret or claim has 1 to {MAX_SETTING_BYTES} bytes, and no control characters"
    )]
    Text,
    #[error("there are at most {MAX_SCOPES} further scopes, each without spaces")]
    Scopes,
    #[error("the time between two confirmations is 1s to 50m")]
    Interval,
}

/// Whether a subject or the value of a claim can be stored.
pub fn is_name(name: &str) -> bool {
    is_text(name) && name.len() <= MAX_NAME_BYTES
}

fn is_text(text: &str) -> bool {
    (1..=MAX_SETTING_BYTES).contains(&text.len()) && !text.contains(char::is_control)
}

impl Provider {
    /// Checks the limits. Whether its texts make sense is for the leader to say.
    pub fn check(&self) -> Result<(), ProviderError> {
        let needed = [&self.issuer, &self.client_id, &self.page_url, &self.groups_claim];
        let secret = Some(&self.client_secret).filter(|secret| !secret.is_empty());
        if !needed.into_iter().chain(secret).all(|text| is_text(text)) {
            return Err(ProviderError::Text);
        }
        if self.scopes.len() > MAX_SCOPES
            || !self.scopes.iter().all(|scope| is_text(scope) && !scope.contains(' '))
        {
            return Err(ProviderError::Scopes);
        }
        if CONFIRM_EVERY_MS.contains(&self.confirm_every_ms) { Ok(()) } else { Err(ProviderError::Interval) }
    }

    /// The URL that has to be registered at the provider.
    pub fn redirect_url(&self) -> String {
        format!("{}{CALLBACK_PATH}", self.page_url)
    }

    /// Whether the tokens that this issuer has given to this client are good for it.
    pub fn is_client(&self, issuer: &str, client_id: &str) -> bool {
        self.issuer == issuer && self.client_id == client_id
    }

    /// Returns what may be shown of it.
    pub fn without_secret(&self) -> Provider {
        Provider { client_secret: String::new(), ..self.clone() }
    }
}

impl Binding {
    /// Whether the person has no rights now.
    pub fn is_suspended(&self) -> bool {
        self.suspension() != Suspension::None || self.awaits_review
    }

    /// Says why the person has no rights now.
    pub fn explain_suspension(&self) -> Option<&'static str> {
        match self.suspension() {
            Suspension::None => self.awaits_review.then_some("has to review their credentials"),
            other => Some(other.explain()),
        }
    }

    /// When the person is suspended, unless the provider confirms them before.
    pub fn expiry_ms(&self) -> u64 {
        self.confirmed_ms.saturating_add(if self.has_refresh_token {
            OUTAGE_GRACE_MS
        } else {
            SIGN_IN_GRACE_MS
        })
    }
}

impl Suspension {
    /// A few words for people.
    pub fn explain(self) -> &'static str {
        match self {
            Suspension::None => "not suspended",
            Suspension::Refused => "refused by the provider",
            Suspension::Unconfirmed => "not confirmed by the provider",
            Suspension::NoProvider => "the provider was removed or replaced",
        }
    }
}
