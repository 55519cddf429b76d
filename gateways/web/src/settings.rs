//! Settings of the whole cluster, as `gossamer config` has them. For owners of the token.

use gossamer_actions::settings::{Change, FormField};
use gossamer_proto::channel::Body;
use gossamer_proto::setting::TextSetting;
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::{json, status};
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::Session;

#[derive(Deserialize)]
pub(crate) struct Value {
    /// `None` stands for the default.
    value: Option<String>,
}

impl Page {
    /// `GET /api/settings`.
    pub(crate) async fn settings(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        session.check_owner()?;
        let settings = session.client.settings().await?;
        let mut shown: Vec<FormField> = settings.into_iter().map(FormField::of).collect();
        // Some defaults depend on the cluster.
        for setting in shown.iter_mut().filter(|setting| setting.default.is_empty()) {
            if let Some(text) = TextSetting::of_key(&setting.name) {
                self.exposure.borrow().settings.default_of(text).clone_into(&mut setting.default);
            }
        }
        Ok(json(&shown))
    }

    /// `PUT /api/settings/NAME`.
    pub(crate) async fn change_setting(
        &self,
        session: &Session,
        name: &str,
        request: Value,
    ) -> Result<Response<Body>, Refusal> {
        session.check_owner()?;
        match Change::parse(name, &request.value.unwrap_or_default())? {
            Change::Number(value) => session.client.configure(name, value).await?,
            Change::Text(setting, text) => session.client.configure_text(setting, &text).await?,
        }
        Ok(status(StatusCode::NO_CONTENT))
    }
}
