//! An office opens roads into its files at random, and then closes each by the command that `gossamer access` gives. All along, every
//! credential that was ever issued tries to read, write and delete at every interface that knows it.
//!
//! # Layout
//! - [`office`]: the machine and its people; [`changes`]: what opens roads; [`remedies`]: what closes them
//! - [`credential`]: a secret, and the doors at which it is shown; [`visitor`]: a credential at an interface
//! - [`device`]: requests to the web UI's port; [`receiver`]: that of a hook
//! - [`attempts`]: what visitors try; [`compare`]: their successes beside the report
//! - [`leaver`]: a written-out journey, in which the provider disables a person
//!
//! # Invariants
//! - No attempt follows from the report. A success is judged by the content that was read, or by what the token finds afterwards.
//! - These journeys share no choices with the others, so they change none of their seeds.

mod attempts;
mod changes;
mod compare;
mod credential;
mod device;
mod leaver;
mod office;
mod receiver;
mod remedies;
mod visitor;

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::{Context, Result, ensure};
use gossamer_actions::access::{Remedy, is_credential};
use gossamer_proto::rights::EVERYTHING;
use gossamer_proto::v1::{AccessRow, Road};

use self::changes::Change;
pub(crate) use self::leaver::take_leaver_journey;
use self::office::{DOCS, Office, TOPIC_SCOPE};
use self::visitor::{Interface, Visitor};
use crate::dice::{Dice, HOME};

/// Number of changes between two comparisons.
const CHANGES_PER_ROUND: usize = 11;

/// Whether some visitor takes this road. A new road has to be given a visitor, or a reason.
fn is_visited(road: Road) -> bool {
    use Road::*;
    match road {
        Token | Grant | Membership | Link | UserPolicy | Session | S3Key | SmbPassword | WebdavPassword
        | PairedFolder | AccessKey | BucketPolicy | BucketAcl | AuthenticatedAcl | PublicObject
        | HardLink | Password | GuardedLink | Hook | Backup => true,
        // The journey in `leaver` takes these. An administrator would explain every success of its key, and so hide the other roads.
        Administrator | MappedMembership | ProviderAccount | ProviderClaim => false,
        // An invitation works only once, and the others need further programs. `access::roads` in `cli/tests/it/` takes them.
        Invitation | OpenRelay | OpenTopics | Mirror => false,
        // No client makes these requests.
        Unspecified | NoToken | Machines | Lifecycle => false,
    }
}

/// Returns the roads without whose rows some comparison would have failed.
pub(crate) fn take_journeys(seeds: Range<u64>) -> Result<BTreeSet<Road>> {
    let mut needed = BTreeSet::new();
    for seed in seeds.clone() {
        let mut trace = Vec::new();
        let taken = take_journey(seed, &mut trace, &mut needed);
        taken.with_context(|| format!("the seed {seed} has failed after:\n{}", trace.join("\n")))?;
    }
    println!("the seeds {seeds:?} have passed");
    Ok(needed)
}

/// A report that lacks one kind of road is a known bug, which has to be found.
pub(crate) fn find_hidden_roads(seeds: Range<u64>) -> Result<()> {
    let needed = take_journeys(seeds)?;
    let all = (0..).map_while(|number| Road::try_from(number).ok());
    let missed: Vec<Road> = all.filter(|road| is_visited(*road) && !needed.contains(road)).collect();
    ensure!(missed.is_empty(), "these roads could be hidden: {missed:?}");
    Ok(())
}

fn take_journey(seed: u64, trace: &mut Vec<String>, needed: &mut BTreeSet<Road>) -> Result<()> {
    let dice = &mut Dice::new(seed);
    let mut office = Office::found()?;
    for round in changes::draw(dice).context("nothing to choose from")?.chunks(CHANGES_PER_ROUND) {
        for change in round {
            trace.push(format!("{change:?}"));
            Change::apply(change, &mut office)?;
        }
        needed.extend(compare::check(&office, |_| true)?);
    }
    // Hard links are roads only into a part of the bucket, and topics only into everything.
    for place in [DOCS, HOME, EVERYTHING] {
        let mut rows = list_closable(&office, place)?;
        while let Some(row) = dice.pick(rows) {
            let remedy = Remedy::of(&row).context("no remedy")?;
            trace.push(remedy.to_string());
            remedies::apply(remedy, &mut office)?;
            let is_same = |other: &AccessRow| {
                (other.road, &other.who, &other.place, &other.source)
                    == (row.road, &row.who, &row.place, &row.source)
            };
            rows = list_closable(&office, place)?;
            ensure!(!rows.iter().any(is_same), "the row stays: {row:?}");
            needed.extend(check_remedy(&office, &row)?);
        }
    }
    compare::check(&office, |_| true).map(drop)
}

/// Checks the visitors whose access the command of a row may have changed. The last check of a journey takes all.
fn check_remedy(office: &Office, row: &AccessRow) -> Result<BTreeSet<Road>> {
    // A group has no visitors of its own.
    let has_visitors = office.visitors.iter().any(|visitor| is_concerned(visitor, row));
    // The removal of a policy also lifts its `Deny`.
    let can_open = row.road() == Road::BucketPolicy;
    compare::check(office, |visitor| {
        (can_open || visitor.was_successful.get()) && (!has_visitors || is_concerned(visitor, row))
    })
}

/// Whether the command of a row is meant for this visitor. A password ends with its key, and only S3 is open to everybody.
fn is_concerned(visitor: &Visitor, row: &AccessRow) -> bool {
    if is_credential(row.road()) && row.road() != Road::Password {
        return compare::is_credential_of(row, visitor);
    }
    if row.who.is_empty() {
        // The library shows that the rows of keys hold where a policy denies S3.
        return matches!(visitor.interface, Interface::S3(_) | Interface::Library(_));
    }
    visitor.who == row.who
}

/// The rows of a place, but those by which the journey itself works. They are sorted by nothing that is drawn outside the seed.
fn list_closable(office: &Office, place: &str) -> Result<Vec<AccessRow>> {
    let mut rows = office.report(place)?;
    rows.retain(|row| row.who != office::ADMIN && !matches!(row.road(), Road::Token | Road::Machines));
    rows.retain(|row| place != EVERYTHING || row.place == TOPIC_SCOPE);
    rows.sort_by_key(|row| {
        (row.road, office.visitors.iter().position(|it| it.who == row.who), row.place.clone())
    });
    Ok(rows)
}
