//! The cluster's [OpenID Connect provider](gossamer_proto::provider), and signing in there. The leader makes all requests to it.

use gossamer_proto::level;
use gossamer_proto::v1::change_key::Change;
use gossamer_proto::v1::{self, provider_change, task};

use crate::{AskError, Client, Kind};

/// The provider of a cluster.
#[derive(Clone, Copy)]
pub struct Provider<'a>(pub &'a Client);

impl Provider<'_> {
    /// Returns it without its secret, if there is one. Every key may ask.
    pub async fn read(self) -> Result<Option<v1::Provider>, AskError> {
        let read = task::Kind::ReadProvider(v1::ReadProvider {});
        match self.0.query::<Box<v1::ProviderFound>>("look up the provider", read).await {
            // An older node does not understand it.
            Err(error) if error.kind() == Kind::Usage && self.0.level() < level::PROVIDER => Ok(None),
            found => Ok(found?.provider),
        }
    }

    /// Sets it, if it answers and does not refuse the client. Unless issuer and client stay the same, all bound people are suspended.
    /// Requires the token.
    pub async fn set(self, provider: v1::Provider) -> Result<(), AskError> {
        self.change("set the provider", provider_change::Kind::Set(provider)).await
    }

    /// Removes it, and suspends all bound people. Requires the token.
    pub async fn remove(self) -> Result<(), AskError> {
        self.change("remove the provider", provider_change::Kind::Remove(true)).await
    }

    /// Gives a person who was refused, and has signed in again, their rights and credentials back. Requires that person or the token.
    pub async fn resume(self, name: &str) -> Result<(), AskError> {
        self.change("end the review", provider_change::Kind::Resume(name.to_owned())).await
    }

    /// Returns the URL at which a browser signs in. Only members of the cluster may ask.
    pub async fn begin_sign_in(self, begin: v1::BeginSignIn) -> Result<String, AskError> {
        Ok(self.0.query::<v1::SignInBegun>("sign in", task::Kind::BeginSignIn(begin)).await?.url)
    }

    /// Returns the key of a new login session, as text. Only members of the cluster may ask.
    pub async fn finish_sign_in(self, finish: v1::FinishSignIn) -> Result<String, AskError> {
        Ok(self.0.query::<v1::SignInFinished>("sign in", task::Kind::FinishSignIn(finish)).await?.key)
    }

    async fn change(self, doing: &str, kind: provider_change::Kind) -> Result<(), AskError> {
        let change = Change::Provider(v1::ProviderChange { now_ms: 0, kind: Some(kind) });
        self.0.change_key_from(level::PROVIDER, doing.to_owned(), change).await
    }
}
