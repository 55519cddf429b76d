//! Settings of the whole cluster, as `gossamer config` has them. For the token and administrators.

use gossamer_actions::Error;
use gossamer_actions::settings::{Change, CopiesChange, FormField};
use gossamer_client::Kind;
use gossamer_proto::setting::Setting;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::Session;

#[derive(Deserialize)]
pub(crate) struct Value {
    /// `None` stands for the default.
    value: Option<String>,
    /// Asks for a [`Preview`], and changes nothing.
    #[serde(default)]
    dry_run: bool,
    /// Whether the user has agreed to the question of the preview.
    #[serde(default)]
    confirmed: bool,
}

/// What a change would mean. Fields are only ever added.
#[derive(Default, Serialize)]
struct Preview {
    consequences: Vec<String>,
    /// What the user has to agree to, if anything.
    question: Option<String>,
}

impl Preview {
    async fn of(session: &Session, name: &str, change: &Change) -> Result<Preview, Error> {
        let value = match change {
            Change::Number(value) if name == Setting::Copies.key() => *value,
            Change::Reset(Setting::Copies) => Setting::Copies.default_value(),
            _ => return Ok(Preview::default()),
        };
        let copies = Box::pin(CopiesChange::plan(&session.client, value)).await?;
        Ok(Preview { consequences: copies.consequences(), question: copies.question()? })
    }
}

impl Page {
    /// `GET /api/settings`.
    pub(crate) async fn settings(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        session.check_administrator().await?;
        let settings = session.client.settings().await?;
        let describe = |info| FormField::of(info, &self.exposure.borrow().settings);
        Ok(json(&settings.into_iter().map(describe).collect::<Vec<_>>()))
    }

    /// `PUT /api/settings/NAME`.
    pub(crate) async fn change_setting(
        &self,
        session: &Session,
        name: &str,
        request: Value,
    ) -> Result<Response<Body>, Refusal> {
        let change = Change::parse(name, &request.value.unwrap_or_default())?;
        let preview = Preview::of(session, name, &change).await?;
        if request.dry_run {
            return Ok(json(&preview));
        }
        if let Some(question) = preview.question.filter(|_| !request.confirmed) {
            return Err(
                Error::new(Kind::Usage, format!("this needs a confirmation: it would {question}")).into()
            );
        }
        match change {
            Change::Number(value) => session.client.configure(name, value).await?,
            Change::Reset(setting) => session.client.reset_setting(setting).await?,
            Change::Text(setting, text) => session.client.configure_text(setting, &text).await?,
        }
        Ok(status(StatusCode::NO_CONTENT))
    }
}
