//! Lets the visitors try everything, and compares their successes with the reports for several places.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use bytes::Bytes;
use futures_util::future::try_join_all;
use gossamer_actions::access::is_credential;
use gossamer_client::{Client, Kind, PutOptions};
use gossamer_proto::rights::{EVERYTHING, contains};
use gossamer_proto::v1::{Ability, AccessRow, Road};

use super::office::{DOCS, FILES, FOLDERS, NEIGHBOUR, Office};
use super::visitor::{CONTENT, Device, Interface, Visitor};
use crate::dice::HOME;

const PLACES: [&str; 5] = [EVERYTHING, HOME, DOCS, FOLDERS[1], FILES[0]];
/// For how long the manual lets a gateway go on as before a change.
const GRACE: Duration = Duration::from_secs(2);

struct Attempt<'a> {
    visitor: &'a Visitor,
    ability: Ability,
    name: String,
    has_succeeded: bool,
    /// The other file whose content was read with this one.
    linked: Option<&'static str>,
}

/// Checks all visitors, or only those of one key. Returns the roads whose rows were needed to explain a success.
pub(super) fn check(office: &Office, holder: Option<&str>) -> Result<BTreeSet<Road>> {
    let changed_at = Instant::now();
    let reports =
        PLACES.iter().map(|place| Ok((*place, office.report(place)?))).collect::<Result<Vec<_>>>()?;
    loop {
        let is_late = changed_at.elapsed() > GRACE;
        let attempts = office.machine.waiter.wait(try_everything(office, holder))?;
        let compared = reports.iter().try_for_each(|(place, rows)| {
            let rows: Vec<&AccessRow> = rows.iter().collect();
            check_successes(&attempts, place, &rows)?;
            check_credentials(&attempts, &rows)?;
            rows.iter().try_for_each(|row| check_row(office, &attempts, row))
        });
        match compared {
            Ok(()) => return Ok(find_needed(&attempts, &reports)),
            Err(error) if is_late => return Err(error),
            Err(_) => {}
        }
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
        let is_credential_listed = visitor.credential.as_ref().is_none_or(|(road, id)| {
            rows.iter().any(|row| row.road() == *road && row.source == *id && has_ability(row))
        });
        let explains = |row: &&AccessRow| {
            let needs_credential = is_granted(row) || row.road() == Road::UserPolicy;
            is_for(row, visitor)
                && has_ability(row)
                && contains(&row.place, name)
                && (is_credential_listed || !needs_credential)
        };
        if !rows.iter().any(explains) {
            bail!(
                "{:?} with {:?} may {ability:?} {name}, but {place:?} has no such row: {rows:#?}",
                visitor.who,
                visitor.credential
            );
        }
    }
    Ok(())
}

/// Whether a row gives a key rights now.
fn is_granted(row: &AccessRow) -> bool {
    matches!(row.road(), Road::Grant | Road::Membership | Road::MappedMembership | Road::Administrator)
        && !row.is_suspended
}

/// Returns the visitors that can do anything at all.
pub(super) fn list_successful(office: &Office) -> Result<Vec<&Visitor>> {
    let attempts = office.machine.waiter.wait(try_everything(office, None))?;
    let has_success =
        |visitor: &&Visitor| attempts.iter().any(|it| it.has_succeeded && std::ptr::eq(it.visitor, *visitor));
    Ok(office.visitors.iter().filter(has_success).collect())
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

/// Each listed credential reads what its key or the groups of that were granted. Only S3 has a `Deny`.
fn check_credentials(attempts: &[Attempt<'_>], rows: &[&AccessRow]) -> Result<()> {
    for attempt in
        attempts.iter().filter(|attempt| attempt.ability == Ability::Read && !attempt.has_succeeded)
    {
        let Attempt { visitor, name, .. } = attempt;
        let Some((road, id)) = &visitor.credential else { continue };
        let is_listed = rows.iter().any(|row| row.road() == *road && row.source == *id);
        let has_grant = rows.iter().any(|row| {
            is_granted(row)
                && row.who == visitor.who
                && row.may().any(|may| may == Ability::Read)
                && contains(&row.place, name)
        });
        if is_listed && has_grant && !matches!(visitor.interface, Interface::S3(_)) {
            bail!("{} cannot read {name} by {road:?}", visitor.who);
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
        let target =
            if attempt.ability == Ability::Read { attempt.name.as_str() } else { find_folder(&attempt.name) };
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

async fn try_everything<'a>(office: &'a Office, holder: Option<&str>) -> Result<Vec<Attempt<'a>>> {
    let owner = &office.machine.client;
    let mut contents = Vec::new();
    for name in FILES {
        match owner.get_bytes(name, u64::MAX).await {
            Err(error) if error.kind() == Kind::NotFound => {}
            read => contents.push((name, read?.1)),
        }
    }
    let visitors =
        (1..).zip(&office.visitors).filter(|(_, visitor)| holder.is_none_or(|who| visitor.who == who));
    let visits = visitors.map(|(number, visitor)| {
        Box::pin(visit(visitor, Device { number, page: office.machine.page }, owner, &contents))
    });
    Ok(try_join_all(visits).await?.into_iter().flatten().collect())
}

/// `contents` are those of the files that exist. Two are equal only if they are hard links.
async fn visit<'a>(
    visitor: &'a Visitor,
    device: Device,
    owner: &Client,
    contents: &[(&'static str, Bytes)],
) -> Result<Vec<Attempt<'a>>> {
    let mut attempts = Vec::new();
    for (name, content) in contents {
        let has_succeeded = Box::pin(visitor.interface.read(device, name)).await? == *content;
        let linked =
            contents.iter().find(|(other, same)| other != name && same == content).map(|(other, _)| *other);
        attempts.push(Attempt {
            visitor,
            ability: Ability::Read,
            name: (*name).to_owned(),
            has_succeeded,
            linked,
        });
    }
    let changes = FOLDERS.map(|folder| Box::pin(try_changes(visitor, device, owner, folder)));
    attempts.extend(try_join_all(changes).await?.into_iter().flatten());
    Ok(attempts)
}

/// Tries to write a new file, and to delete it. Leaves the folder as it was.
async fn try_changes<'a>(
    visitor: &'a Visitor,
    device: Device,
    owner: &Client,
    folder: &str,
) -> Result<[Attempt<'a>; 2]> {
    let name = format!("{folder}visitor-{}", device.number);
    Box::pin(visitor.interface.write(device, &name)).await?;
    let has_written = match owner.stat(&name).await {
        Err(error) if error.kind() == Kind::NotFound => false,
        found => found.map(|_| true)?,
    };
    if !has_written {
        Box::pin(owner.put_bytes(&name, CONTENT, PutOptions::default())).await?;
    }
    Box::pin(visitor.interface.delete(device, &name)).await?;
    let has_deleted = match owner.delete(&name, None).await {
        Err(error) if error.kind() == Kind::NotFound => true,
        removed => removed.map(|_| false)?,
    };
    let describe = |ability, has_succeeded| Attempt {
        visitor,
        ability,
        name: name.clone(),
        has_succeeded,
        linked: None,
    };
    Ok([describe(Ability::Write, has_written), describe(Ability::Delete, has_deleted)])
}
