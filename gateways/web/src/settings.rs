//! Settings of the whole cluster, as `gossamer config` has them. For the token and administrators.

use gossamer_actions::settings::{Change, FormField};
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::Session;

#[derive(Deserialize)]
pub(crate) struct Value {
    /// `None` stands for the default.
    value: Option<String>,
    #[serde(flatten)]
    confirmation: Confirmation,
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
        let consequences = Box::pin(change.assess(&session.client)).await?;
        let apply = async {
            Box::pin(change.apply(&session.client)).await?;
            Ok(status(StatusCode::NO_CONTENT))
        };
        request.confirmation.run(consequences, apply).await
    }
}
