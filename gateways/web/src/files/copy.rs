//! Copies and moves files and whole folders. If that is interrupted, repeating the request with `replace` finishes it. So does
//! `merge` for a move, which replaces nothing.

use gossamer_actions::copy::{Existing, Item, Mode, Plan};
use gossamer_actions::folder::{self, Made};
use gossamer_actions::other_name::{OtherNames, is_taken};
use gossamer_actions::rights::{BoundRight, find_left_behind, take_along};
use gossamer_actions::text::size;
use gossamer_actions::{Error, Outcome};
use gossamer_client::folders::is_bucket;
use gossamer_client::{Client, Silent};
use gossamer_proto::name::{self, is_folder};
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;

#[derive(Deserialize)]
pub(crate) struct Request {
    from: String,
    to: String,
    #[serde(default)]
    replace: bool,
    /// If `to` is taken, use another name.
    #[serde(default)]
    keep_both: bool,
    /// If the folder `to` exists, add to it.
    #[serde(default)]
    merge: bool,
    /// Only for a move.
    #[serde(default)]
    with_rights: bool,
}

/// A link or right that a move would leave behind.
#[derive(Serialize)]
struct LeftBehind {
    key: String,
    is_link: bool,
    name: String,
    /// False if its folder is merged with another.
    can_follow: bool,
}

/// What becomes of the source.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    Stays,
    Goes,
}

/// One copy or move.
struct Transfer<'a> {
    client: &'a Client,
    request: Request,
    source: Source,
}

/// `GET /api/left-behind`.
pub(crate) async fn list_left_behind(client: &Client, call: &Call) -> Result<Response<Body>, Refusal> {
    let item = find_item(client, call.query("from"), call.query("to")).await?;
    let shown = |right: BoundRight| LeftBehind {
        is_link: right.is_link(),
        can_follow: !right.is_merged,
        key: right.key,
        name: right.from,
    };
    Ok(json(&find_left_behind(client, &[item]).await?.into_iter().map(shown).collect::<Vec<_>>()))
}

/// `POST /api/copy` and `POST /api/move`.
pub(crate) async fn run(
    client: &Client,
    request: Request,
    source: Source,
) -> Result<Response<Body>, Refusal> {
    if (request.replace || request.merge) && request.keep_both {
        return Err(Refusal::invalid("`keep_both` goes with neither `replace` nor `merge`"));
    }
    let transfer = Transfer { client, request, source };
    if transfer.request.keep_both {
        let name = Box::pin(transfer.run_beside()).await?;
        return Ok(json(&serde_json::json!({ "name": name })));
    }
    let to = &transfer.request.to;
    match Box::pin(transfer.try_name(to)).await? {
        Attempt::Done => Ok(status(StatusCode::NO_CONTENT)),
        Attempt::Taken(refusal) => Err(refusal),
    }
}

enum Attempt {
    Done,
    /// Nothing was changed.
    Taken(Refusal),
}

impl Transfer<'_> {
    /// Takes the first name that is still free at the commit, and returns it.
    async fn run_beside(&self) -> Result<String, Refusal> {
        let mut name = self.request.to.clone();
        if is_folder(&name) { name::check_scope(&name) } else { name::check(&name) }?;
        let mut others = OtherNames::new(&name);
        if is_taken(self.client, &name).await? {
            name = others.find_next(self.client).await?;
        }
        while let Attempt::Taken(_) = Box::pin(self.try_name(&name)).await? {
            name = others.find_next(self.client).await?;
        }
        Ok(name)
    }

    async fn try_name(&self, to: &str) -> Result<Attempt, Refusal> {
        let Transfer { client, request, source } = self;
        let item = find_item(client, &request.from, to).await?;
        let existing = if request.replace { Existing::Replace } else { Existing::Keep };
        let mode = if *source == Source::Goes { Mode::Move } else { Mode::Copy };
        let plan = Plan::make(client, vec![item], mode, existing).await?;
        let with_rights = request.with_rights && *source == Source::Goes;
        let rights = if with_rights { find_left_behind(client, plan.items()).await? } else { Vec::new() };
        if is_folder(to) && !request.replace && !request.merge && !self.claim_folder(to).await? {
            return Ok(Attempt::Taken(Refusal::new(
                RefusalKind::Exists,
                format!("there is a folder {to} already"),
            )));
        }
        let mut outcome = plan.run(&Silent).await;
        if outcome.failures.count() == 0 {
            take_along(client, rights, &mut outcome.failures).await;
        } else if outcome.done.files > 0 {
            return self.explain_half_done(outcome, to).map(|()| Attempt::Done);
        }
        match outcome.into_result().map_err(Refusal::from) {
            Ok(_) => Ok(Attempt::Done),
            Err(refusal) if refusal.why == RefusalKind::Exists && !is_folder(to) => {
                Ok(Attempt::Taken(refusal))
            }
            Err(refusal) => Err(refusal),
        }
    }

    /// Adds to the failure of a folder what has become of its files.
    fn explain_half_done(&self, outcome: Outcome, to: &str) -> Result<(), Refusal> {
        let done = size::files(outcome.done.files);
        let Err(error) = outcome.into_result() else { return Ok(()) };
        let state = match self.source {
            Source::Goes => format!(
                "The move is half done: {done} arrived in {to}, and the rest is still in {}. Move it again to continue",
                self.request.from
            ),
            Source::Stays => format!("The copy is half done: {done} arrived in {to}"),
        };
        let message = format!("{state}. The cause: {}", error.message);
        Err(Error { message, ..error }.into())
    }

    /// Whether the folder is free. Those who keep both would all find the same other name, so each makes the folder first. A bucket is not
    /// made, because only its owner could do that.
    async fn claim_folder(&self, to: &str) -> Result<bool, Refusal> {
        if self.request.keep_both && !is_bucket(to) {
            return Ok(folder::make(self.client, to).await? == Made::New);
        }
        Ok(!folder::exists(self.client, to).await?)
    }
}

/// Unlike on the command line, only a name with a slash at its end is that of a folder.
async fn find_item(client: &Client, from: &str, to: &str) -> Result<Item, Refusal> {
    if is_folder(from) {
        name::check_scope(from)?;
        name::check_scope(to)?;
        if !is_folder(to) {
            return Err(Refusal::invalid(format!("a folder cannot get the name of a file; write {to}/")));
        }
    } else {
        name::check_copy(from, to)?;
    }
    let item = Item::find(client, from, to).await?;
    if item.from() == from { Ok(item) } else { Err(Refusal::missing(format!("there is no file {from}"))) }
}
