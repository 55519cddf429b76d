//! Compares the successes of the visitors with the reports for several places.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use futures_util::future::try_join_all;
use gossamer_actions::access::is_credential;
use gossamer_proto::rights::{EVERYTHING, contains};
use gossamer_proto::v1::{Ability, AccessRow, Road};

use super::attempts::{Attempt, Inspection};
use super::office::{DOCS, FILES, FOLDERS, NEIGHBOUR, Office, TOPIC_SCOPE};
use super::visitor::{Interface, Visitor};
use crate::dice::HOME;

const PLACES: [&str; 5] = [EVERYTHING, HOME, DOCS, FOLDERS[1], FILES[0]];
/// For how long the manual lets a gateway go on as before a change.
const GRACE: Duration = Duration::from_secs(2);
/// Time between two inspections of one change.
const PAUSE: Duration = Duration::from_millis(250);

/// Checks the chosen visitors. Returns the roads whose rows were needed to explain a success.
pub(super) fn check(office: &Office, is_chosen: impl Fn(&Visitor) -> bool) -> Result<BTreeSet<Road>> {
    let changed_at = Instant::now();
    let reports = office.machine.waiter.wait(try_join_all(
        PLACES.map(async |place| anyhow::Ok((place, office.ask_for_report(place).await?))),
    ))?;
    let inspection = Inspection::plan(office, is_chosen);
    let mut is_late = false;
    loop {
        let attempts = inspection.try_everything()?;
        let compared = reports.iter().try_for_each(|(place, rows)| {
            let rows: Vec<&AccessRow> = rows.iter().collect();
            check_successes(&attempts, place, &rows)?;
            check_credentials(&attempts, &rows)?;
            rows.iter().try_for_each(|row| check_row(office, &attempts, row))
        });
        match compared {
            Ok(()) => return Ok(find_needed(&attempts, &reports)),
            Err(error) if is_late => return Err(error),
            Err(_) => std::thread::sleep(PAUSE),
        }
        // The first inspection is never the last: a name may still be on its way to a hook or a subscriber.
        is_late = changed_at.elapsed() > GRACE;
    }
}

fn find_needed(attempts: &[Attempt<'_>], reports: &[(&str, Vec<AccessRow>)]) -> BTreeSet<Road> {
    let mut needed = BTreeSet::new();
    for (place, rows) in reports {
        for hidden in rows.iter().map(AccessRow::road).collect::<BTreeSet<Road>>() {
            let rest: Vec<&AccessRow> = rows.iter().filter(|row| row.road() != hidden).collect();
            if check_successes(attempts, place, &rest).is_err() {
                needed.insert(hidden);
            }
        }
    }
    needed
}

/// Every success in the place has a row.
fn check_successes(attempts: &[Attempt<'_>], place: &str, rows: &[&AccessRow]) -> Result<()> {
    for attempt in attempts.iter().filter(|attempt| attempt.has_succeeded) {
        let Attempt { visitor, ability, .. } = *attempt;
        let reached =
            [attempt.name.as_str()].into_iter().chain(attempt.linked).find(|name| contains(place, name));
        let Some(name) = reached else { continue };
        let has_ability = |row: &AccessRow| row.may().any(|may| may == ability);
        let is_credential_listed = visitor.credential.is_none()
            || rows.iter().any(|row| is_credential_of(row, visitor) && has_ability(row));
        let explains = |row: &&AccessRow| {
            let needs_credential =
                is_granted(row) || matches!(row.road(), Road::UserPolicy | Road::Link | Road::GuardedLink);
            is_for(row, visitor)
                && has_ability(row)
                && contains(&row.place, name)
                && (is_credential_listed || !needs_credential)
        };
        if !rows.iter().any(explains) {
            bail!("{visitor} may {ability:?} {name}, but {place:?} has no such row: {rows:#?}");
        }
    }
    Ok(())
}

/// Whether a row is that of the credential which a visitor shows.
pub(super) fn is_credential_of(row: &AccessRow, visitor: &Visitor) -> bool {
    let is_same = |(road, id): &(Road, String)| row.road() == *road && row.source == *id;
    row.who == visitor.who && visitor.credential.as_ref().is_some_and(is_same)
}

/// Whether a row gives a key rights now.
fn is_granted(row: &AccessRow) -> bool {
    matches!(row.road(), Road::Grant | Road::Membership | Road::MappedMembership | Road::Administrator)
        && !row.is_suspended
}

/// Returns the visitors that can do anything at all.
pub(super) fn list_successful(office: &Office) -> Result<Vec<&Visitor>> {
    Inspection::plan(office, |_| true).try_everything()?;
    Ok(office.visitors.iter().filter(|visitor| visitor.was_successful.get()).collect())
}

/// Whether a row lets this visitor in.
fn is_for(row: &AccessRow, visitor: &Visitor) -> bool {
    let uses_s3 = matches!(visitor.interface, Interface::S3(_));
    match row.road() {
        Road::Token => matches!(visitor.credential, Some((Road::Token, _))),
        Road::Machines => false,
        _ if row.is_suspended => false,
        road if is_credential(road) => false,
        Road::AuthenticatedAcl => uses_s3 && !visitor.who.is_empty(),
        Road::BucketPolicy if !uses_s3 => false,
        _ if row.who.is_empty() => uses_s3,
        _ => row.who == visitor.who,
    }
}

/// Each listed credential reads, at each of its doors, what its key or the groups of that were granted. Only S3 has a `Deny`.
fn check_credentials(attempts: &[Attempt<'_>], rows: &[&AccessRow]) -> Result<()> {
    for attempt in
        attempts.iter().filter(|attempt| attempt.ability == Ability::Read && !attempt.has_succeeded)
    {
        let Attempt { visitor, name, .. } = attempt;
        let is_usable = match &visitor.credential {
            None => true,
            // It has to be accepted first.
            Some((Road::Invitation, _)) => false,
            Some(_) => rows.iter().any(|row| is_credential_of(row, visitor)),
        };
        let has_grant = rows.iter().any(|row| {
            (is_granted(row) || (row.road() == Road::Link && !row.is_uncertain))
                && row.who == visitor.who
                && row.may().any(|may| may == Ability::Read)
                && contains(&row.place, name)
        });
        if is_usable && has_grant && !matches!(visitor.interface, Interface::S3(_)) {
            bail!("{visitor} cannot read {name}");
        }
    }
    Ok(())
}

/// A certain row has a success for each name in its place.
fn check_row(office: &Office, attempts: &[Attempt<'_>], row: &AccessRow) -> Result<()> {
    if row.is_uncertain || is_credential(row.road()) {
        return Ok(());
    }
    let is_from_acl = matches!(row.road(), Road::BucketAcl | Road::AuthenticatedAcl | Road::HardLink);
    let is_witness = |visitor: &Visitor| match row.road() {
        Road::AuthenticatedAcl => visitor.who == NEIGHBOUR,
        Road::Token => true,
        _ => visitor.who == row.who && visitor.credential.is_none(),
    };
    // The visitors of one key try different names in the same folders.
    let mut outcomes: BTreeMap<(Ability, &str), bool> = BTreeMap::new();
    for attempt in attempts.iter().filter(|it| is_for(row, it.visitor) && is_witness(it.visitor)) {
        let is_shared = attempt.ability == Ability::Read || attempt.name == TOPIC_SCOPE;
        let target = if is_shared { attempt.name.as_str() } else { find_folder(&attempt.name) };
        let is_promised = match (&attempt.visitor.interface, row.road()) {
            _ if is_from_acl && row.who.is_empty() && office.private_files.contains(target) => false,
            (_, Road::HardLink) => target == row.source,
            (Interface::UploadLink { folder, .. }, _) => target == folder && contains(&row.place, target),
            _ => contains(&row.place, target),
        };
        if is_promised && row.may().any(|may| may == attempt.ability) {
            *outcomes.entry((attempt.ability, target)).or_default() |= attempt.has_succeeded;
        }
    }
    match outcomes.iter().find(|(_, has_succeeded)| !**has_succeeded) {
        Some((failed, _)) => bail!("{failed:?} fails in spite of {row:?}"),
        None => Ok(()),
    }
}

fn find_folder(name: &str) -> &str {
    &name[..name.rfind('/').map_or(0, |slash| slash + 1)]
}
