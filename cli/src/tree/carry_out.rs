//! Copies between a local folder and the store, in both directions.

use gossamer_client::Client;

use super::compare::Plan;
use super::fetch::fetch;
use super::outcome::Tally;
use super::store::store;
use super::{Entry, Options, Pair, bar};
use crate::args::Common;
use crate::failure::Failure;
use crate::many::Failures;

/// Which side is the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    ToStore,
    ToHere,
}

impl Direction {
    /// Does what the plans say or, with `--dry-run`, prints it. Fails at the end if anything failed.
    pub(crate) async fn carry_out(
        self,
        common: &Common,
        client: &Client,
        options: &Options,
        plans: &[(Pair, Plan)],
        mut failures: Failures,
    ) -> Result<(), Failure> {
        let (would, done) = match self {
            Direction::ToStore => ("put", "stored"),
            Direction::ToHere => ("get", "fetched"),
        };
        let tally = Tally::begin();
        if options.dry_run {
            tally.would(common, plans, would, |pair, entry| self.target(pair, entry))?;
        } else {
            let (bar, verbose) = (bar(plans, common.quiet), common.verbose > 0);
            match self {
                Direction::ToStore => {
                    store(client, options, plans, &bar, &tally, verbose, &mut failures).await
                }
                Direction::ToHere => fetch(client, plans, &bar, &tally, verbose, &mut failures).await,
            }
        }
        tally.end(common, options, done, plans.iter().map(|(_, plan)| plan), failures)
    }

    /// The path or name that an entry is copied to.
    fn target(self, pair: &Pair, entry: &Entry) -> String {
        match self {
            Direction::ToStore => format!("{}{}", pair.there, entry.path),
            Direction::ToHere => pair.here.join(&entry.path).display().to_string(),
        }
    }
}
