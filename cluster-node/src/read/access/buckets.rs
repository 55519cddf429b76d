//! What S3 opens without a right: by the policies and lists of buckets, and the lists of objects.

use std::collections::BTreeMap;
use std::ops::Bound;

use gossamer_client::BucketSettings;
use gossamer_proto::hash::Hash;
use gossamer_proto::history::bucket_of;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::name::internal;
use gossamer_proto::rights::{self, EVERYTHING, MEMBER};
use gossamer_proto::v1::{Ability, AccessRow, Road};
use gossamer_s3_policy::Acl;
use gossamer_s3_policy::survey::{Opening, Survey, list_named_keys};

use super::{Page, Question, SurveyError, make_row};
use crate::context::NodeContext;
use crate::read::settings::obeys_acls;

/// Number of records that one page looks at.
const SEARCHED_RECORDS: usize = 50_000;

/// The settings of the buckets that a place touches, by the scope of each.
pub(super) struct Buckets(BTreeMap<String, BucketSettings>);

impl Buckets {
    pub(super) fn read(question: Question<'_>) -> Result<Buckets, SurveyError> {
        let scopes = match question.place {
            EVERYTHING => question.node.catalogue.buckets_for(&question.access.clients, MEMBER)?,
            place => vec![find_bucket(place)],
        };
        let mut all = BTreeMap::new();
        for scope in scopes {
            let settings = read_settings(question.node, bucket_of(&scope))?;
            all.insert(scope, settings);
        }
        Ok(Buckets(all))
    }

    /// Begins a survey that knows what these buckets deny.
    pub(super) fn begin_survey<'a>(&'a self, key_name: Option<&'a str>) -> Survey<'a> {
        Survey::new(key_name, self.0.iter().map(|(scope, settings)| (scope.as_str(), &settings.access)))
    }

    /// Returns the rows of all these buckets.
    pub(super) fn describe_all(&self, question: Question<'_>) -> Vec<AccessRow> {
        self.0.iter().flat_map(|(scope, settings)| describe_bucket(question, scope, settings)).collect()
    }

    /// Returns the row of an object whose own list is public, unless its bucket keeps it closed.
    pub(super) fn describe_object(&self, name: &str) -> Option<AccessRow> {
        let (scope, settings) = self.0.get_key_value(&find_bucket(name))?;
        if settings.access.ignores_acls() {
            return None;
        }
        let survey = Survey::new(None, [(scope.as_str(), &settings.access)].into_iter());
        survey.ask_object_acl(name).first().map(|opening| describe_opening(Road::PublicObject, "", opening))
    }
}

/// Returns the rows of the buckets from the scope `first` on.
pub(super) fn list(question: Question<'_>, first: &str) -> Result<Page, SurveyError> {
    let buckets = Buckets::read(question)?;
    let mut page = Page::default();
    for (scope, settings) in buckets.0.range::<str, _>((Bound::Included(first), Bound::Unbounded)) {
        if page.is_full() {
            return Ok(page.go_on_at(0, scope));
        }
        page.add(describe_bucket(question, scope, settings));
    }
    Ok(page)
}

/// Returns the public objects among the names that follow `after`.
pub(super) fn list_objects(question: Question<'_>, after: &str) -> Result<Page, SurveyError> {
    let mut page = Page::default();
    if question.key.is_some() || !obeys_acls(&question.node.catalogue) {
        return Ok(page);
    }
    let buckets = Buckets::read(question)?;
    if buckets.0.values().all(|settings| settings.access.ignores_acls()) {
        return Ok(page);
    }
    let is_file = question.place != EVERYTHING && !question.place.ends_with('/');
    let limit = if is_file { 1 } else { SEARCHED_RECORDS };
    let (found, last) = question.node.catalogue.published(question.place, after, limit)?;
    let inside = found.iter().filter(|object| rights::contains(question.place, &object.name));
    page.add(inside.filter_map(|object| buckets.describe_object(&object.name)));
    Ok(match last.filter(|_| !is_file) {
        Some(last) => page.go_on_at(0, &last),
        None => page,
    })
}

fn describe_bucket(question: Question<'_>, scope: &str, settings: &BucketSettings) -> Vec<AccessRow> {
    let Some(place) = rights::intersect(scope, question.place) else { return Vec::new() };
    let access = &settings.access;
    let begin = |key_name| Survey::new(key_name, [(scope, access)].into_iter());
    let mut rows = Vec::new();
    let mut add = |road, who: &str, openings: Vec<Opening>| {
        rows.extend(openings.iter().map(|opening| describe_opening(road, who, opening)));
    };
    add(Road::BucketPolicy, "", begin(None).ask_policy(access, place));
    for name in list_named_keys(access) {
        let key = question.access.clients.named(name);
        // The policies of a user have to allow the request anyway, and then its own rows say so.
        if key.is_some_and(|(_, key)| key.is_user()) {
            continue;
        }
        let mut openings = begin(Some(name)).ask_policy(access, place);
        for opening in &mut openings {
            opening.is_certain &= key.is_some();
        }
        add(Road::BucketPolicy, name, openings);
    }
    match access.acl(None) {
        // No key has this name, so the survey leaves out what the policy denies to single keys.
        acl @ Acl::AuthenticatedRead => {
            add(Road::AuthenticatedAcl, "", begin(Some("")).ask_bucket_acl(acl, place))
        }
        acl => add(Road::BucketAcl, "", begin(None).ask_bucket_acl(acl, place)),
    }
    if settings.has_lifecycle_rules() {
        let opening = Opening { place: place.to_owned(), may: vec![Ability::Delete], is_certain: false };
        add(Road::Lifecycle, "", vec![opening]);
    }
    rows
}

fn describe_opening(road: Road, who: &str, opening: &Opening) -> AccessRow {
    AccessRow {
        source: bucket_of(&opening.place).to_owned(),
        is_uncertain: !opening.is_certain,
        ..make_row(road, who, &opening.may, &opening.place)
    }
}

fn find_bucket(name: &str) -> String {
    format!("{}/", bucket_of(name))
}

/// Like the gateway, it takes the defaults for settings that are too large to be stored with their record.
fn read_settings(node: &NodeContext, bucket: &str) -> Result<BucketSettings, SurveyError> {
    let record = node.catalogue.file(&internal::settings(bucket))?;
    let small = record.filter(|record| record.size <= INLINE_BYTES as u64);
    let mut settings = match small.and_then(|record| Hash::try_from(&record.chunks[..]).ok()) {
        Some(hash) => {
            let stored = node.chunks.get_checked(&hash).ok().flatten();
            BucketSettings::read(&stored.ok_or_else(|| SurveyError::NoSettings(bucket.to_owned()))?)
        }
        None => BucketSettings::default(),
    };
    settings.access.cluster_ignores_acls = !obeys_acls(&node.catalogue);
    Ok(settings)
}
