//! A statement of a bucket's or a user's policy, and whether it applies to a [`AccessRequest`].
//!
//! # Invariants
//! - A bucket allows only actions that [can be allowed](Action::can_be_allowed), whatever its wildcards stand for.
//! - Only an action that begins with `admin:` allows an administrative call: neither `*` nor `NotAction` does.
//! - For a user, `bucket/*` stands for the bucket itself, as with MinIO, but never allows changing or deleting it.

use gossamer_proto::level;

use super::condition::{Condition, Facts};
use super::{AccessRequest, Action, Verdict, fits};

/// The beginnings of the actions on a bucket that `bucket/*` allows to a user.
const HARMLESS_ACTIONS: [&str; 4] = ["s3:get", "s3:head", "s3:list", "s3:createbucket"];
const S3: &str = "s3:";

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Statement {
    /// Its place in the document, from 1. 0 if it stands for a document that was not understood.
    pub(super) number: usize,
    pub(super) effect: Verdict,
    pub(super) principal: Principal,
    /// As they were written. Case does not matter.
    pub(super) actions: Patterns,
    /// For `bucket` and `bucket/key`. None if the statement names only actions that need none.
    pub(super) resources: Option<Patterns>,
    pub(super) conditions: Vec<Condition>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Principal {
    Everybody,
    Keys(Vec<String>),
    /// Whoever has the policy, which is not that of a bucket.
    User,
}

/// An element such as `Action`, or its opposite such as `NotAction`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Patterns {
    pub(super) all: Vec<String>,
    pub(super) is_negated: bool,
}

impl Statement {
    /// Stands for a stored policy that this release does not understand, because that may have a `Deny`.
    pub(super) fn deny_all(principal: Principal) -> Statement {
        let actions = Patterns::of(vec!["*".to_owned()]);
        Statement {
            number: 0,
            effect: Verdict::Deny,
            principal,
            actions,
            resources: None,
            conditions: Vec::new(),
        }
    }

    pub(super) fn applies_to(&self, access_request: &AccessRequest<'_>) -> bool {
        let facts = Facts { object: access_request.object, context: access_request.context };
        self.reaches(access_request)
            && self.conditions.iter().all(|condition| condition.holds(facts, self.effect))
    }

    /// Whether it applies if its conditions hold.
    pub(super) fn reaches(&self, access_request: &AccessRequest<'_>) -> bool {
        let action = access_request.action.to_ascii_lowercase();
        if action.starts_with(S3) {
            self.is_about(access_request.key_name, access_request.action)
                && self.covers_resource(&action, access_request)
        } else if self.spells_service_of(&action) {
            access_request.bucket.is_empty() || self.covers_resource(&action, access_request)
        } else {
            self.effect == Verdict::Deny
                && self.actions.name(&action)
                && self.covers_resource(&action, access_request)
        }
    }

    /// Whether it concerns this action of S3 by this key, on any resource.
    pub(super) fn is_about(&self, key_name: Option<&str>, action: &str) -> bool {
        let is_for_sender = match &self.principal {
            Principal::Everybody | Principal::User => true,
            Principal::Keys(names) => names.iter().any(|name| Some(name.as_str()) == key_name),
        };
        is_for_sender && self.concerns(action)
    }

    /// Whether it concerns this action of S3, by anybody.
    pub(super) fn concerns(&self, action: &str) -> bool {
        let is_limited = self.effect == Verdict::Allow && self.principal != Principal::User;
        self.actions.name(action) && (!is_limited || Action::find(action).is_some_and(Action::can_be_allowed))
    }

    /// Whether it names the action without a wildcard.
    pub(super) fn spells_out(&self, action: &str) -> bool {
        !self.actions.is_negated && self.actions.all.iter().any(|it| it.eq_ignore_ascii_case(action))
    }

    pub(super) fn reads_tags(&self) -> bool {
        self.conditions.iter().any(Condition::reads_tags)
    }

    /// Whether it names the action, which is in lower case, by more than a wildcard for all services.
    fn spells_service_of(&self, action: &str) -> bool {
        let service = action.split_inclusive(':').next().unwrap_or_default();
        let mut patterns = self.actions.all.iter().map(|it| it.to_ascii_lowercase());
        !self.actions.is_negated && patterns.any(|it| it.starts_with(service) && fits(&it, action))
    }

    /// `action` is that of the access request, in lower case.
    fn covers_resource(&self, action: &str, access_request: &AccessRequest<'_>) -> bool {
        let Some(resources) = &self.resources else { return true };
        let path = format!("{}/{}", access_request.bucket, access_request.key);
        if !access_request.key.is_empty() {
            return resources.cover(&[&path]);
        }
        let takes_rights_away = (self.effect == Verdict::Deny) != resources.is_negated;
        let is_harmless = HARMLESS_ACTIONS.iter().any(|begin| action.starts_with(begin));
        if self.principal == Principal::User && (takes_rights_away || is_harmless) {
            resources.cover(&[access_request.bucket, &path])
        } else {
            resources.cover(&[access_request.bucket])
        }
    }
}

/// Returns the lowest level at which every machine understands these statements.
pub(super) fn find_level(statements: &[Statement]) -> u32 {
    let conditions = statements.iter().flat_map(|statement| &statement.conditions);
    conditions.map(Condition::level).max().unwrap_or(level::OLDEST_SERVED)
}

impl Patterns {
    pub(super) fn of(all: Vec<String>) -> Patterns {
        Patterns { all, is_negated: false }
    }

    /// Whether they stand for this action.
    pub(super) fn name(&self, action: &str) -> bool {
        let action = action.to_ascii_lowercase();
        self.all.iter().any(|pattern| fits(&pattern.to_ascii_lowercase(), &action)) != self.is_negated
    }

    /// Whether they stand for a resource that has these spellings.
    fn cover(&self, spellings: &[&str]) -> bool {
        self.all.iter().any(|pattern| spellings.iter().any(|text| fits(pattern, text))) != self.is_negated
    }
}
