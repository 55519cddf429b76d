//! The body and the answer of an administrative call. Those with secrets travel in an [envelope](crate::envelope).

use gossamer_client::Kind;
use gossamer_client::users::{Directory, Users};
use gossamer_proto::transport::channel::{Body, full};
use gossamer_proto::v1::user_change;
use gossamer_s3_policy::user::UserPolicy;
use hyper::{Response, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::Endpoint;
use crate::access::level;
use crate::answer::typed;
use crate::auth::{Account, USER_TTL};
use crate::body::{Content, document};
use crate::call::Call;
use crate::envelope::{self, Variant};
use crate::error::S3Error;
use crate::gateway::Gateway;

pub(super) type Answer = Result<Response<Body>, S3Error>;

/// What a call may fail to find.
#[derive(Clone, Copy)]
pub(super) enum Missing {
    User,
    Group,
    Policy,
    AccessKey,
}

impl Missing {
    pub(super) fn describe(self, name: &str) -> S3Error {
        let noun = match self {
            Missing::User => "user",
            Missing::Group => "group",
            Missing::Policy => "policy",
            Missing::AccessKey => "access key",
        };
        S3Error::new(StatusCode::NOT_FOUND, self.code(), format!("there is no {noun} {name}"))
    }

    fn code(self) -> &'static str {
        match self {
            Missing::User => "XMinioAdminNoSuchUser",
            Missing::Group => "XMinioAdminNoSuchGroup",
            Missing::Policy => "XMinioAdminNoSuchPolicy",
            Missing::AccessKey => "XMinioInvalidIAMCredentials",
        }
    }
}

/// A call whose sender may make it.
#[derive(Clone, Copy)]
pub(super) struct Exchange<'a> {
    pub(super) gateway: &'a Gateway,
    pub(super) call: &'a Call,
    pub(super) account: &'a Account,
    pub(super) endpoint: Endpoint,
}

impl<'a> Exchange<'a> {
    /// A parameter that the call needs.
    pub(super) fn parameter(self, name: &str) -> Result<&'a str, S3Error> {
        self.call.query.value(name).ok_or_else(|| invalid(format!("{name} is missing")))
    }

    /// All values of a parameter.
    pub(super) fn parameters(self, name: &str) -> Vec<&'a str> {
        self.call.query.pairs().filter(|(known, _)| *known == name).map(|(_, value)| value).collect()
    }

    pub(super) async fn directory(self) -> Result<Directory, S3Error> {
        Ok(Users(self.gateway.accounts.member()).list().await?)
    }

    /// Reads a body in an envelope.
    pub(super) async fn open<T: DeserializeOwned + Send + 'static>(
        self,
        content: Content,
    ) -> Result<T, S3Error> {
        let secret = self.account.secret.clone();
        let read = move |sealed: &[u8]| {
            read_json(&envelope::open(&secret, sealed).map_err(|error| invalid(error.to_string()))?)
        };
        document(self.gateway, self.call, content, read).await
    }

    /// Answers in an envelope, of the variant that MinIO uses and every client reads.
    pub(super) async fn seal(self, answer: Value) -> Answer {
        let (secret, random) = (self.account.secret.clone(), self.gateway.world.random.clone());
        let seal = move || {
            envelope::seal_as(Variant::Argon2Aes, &secret, answer.to_string().as_bytes(), &*random)
                .map_err(S3Error::internal)
        };
        Ok(Response::new(full(self.gateway.parse(self.call, seal).await?.into())))
    }

    /// Returns a policy, unless any part of it would not be obeyed.
    pub(super) async fn check_policy(self, text: String) -> Result<String, S3Error> {
        let check = move || match UserPolicy::check_for_level(&text) {
            Ok(needed) => Ok((text, needed)),
            Err(error) => {
                Err(S3Error::new(StatusCode::BAD_REQUEST, "XMinioMalformedIAMPolicy", error.to_string()))
            }
        };
        let (text, needed) = self.gateway.parse(self.call, check).await?;
        level::require(self.gateway.accounts.member(), needed).await?;
        Ok(text)
    }

    /// Makes a change in the sender's name, and waits until no gateway uses what was true before.
    pub(super) async fn change(self, change: user_change::Kind, missing: Missing) -> Result<(), S3Error> {
        let conflict = match change {
            user_change::Kind::RemovePolicy(_) => "XMinioIAMPolicyInUse",
            user_change::Kind::ChangeGroup(_) => "XMinioAdminGroupNotEmpty",
            user_change::Kind::AddAccessKey(_) => "XMinioIAMServiceAccountNotAllowed",
            _ => "XMinioInvalidIAMCredentials",
        };
        let changed =
            Users(&self.account.client).change("change users and policies".to_owned(), change).await;
        changed.map_err(|error| match error.kind() {
            Kind::NotFound => S3Error::new(StatusCode::NOT_FOUND, missing.code(), error.to_string()),
            Kind::Condition => S3Error::new(StatusCode::BAD_REQUEST, conflict, error.to_string()),
            Kind::Usage => invalid(error.to_string()),
            _ => error.into(),
        })?;
        tokio::time::sleep(USER_TTL).await;
        Ok(())
    }
}

pub(super) fn read_json<T: DeserializeOwned>(body: &[u8]) -> Result<T, S3Error> {
    serde_json::from_slice(body).map_err(|error| invalid(format!("the request is not understood: {error}")))
}

/// An answer without an envelope.
pub(super) fn plain(answer: &Value) -> Response<Body> {
    typed("application/json", answer.to_string().into())
}

pub(super) fn invalid(message: impl Into<String>) -> S3Error {
    S3Error::new(StatusCode::BAD_REQUEST, "XMinioAdminInvalidArgument", message)
}
