//! Why a request is refused, as the page shows it.

use gossamer_actions::text::web_ui::replace_commands;
use gossamer_client::mount::MountError;
use gossamer_client::parts::JoinError;
use gossamer_client::programs::SetupError;
use gossamer_client::topics::TopicsError;
use gossamer_client::{
    AskError, CopyError, DeleteError, GetError, Kind, ListError, PutError, SettingsError, StatError,
    folders::TakenError, quota,
};
use gossamer_proto::name::NameError;
use gossamer_proto::transport::channel::Body;
use hyper::header::ACCEPT;
use hyper::{Response, StatusCode};
use serde::Serialize;

use crate::answer::{json, typed};
use crate::guard::text;
use crate::html::{self, Escaped};
use crate::request_log::LoggedRequest;
use crate::route::Call;

/// What a refusal means to a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RefusalKind {
    Denied,
    SignedOut,
    Missing,
    Exists,
    Invalid,
    Busy,
    Unavailable,
}

/// A request that is not carried out. The message names the cause and the remedy.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Refusal {
    pub(crate) why: RefusalKind,
    pub(crate) status: StatusCode,
    message: String,
}

#[derive(Serialize)]
struct ErrorResponse<'a> {
    error: &'a str,
    kind: RefusalKind,
}

impl Refusal {
    pub(crate) fn new(why: RefusalKind, message: impl Into<String>) -> Self {
        let status = match why {
            RefusalKind::Denied => StatusCode::FORBIDDEN,
            RefusalKind::SignedOut => StatusCode::UNAUTHORIZED,
            RefusalKind::Missing => StatusCode::NOT_FOUND,
            RefusalKind::Exists => StatusCode::CONFLICT,
            RefusalKind::Invalid => StatusCode::BAD_REQUEST,
            RefusalKind::Busy => StatusCode::TOO_MANY_REQUESTS,
            RefusalKind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        };
        Refusal { why, status, message: message.into() }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Refusal::new(RefusalKind::Invalid, message)
    }

    pub(crate) fn denied(message: impl Into<String>) -> Self {
        Refusal::new(RefusalKind::Denied, message)
    }

    pub(crate) fn precondition_failed() -> Self {
        Refusal::invalid("the file does not match the conditions of the request")
            .with_status(StatusCode::PRECONDITION_FAILED)
    }

    pub(crate) fn missing(message: impl Into<String>) -> Self {
        Refusal::new(RefusalKind::Missing, message)
    }

    pub(crate) fn with_status(self, status: StatusCode) -> Self {
        Refusal { status, ..self }
    }

    fn of(kind: Kind, message: String) -> Self {
        match kind {
            Kind::Usage => Refusal::invalid(message),
            Kind::NotFound => Refusal::missing(message),
            Kind::Condition => Refusal::new(RefusalKind::Exists, message),
            Kind::Refused => Refusal::denied(message),
            Kind::Unavailable => Refusal::new(RefusalKind::Unavailable, message),
            Kind::Failed | Kind::Unknown => {
                Refusal::new(RefusalKind::Unavailable, message).with_status(StatusCode::INTERNAL_SERVER_ERROR)
            }
        }
    }

    /// Logs the refusal. The answer is a page for a browser that would show the answer. Programs get JSON or, for a link, plain text.
    pub(crate) fn answer_to(mut self, call: &Call) -> Response<Body> {
        self.message = replace_commands(&LoggedRequest(&call.parts).report(self.status, self.message));
        let is_shown = text(&call.parts.headers, ACCEPT)
            .is_some_and(|types| types.starts_with("text/html,") || types == "text/html");
        let mut response = match call.parts.uri.path() {
            path if is_shown && call.is_read() => self.answer_as_page(path),
            path if path.starts_with("/share/") => {
                typed("text/plain; charset=utf-8", self.message.clone().into())
            }
            _ => json(&ErrorResponse { error: &self.message, kind: self.why }),
        };
        *response.status_mut() = self.status;
        response
    }

    fn answer_as_page(&self, path: &str) -> Response<Body> {
        let title = match self.why {
            RefusalKind::SignedOut => "You are not signed in",
            RefusalKind::Denied => "This is not allowed",
            RefusalKind::Missing => "Not found",
            RefusalKind::Exists | RefusalKind::Invalid => "This address does not work",
            RefusalKind::Busy | RefusalKind::Unavailable => "Try again later",
        };
        let mut markup = format!(r#"<p class="cause">{}</p>"#, mark_code(&self.message));
        if !path.starts_with("/share/") && self.status != StatusCode::MISDIRECTED_REQUEST {
            let top = "../".repeat(path.matches('/').skip(1).count());
            let view = Escaped(if path.starts_with("/files/") { path } else { "/" });
            markup += &format!(r#"<p><a href="./{top}#{view}">Open Gossamer</a></p>"#);
        }
        html::page(title, markup)
    }
}

/// Escapes a message, and marks what it has between backticks as code.
fn mark_code(message: &str) -> String {
    let mut markup = String::new();
    let mut rest = message;
    while let Some((before, tail)) = rest.split_once('`')
        && let Some((code, after)) = tail.split_once('`')
    {
        markup += &format!("{}<code>{}</code>", Escaped(before), Escaped(code));
        rest = after;
    }
    format!("{markup}{}", Escaped(rest))
}

/// Errors of the client library say what kind they are.
macro_rules! of_client {
    ($($error:ty),*) => {
        $(impl From<$error> for Refusal {
            fn from(error: $error) -> Self {
                Refusal::of(error.kind(), error.to_string())
            }
        })*
    };
}

of_client!(CopyError, DeleteError, GetError, MountError, SettingsError, SetupError, TopicsError);

impl From<AskError> for Refusal {
    fn from(error: AskError) -> Self {
        match error {
            AskError::Failure { ref failure, .. } if error.is_gone() => {
                Refusal::invalid(&failure.message).with_status(StatusCode::GONE)
            }
            error => Refusal::of(error.kind(), error.to_string()),
        }
    }
}

impl From<ListError> for Refusal {
    fn from(error: ListError) -> Self {
        match error {
            ListError::Prefix(error) => error.into(),
            ListError::Ask(error) => error.into(),
        }
    }
}

impl From<StatError> for Refusal {
    fn from(error: StatError) -> Self {
        match error {
            StatError::Ask(error) => error.into(),
            error => Refusal::of(error.kind(), error.to_string()),
        }
    }
}

impl From<PutError> for Refusal {
    fn from(error: PutError) -> Self {
        let message = error.to_string();
        match error {
            PutError::TooLarge { .. } | PutError::Changed { .. } | PutError::Source { .. } => {
                Refusal::invalid(message)
            }
            // The page would otherwise send the file again and again.
            _ if quota::has_refused(&error) => {
                Refusal::invalid(message).with_status(StatusCode::INSUFFICIENT_STORAGE)
            }
            PutError::NoSpace { .. } => {
                Refusal::new(RefusalKind::Unavailable, message).with_status(StatusCode::INSUFFICIENT_STORAGE)
            }
            // The browser still has the bytes, and can send them again.
            PutError::Stream { .. } => Refusal::new(RefusalKind::Busy, message),
            error => Refusal::of(error.kind(), message),
        }
    }
}

impl From<JoinError> for Refusal {
    fn from(error: JoinError) -> Self {
        match error {
            JoinError::Put(error @ PutError::NoSpace { .. }) => error.into(),
            error => Refusal::of(error.kind(), error.to_string()),
        }
    }
}

impl From<TakenError> for Refusal {
    fn from(error: TakenError) -> Self {
        gossamer_actions::Error::from(error).into()
    }
}

impl From<NameError> for Refusal {
    fn from(error: NameError) -> Self {
        Refusal::invalid(error.to_string())
    }
}

impl From<gossamer_actions::Error> for Refusal {
    fn from(error: gossamer_actions::Error) -> Self {
        match error {
            _ if error.is_gone => Refusal::invalid(error.message).with_status(StatusCode::GONE),
            // Not [`RefusalKind::Exists`], because the page would offer to replace what is there.
            _ if error.is_conflict => Refusal::invalid(error.message).with_status(StatusCode::CONFLICT),
            _ if error.is_full => {
                Refusal::invalid(error.message).with_status(StatusCode::INSUFFICIENT_STORAGE)
            }
            _ => Refusal::of(error.kind, error.message),
        }
    }
}
