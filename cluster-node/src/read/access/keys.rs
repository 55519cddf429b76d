//! The roads of keys, groups, links, guests and S3 users.

use gossamer_proto::name::is_folder;
use gossamer_proto::rights::{self, GUESTS, GUESTS_NAME, Rights};
use gossamer_proto::v1::{Ability, AccessCursor, AccessRow, Road};
use gossamer_s3_policy::user::Attached;

use super::buckets::Buckets;
use super::{Page, Question, SurveyError, credentials, list_abilities, make_row};
use crate::read::users::collect_policies;
use crate::storage::catalogue::client_keys::ClientKey;
use crate::storage::catalogue::links::GuardedLink;
use crate::storage::catalogue::makers::Makers;
use crate::storage::catalogue::provider::BoundPeople;
use crate::storage::catalogue::reasons::{Origin, Reason, Reasons};

/// Returns the rows of the keys from `from.number` on. Those of that key begin at the place `from.name`.
pub(super) fn list(question: Question<'_>, from: &AccessCursor) -> Result<Page, SurveyError> {
    let buckets = Buckets::read(question)?;
    // A suspended person gets in again without a change in the cluster, so its roads are listed, as uncertain ones.
    let people = BoundPeople(&question.access.clients);
    let lifted = people.lift_suspensions().map(|clients| {
        let mut access = question.access.clone();
        access.clients = clients;
        access
    });
    let question = Question { access: lifted.as_ref().unwrap_or(question.access), ..question };
    let mut page = Page::default();
    if from.number == 0 {
        page.add(describe_open_guests(question));
    }
    for (number, key) in question.access.clients.keys.range(from.number..) {
        if question.key.is_some_and(|wanted| wanted != *number) {
            continue;
        }
        let mut rows = list_rights(question, &buckets, *number, key);
        rows.extend(credentials::list(question, *number, key, &rows));
        if people.0.keys.get(number).is_some_and(|key| people.hold_back(key)) {
            for row in &mut rows {
                row.is_uncertain = true;
                row.is_suspended = true;
            }
        }
        rows.retain(|row| *number != from.number || row.place >= from.name);
        rows.sort_by(|one, other| one.place.cmp(&other.place));
        for same_place in rows.chunk_by(|one, other| one.place == other.place) {
            if page.is_full() {
                return Ok(page.go_on_at(*number, &same_place[0].place));
            }
            page.add(same_place.iter().cloned());
        }
    }
    Ok(page)
}

/// Below level 5, guests have rights without a grant.
fn describe_open_guests(question: Question<'_>) -> Option<AccessRow> {
    let clients = &question.access.clients;
    let may = list_abilities(clients.rights(GUESTS, question.place));
    clients.has_open_guests().then(|| make_row(Road::Grant, GUESTS_NAME, &may, question.place))
}

/// Returns what a key may do, whichever credential is used.
pub(super) fn list_rights(
    question: Question<'_>,
    buckets: &Buckets,
    number: u64,
    key: &ClientKey,
) -> Vec<AccessRow> {
    let mut rows = if key.is_user() {
        list_policies(question, buckets, key)
    } else {
        let reasons = Reasons(&question.access.clients).list(number, question.place);
        reasons.into_iter().map(|reason| describe_reason(question, key, reason)).collect()
    };
    if key.is_link() {
        rows.extend(list_special_grants(question, number, key));
        rows.extend(list_withheld_grants(question, number, key));
    }
    for row in &mut rows {
        row.until_ms = key.record.until_ms;
    }
    rows
}

fn describe_reason(question: Question<'_>, key: &ClientKey, reason: Reason<'_>) -> AccessRow {
    let may = list_abilities(reason.rights);
    let group = match reason.origin {
        Origin::Grant => return describe_grant(question, key, &may, reason.scope, reason.place),
        Origin::Administrator => return make_row(Road::Administrator, &key.record.name, &may, reason.place),
        Origin::Group(group) => group,
    };
    let source = question.access.clients.name(group).to_owned();
    let is_mapped =
        question.access.clients.keys.get(&group).is_some_and(|group| !group.record.claim.is_empty());
    let road =
        if is_mapped && key.record.binding.is_some() { Road::MappedMembership } else { Road::Membership };
    AccessRow { source, ..make_row(road, &key.record.name, &may, reason.place) }
}

fn describe_grant(
    question: Question<'_>,
    key: &ClientKey,
    may: &[Ability],
    scope: &str,
    place: &str,
) -> AccessRow {
    let road = match &key.record.link {
        Some(terms) if terms.password.is_some() => Road::GuardedLink,
        _ if key.is_link() => Road::Link,
        _ => Road::Grant,
    };
    let maker = question.access.clients.name(key.maker());
    AccessRow {
        source: scope.to_owned(),
        detail: maker.to_owned(),
        ..make_row(road, &key.record.name, may, place)
    }
}

/// Returns what a link does without having the rights: it takes uploads, or wakes when its file returns.
fn list_special_grants(question: Question<'_>, number: u64, key: &ClientKey) -> Vec<AccessRow> {
    let mut rows = Vec::new();
    if let Some(link) = GuardedLink::find(&question.access.clients, number)
        && let Some(folder) = link.upload_folder()
        && let Some(place) = rights::intersect(folder, question.place)
        && (place == folder || link.check_store(place).is_ok())
    {
        rows.push(describe_grant(question, key, &[Ability::Write], folder, place));
    }
    for file in key.asleep.keys().filter(|name| !is_folder(name) && rights::contains(question.place, name)) {
        let row = describe_grant(question, key, &list_abilities(Rights::READ), file, file);
        rows.push(AccessRow { is_uncertain: true, ..row });
    }
    rows
}

/// Returns what a link will allow again when its maker regains the rights.
fn list_withheld_grants(question: Question<'_>, number: u64, key: &ClientKey) -> Vec<AccessRow> {
    let clients = &question.access.clients;
    let guarded = GuardedLink::find(clients, number);
    let is_suspended = guarded.is_some_and(GuardedLink::is_suspended);
    let takes_uploads = guarded.is_some_and(GuardedLink::takes_uploads);
    let mut rows = Vec::new();
    for (scope, granted) in key.grants.iter().filter(|(scope, _)| !key.asleep.contains_key(*scope)) {
        let Some(place) = rights::intersect(scope, question.place) else { continue };
        // Uploads do not go into subfolders.
        let is_reached = !takes_uploads || !place[scope.len()..].contains('/');
        if is_reached && (is_suspended || Makers(clients).withholds(key, place, *granted)) {
            let may = if takes_uploads { vec![Ability::Write] } else { list_abilities(*granted) };
            let row = describe_grant(question, key, &may, scope, place);
            rows.push(AccessRow { is_uncertain: true, ..row });
        }
    }
    rows
}

fn list_policies(question: Question<'_>, buckets: &Buckets, key: &ClientKey) -> Vec<AccessRow> {
    let Some(user) = key.record.user.as_ref().filter(|user| !user.is_disabled) else { return Vec::new() };
    let (stored, groups) = collect_policies(&question.access.clients, &key.record.id, user);
    let attached = Attached { user, groups: &groups, stored: &stored };
    let policies = attached.read(&key.record.id, question.node.catalogue.level());
    let of_groups = groups.iter().filter(|group| !group.is_disabled && !group.policies.is_empty());
    let of_groups =
        of_groups.map(|group| format!("{} of the group {}", group.policies.join(" and "), group.name));
    let detail = Vec::from_iter(user.policies.iter().cloned().chain(of_groups)).join(", ");
    let openings = buckets.begin_survey(Some(&key.record.name)).ask_user(&policies, question.place);
    let rows = openings.into_iter().map(|opening| AccessRow {
        source: key.record.id.clone(),
        detail: detail.clone(),
        is_uncertain: !opening.is_certain,
        ..make_row(Road::UserPolicy, &key.record.name, &opening.may, &opening.place)
    });
    rows.collect()
}
