//! Makes copies of old records the current ones.
//!
//! - [`Restore`]: one old record; `previous`: finds the earlier content of one file
//! - [`Plan`]: all that has changed since a moment; `changes`: lists those files; `survey`: counts them, and finds what is in their way
//! - `transient`: locks and journals, which stay deleted; `question`: what the user has to agree to
//!
//! # Invariants
//! - Undo deletes nothing.
//! - A file that is written between being listed and being restored is left alone.

mod changes;
mod previous;
mod question;
mod survey;
mod transient;

use std::future::ready;

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_client::folders::Sum;
use gossamer_client::history::{self, HistorySelection};
use gossamer_client::{Client, Condition, Info, Kind};
use gossamer_proto::history::bucket_of;
use gossamer_sync::many::{LOOKUP_CONCURRENCY, WRITE_CONCURRENCY};

pub use self::changes::{Changes, Rest, Source};
pub use self::previous::find_previous;
pub use self::question::SHORT_LIVED;
pub use self::survey::Count;
use self::survey::Survey;
use self::transient::Role;
use crate::names::{Items, is_file};
use crate::outcome::blame;
use crate::text::name::shown;
use crate::{Consequences, Error, Observer, Outcome};

/// An old record to bring back.
#[derive(Debug)]
pub struct Restore {
    /// That record.
    pub old: Info,
    /// The name that it gets. That is its own, unless the file was renamed since.
    pub name: String,
    /// The version that it replaces.
    pub current: Option<u64>,
    /// Whether a mount has removed it soon after its last write, as happens to journals and lock files.
    pub is_short_lived: bool,
    /// Whether its name did not exist at the moment. It is then the first save of that file.
    pub is_added: bool,
    /// The log entry that has ended it. 0 if it comes from a snapshot.
    pub(crate) ended_at: u64,
    /// The version of the copy, once it is written.
    pub version: Option<u64>,
}

impl Restore {
    pub(crate) fn new(old: Info, current: Option<u64>) -> Restore {
        let name = old.name.clone();
        Restore { old, name, current, is_short_lived: false, is_added: false, ended_at: 0, version: None }
    }

    /// Writes the copy, unless the name has changed since it was looked up.
    pub async fn run(&mut self, client: &Client) -> Result<(), Error> {
        let condition = Some(self.condition());
        let version = if self.name == self.old.name {
            client.restore(&self.name, self.old.version, condition).await?
        } else {
            Box::pin(client.copy_version((&self.old.name, self.old.version), &self.name, condition)).await?
        };
        self.version = Some(version);
        Ok(())
    }

    pub(crate) fn condition(&self) -> Condition {
        self.current.map_or(Condition::IfAbsent, Condition::IfVersion)
    }
}

/// What happens to the locks and journals in a folder, and to what a mount has made since the moment and soon removed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ShortLived {
    /// They stay deleted. A journal that came back would make its database take back a commit.
    LeaveOut,
    /// They come back like other files.
    BringBack,
}

/// What to undo.
pub struct Request {
    /// Full names of files and folders; `""` is everything.
    pub scopes: Vec<String>,
    /// Where the old records come from.
    pub source: Source,
    /// Which changes are undone.
    pub changes: Changes,
    /// Without a moment, only locks and journals that are recognized as such can stay deleted.
    pub short_lived: ShortLived,
}

impl Request {
    fn list_restores(&self, client: &Client, scope: &str) -> Items<'static, Restore> {
        self.source.list_restores(client, scope, self.changes)
    }

    /// A file that was named itself is never left out.
    fn leaves_out(&self, restore: &Restore, role: Role) -> bool {
        let has_moment = !matches!(self.source, Source::History(None));
        (role == Role::Transient || role == Role::Ordinary && restore.is_short_lived && has_moment)
            && self.short_lived == ShortLived::LeaveOut
            && self.scopes.binary_search(&restore.old.name).is_err()
    }
}

/// The files that come back.
pub struct Plan {
    client: Client,
    request: Request,
    survey: Survey,
}

impl Plan {
    /// Counts them. Having nothing to do is no failure, unless a folder is mistyped or has left no trace.
    pub async fn make(client: &Client, mut request: Request) -> Result<Plan, Error> {
        request.scopes.sort();
        request
            .scopes
            .dedup_by(|inner, outer| inner == outer || (!is_file(outer) && inner.starts_with(&*outer)));
        let surveys: Vec<_> =
            request.scopes.iter().map(|scope| Survey::of(client, &request, scope)).collect();
        let mut surveys = stream::iter(surveys).buffered(LOOKUP_CONCURRENCY);
        let mut survey = Survey::default();
        while let Some(one) = surveys.try_next().await? {
            survey.join(one);
        }
        drop(surveys);
        for folder in request.scopes.iter().filter(|scope| survey.count.records == 0 && !is_file(scope)) {
            if client.history(history::of(folder, HistorySelection::All)).boxed().try_next().await?.is_none()
            {
                return Err(explain_nothing_retained(client, folder).await);
            }
        }
        Ok(Plan { client: client.clone(), request, survey })
    }

    /// The files and folders that were asked for, without those that lie in another one.
    pub fn scopes(&self) -> &[String] {
        &self.request.scopes
    }

    /// How much comes back.
    pub fn count(&self) -> Count {
        self.survey.count
    }

    /// What the user has to agree to, if anything.
    pub async fn consequences(&self) -> Consequences {
        Consequences { lines: Vec::new(), question: question::find_question(self).await }
    }

    /// Counts the files that this plan leaves different from the moment.
    pub async fn count_rest(&self) -> Result<Rest, Error> {
        let mut rest = Rest::default();
        for scope in &self.request.scopes {
            if self.request.changes == Changes::Deletions {
                rest.changed += self.request.source.count_changed(&self.client, scope).await?;
            }
            if !is_file(scope) {
                rest.added += self.request.source.count_added(&self.client, scope).await?;
            }
        }
        Ok(rest)
    }

    /// Lists the short-lived files that stay deleted.
    pub fn list_left_out(&self) -> Items<'_, Restore> {
        self.list_all()
            .try_filter(|restore| ready(self.leaves_out(restore) && !restore.old.is_folder()))
            .boxed()
    }

    /// Lists the records that come back, with those of folders. One that something is in the way of is an error.
    pub fn preview(&self) -> Items<'_, Restore> {
        let wanted = self.list_all().try_filter(|restore| ready(!self.leaves_out(restore)));
        let checked = wanted.and_then(|restore| {
            let checked = self.survey.check(&restore).map_err(|error| blame(error, &[&restore.old.name]));
            ready(checked.map(|()| restore))
        });
        // Without anything counted, nobody was asked.
        if self.survey.count.records == 0 { stream::empty().boxed() } else { checked.boxed() }
    }

    /// Brings them back.
    pub async fn run(&self, observer: &impl Observer<Restore>) -> Outcome {
        let mut outcome = Outcome::default();
        outcome.run_all(self.preview(), WRITE_CONCURRENCY, |restore| self.run_step(restore, observer)).await;
        outcome
    }

    fn leaves_out(&self, restore: &Restore) -> bool {
        self.request.leaves_out(restore, self.survey.role_of(&restore.old.name))
    }

    fn list_all(&self) -> Items<'_, Restore> {
        let of_scope = |scope: String| {
            let restores = self.request.list_restores(&self.client, &scope);
            restores.map_err(move |error| error.named(Some(&scope), None))
        };
        stream::iter(self.request.scopes.clone()).flat_map(of_scope).boxed()
    }

    async fn run_step(&self, mut restore: Restore, observer: &impl Observer<Restore>) -> Result<Sum, Error> {
        let restored = Box::pin(restore.run(&self.client)).await;
        restored.map_err(|error| blame(error, &[&restore.old.name]))?;
        if !restore.old.is_folder() {
            observer.observe(&restore)?;
        }
        Ok(Sum::of(&restore.old))
    }
}

/// The error for a file or folder of which nothing can be brought back.
pub async fn explain_nothing_retained(client: &Client, name: &str) -> Error {
    // A listing of versions hides from a reader what undo retains. This one names the missing right.
    if let Err(error) = client.history_page(history::of(name, HistorySelection::Deleted)).await {
        return error.into();
    }
    let hint = hint_if_off(client, name).await;
    Error::new(Kind::NotFound, format!("{}: nothing is retained that could be restored{hint}", shown(name)))
}

/// Whether what is replaced under this name is lost.
pub async fn is_off(client: &Client, name: &str) -> bool {
    !name.is_empty() && client.bucket_history(bucket_of(name)).await.is_ok_and(|bucket| !bucket.can_undo())
}

/// The end of a message that says how to turn undo on. Empty if it is on.
pub async fn hint_if_off(client: &Client, name: &str) -> String {
    match is_off(client, name).await {
        true => {
            format!("; undo is off there, and `gossamer bucket {}/ --keep 3d` turns it on", bucket_of(name))
        }
        false => String::new(),
    }
}
