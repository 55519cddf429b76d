//! `gossamer sync SOURCE TARGET`
//!
//! - [`direction`]: which side is local
//! - [`consent`]: asks before `--delete` deletes
//! - [`watch`]: goes on with what changes

mod consent;
mod direction;
mod watch;

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use gossamer_client::Client;
use gossamer_proto::typed::for_shell;

use self::direction::{SyncRoute, is_marked};
use super::client;
use crate::args::{Common, Sync};
use crate::failure::{FAILED, Failure, NOT_FOUND};
use crate::look_alike;
use crate::many::Failures;
use crate::show::progress::Bar;
use crate::tree::carry_out::Direction;
use crate::tree::compare::Plan;
use crate::tree::seen::Seen;
use crate::tree::{Options, Pair, survey};

/// The two sides, and how they are made equal.
struct Sides<'a> {
    common: &'a Common,
    sync: &'a Sync,
    options: &'a Options,
    client: Client,
    direction: Direction,
    pair: Pair,
}

pub(super) async fn run(common: &Common, sync: Sync) -> Result<(), Failure> {
    let SyncRoute { direction, pair, cluster } = SyncRoute::new(&sync.source, &sync.target)?;
    let common = &Common { cluster, ..common.clone() };
    let options = Options {
        watched: sync.watch.then(Seen::default),
        ..Options::of(common, &sync.choice, sync.delete)?
    };
    if direction == Direction::ToStore {
        check_source(&sync.source)?;
    }
    consent::to_all_of_this_machine(common, &sync, &pair).await?;
    let client = client(common).await?;
    let sides = Sides { common, sync: &sync, options: &options, client, direction, pair };
    if sync.watch {
        return Box::pin(watch::keep_equal(&sides)).await;
    }
    let mut failures = Failures::default();
    let plan = sides.compare(true, &mut failures).await?;
    sides.carry_out(plan, failures).await
}

impl Sides<'_> {
    /// Compares everything. Deletions that may not be intended need consent; the user is asked only if `may_ask`.
    async fn compare(&self, may_ask: bool, failures: &mut Failures) -> Result<Plan, Failure> {
        let Sides { common, sync, options, client, direction, pair } = self;
        let looking = Bar::looking(common.quiet);
        let plan = match direction {
            Direction::ToStore => survey::to_store(client, pair, options, failures).await?,
            Direction::ToHere => survey::to_here(client, pair, options, failures)
                .await
                .map_err(|failure| not_in_the_store(failure, &sync.source))?,
        };
        drop(looking);
        consent::to(common, sync, may_ask, *direction, pair, &plan).await?;
        Ok(plan)
    }

    async fn carry_out(&self, plan: Plan, failures: Failures) -> Result<(), Failure> {
        let plans = [(self.pair.clone(), plan)];
        self.direction.carry_out(self.common, &self.client, self.options, &plans, failures).await
    }
}

/// If there is a local folder of this name, adds how to store it.
fn not_in_the_store(failure: Failure, source: &str) -> Failure {
    if failure.code != NOT_FOUND || is_marked(source) || !Path::new(source).is_dir() {
        return failure;
    }
    let typed = for_shell(source);
    let how =
        format!("To store the local folder {source}, mark the other side: `gossamer sync {typed} :NAME`");
    Failure::new(failure.code, format!("{}. {how}", failure.message))
}

/// Checks that the source exists here. If not, it is never looked for in the store: the copy would then overwrite, or
/// delete, local files.
fn check_source(source: &str) -> Result<(), Failure> {
    let why = match fs::metadata(source) {
        Ok(metadata) if metadata.is_dir() => return Ok(()),
        Ok(_) => format!("{source} is not a folder; `gossamer put` stores single files"),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let what = match fs::symlink_metadata(source) {
                Ok(_) => "is a symbolic link that leads nowhere: is a disk not mounted?",
                Err(_) => "does not exist here",
            };
            match is_marked(source) {
                true => format!("{source} {what}"),
                false => format!("{source} {what}; if you mean the one in the store, write :{source}"),
            }
        }
        Err(error) => format!("{source}: {error}"),
    };
    Err(look_alike::explain_local(Path::new(source), Failure::new(FAILED, why)))
}
