//! What policies and access control lists say about all names of a place, for `gossamer access` (ADR 148).
//!
//! # Invariants
//! - An `Allow` counts if it could apply, and a `Deny` only if it must. So whatever [`decide`](super::decide) allows has an [`Opening`].
//! - It allows all that a certain opening says, except to read an object whose own list is `private`.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::history::bucket_of;
use gossamer_proto::name::is_folder;
use gossamer_proto::rights::{self, EVERYTHING};
use gossamer_proto::v1::Ability;

use super::pattern::may_fit_below;
use super::statement::{Patterns, Principal, Statement};
use super::user::UserPolicy;
use super::{AccessRequest, Acl, Action, BucketAccess, Verdict, fits};

/// The actions that give each ability, and how surely.
const ACTIONS: [(Ability, &str, Extent); 18] = [
    (Ability::List, "s3:ListBucket", Extent::All),
    (Ability::List, "s3:ListBucketVersions", Extent::Part),
    (Ability::Read, "s3:GetObject", Extent::All),
    (Ability::Read, "s3:GetObjectVersion", Extent::Part),
    (Ability::Write, "s3:PutObject", Extent::All),
    (Ability::Delete, "s3:DeleteObject", Extent::All),
    (Ability::Delete, "s3:PutLifecycleConfiguration", Extent::Part),
    (Ability::Manage, "s3:PutBucketPolicy", Extent::All),
    (Ability::Manage, "s3:PutBucketAcl", Extent::Part),
    (Ability::Manage, "s3:PutObjectAcl", Extent::Part),
    (Ability::Manage, "admin:CreateUser", Extent::All),
    (Ability::Manage, "admin:EnableUser", Extent::Part),
    (Ability::Manage, "admin:AddUserToGroup", Extent::Part),
    (Ability::Manage, "admin:RemoveUserFromGroup", Extent::Part),
    (Ability::Manage, "admin:EnableGroup", Extent::Part),
    (Ability::Manage, "admin:CreatePolicy", Extent::All),
    (Ability::Manage, "admin:AttachUserOrGroupPolicy", Extent::All),
    (Ability::Manage, "admin:UpdatePolicyAssociation", Extent::All),
];
const ADMIN: &str = "admin:";
const WILDCARDS: [char; 2] = ['*', '?'];

/// What somebody may do in a place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Opening {
    /// The scope that was asked about, or one in it.
    pub place: String,
    /// Not empty.
    pub may: Vec<Ability>,
    /// Whether it holds for all names and requests.
    pub is_certain: bool,
}

/// For how many of the names and requests in a place something holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Extent {
    Nothing,
    Part,
    All,
}

impl Extent {
    fn invert(self) -> Extent {
        match self {
            Extent::Nothing => Extent::All,
            Extent::Part => Extent::Part,
            Extent::All => Extent::Nothing,
        }
    }
}

/// Collects what one sender may do.
pub struct Survey<'a> {
    key_name: Option<&'a str>,
    /// The statements that deny, each with the scope of its bucket, or [`EVERYTHING`] if it is the sender's own.
    denials: Vec<(&'a str, &'a Statement)>,
    found: BTreeMap<String, BTreeMap<Ability, Extent>>,
}

impl<'a> Survey<'a> {
    /// For the key of this name, or for unsigned requests. `buckets` are those that the place touches, each with its scope.
    pub fn new(
        key_name: Option<&'a str>,
        buckets: impl Iterator<Item = (&'a str, &'a BucketAccess)>,
    ) -> Self {
        let mut denials = Vec::new();
        for (scope, access) in buckets {
            let statements = access.policy.iter().flat_map(|policy| &policy.document.statements);
            denials.extend(statements.filter(|it| it.effect == Verdict::Deny).map(|it| (scope, it)));
        }
        Survey { key_name, denials, found: BTreeMap::new() }
    }

    /// Returns what the policies of a user allow in a place.
    pub fn ask_user(mut self, policies: &'a [UserPolicy], place: &str) -> Vec<Opening> {
        let statements = || policies.iter().flat_map(|policy| &policy.statements);
        self.denials.extend(statements().filter(|it| it.effect == Verdict::Deny).map(|it| (EVERYTHING, it)));
        for statement in statements().filter(|it| it.effect == Verdict::Allow) {
            self.add_statement(statement, place, Extent::All);
        }
        self.finish()
    }

    /// Returns what the policy of a bucket allows in a place of that bucket. For a key, it leaves out what everybody may do.
    pub fn ask_policy(mut self, access: &BucketAccess, place: &str) -> Vec<Opening> {
        let Some(policy) = access.granting_policy() else { return Vec::new() };
        let most = if policy.spares_private { Extent::Part } else { Extent::All };
        for statement in policy.document.statements.iter().filter(|it| it.effect == Verdict::Allow) {
            if (statement.principal == Principal::Everybody) == self.key_name.is_none() {
                self.add_statement(statement, place, most);
            }
        }
        self.finish()
    }

    /// Returns what the list of a bucket allows in a place of that bucket.
    pub fn ask_bucket_acl(mut self, acl: Acl, place: &str) -> Vec<Opening> {
        for (ability, action, most) in ACTIONS {
            if Action::find(action).is_some_and(|action| acl.allows(self.key_name, action)) {
                self.add(place, ability, action, most);
            }
        }
        self.finish()
    }

    /// Returns what the public list of an object allows.
    pub fn ask_object_acl(mut self, name: &str) -> Vec<Opening> {
        self.add(name, Ability::Read, Action::GetObject.name(), Extent::All);
        self.finish()
    }

    /// Takes each resource by itself, so that an opening names the folder of that.
    fn add_statement(&mut self, statement: &Statement, place: &str, most: Extent) {
        let Some(resources) = statement.resources.as_ref().filter(|resources| !resources.is_negated) else {
            return self.add_part(statement, place, place, most);
        };
        for pattern in &resources.all {
            let part = Statement {
                resources: Some(Patterns::of(vec![pattern.clone()])),
                principal: statement.principal.clone(),
                actions: statement.actions.clone(),
                conditions: statement.conditions.clone(),
                ..*statement
            };
            let scope = enclose(pattern);
            self.add_part(&part, place, rights::intersect(place, &scope).unwrap_or(place), most);
        }
    }

    /// The statement allows nothing in `place` outside of `narrowed`, except calls of administration, which have no resource.
    fn add_part(&mut self, statement: &Statement, place: &str, narrowed: &str, most: Extent) {
        for (ability, action, most_of_action) in ACTIONS {
            let place = if action.starts_with(ADMIN) { place } else { narrowed };
            let allowed = measure(statement, self.key_name, action, place);
            self.add(place, ability, action, allowed.min(most).min(most_of_action));
        }
    }

    fn add(&mut self, place: &str, ability: Ability, action: &str, allowed: Extent) {
        if allowed == Extent::Nothing {
            return;
        }
        let measure_denial = |(scope, statement): &(&str, &Statement)| {
            let most = if *scope == EVERYTHING {
                Extent::All
            } else if Action::find(action).is_none() {
                Extent::Nothing
            } else if rights::contains(scope, place) {
                Extent::All
            } else if rights::contains(place, scope) {
                Extent::Part
            } else {
                Extent::Nothing
            };
            if most == Extent::Nothing {
                most
            } else {
                most.min(measure(statement, self.key_name, action, place))
            }
        };
        let denied = self.denials.iter().map(measure_denial).max().unwrap_or(Extent::Nothing);
        let known = self.found.entry(place.to_owned()).or_default().entry(ability).or_insert(Extent::Nothing);
        *known = allowed.min(denied.invert()).max(*known);
    }

    /// Leaves out what a wider opening says.
    fn finish(self) -> Vec<Opening> {
        let mut openings = Vec::new();
        for (place, abilities) in &self.found {
            let is_said = |ability: &Ability, extent: Extent| {
                let outer = rights::scopes_of(place).filter(|outer| *outer != place.as_str());
                outer.filter_map(|outer| self.found.get(outer)?.get(ability)).any(|wider| *wider >= extent)
            };
            for extent in [Extent::All, Extent::Part] {
                let may =
                    abilities.iter().filter(|(ability, own)| **own == extent && !is_said(ability, extent));
                let may: Vec<Ability> = may.map(|(ability, _)| *ability).collect();
                if !may.is_empty() {
                    openings.push(Opening { place: place.clone(), may, is_certain: extent == Extent::All });
                }
            }
        }
        openings
    }
}

/// Returns the keys that the policy of a bucket allows something by name.
pub fn list_named_keys(access: &BucketAccess) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for statement in access.granting_policy().into_iter().flat_map(|policy| &policy.document.statements) {
        if let (Verdict::Allow, Principal::Keys(named)) = (statement.effect, &statement.principal) {
            names.extend(named.iter().map(String::as_str));
        }
    }
    names
}

/// Returns the smallest scope that contains all that fits a pattern.
fn enclose(pattern: &str) -> String {
    match pattern.split_once(WILDCARDS) {
        Some((head, _)) => head[..head.rfind('/').map_or(0, |slash| slash + 1)].to_owned(),
        None if pattern.contains('/') => pattern.to_owned(),
        None => format!("{pattern}/"),
    }
}

/// Returns to how much of a place a statement applies for this action.
fn measure(statement: &Statement, key_name: Option<&str>, action: &str, place: &str) -> Extent {
    let ask = |bucket: &str, key: &str| {
        let request = AccessRequest { key_name, action, bucket, key, ..AccessRequest::default() };
        if statement.reaches(&request) { Extent::All } else { Extent::Nothing }
    };
    let ask_patterns = |measure_pattern: &dyn Fn(&str) -> Extent| match &statement.resources {
        _ if !statement.is_about(key_name, action) => Extent::Nothing,
        None => Extent::All,
        Some(resources) => {
            let most = resources.all.iter().map(|it| measure_pattern(it)).max().unwrap_or(Extent::Nothing);
            if resources.is_negated { most.invert() } else { most }
        }
    };
    let is_on_objects = Action::find(action).is_some_and(Action::is_on_objects);
    let reached = match place.split_once('/') {
        _ if action.starts_with(ADMIN) => ask("", ""),
        Some((bucket, key)) if is_on_objects && !is_folder(place) => ask(bucket, key),
        _ if is_on_objects => ask_patterns(&|pattern| measure_objects(pattern, place)),
        Some(_) => ask(bucket_of(place), ""),
        None => ask_patterns(&|pattern| if pattern == "*" { Extent::All } else { Extent::Part }),
    };
    if statement.conditions.is_empty() { reached } else { reached.min(Extent::Part) }
}

/// Returns how many of the objects in a folder fit a pattern.
fn measure_objects(pattern: &str, folder: &str) -> Extent {
    if pattern.ends_with('*') && fits(pattern, folder) {
        Extent::All
    } else if pattern.contains(['/', '*', '?']) && may_fit_below(pattern, folder) {
        Extent::Part
    } else {
        Extent::Nothing
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use gossamer_proto::level;
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};
    use serde_json::{Value, json};

    use super::*;
    use crate::{Context, Policy, Rules, decide};

    const PLACES: [&str; 5] = ["", "app/", "app/a/", "app/a/b", "app/b/"];
    const FILES: [&str; 6] = ["app/a/b", "app/a/bb", "app/a/a/b", "app/b/a", "app/ab", "apple/a"];
    const PATTERNS: [&str; 10] =
        ["*", "app", "app*", "app/*", "app/a/*", "app/a*", "app/*/b", "app/a/b", "app/?/*", "app/b/a*"];

    fn draw_document(random: &mut SmallRng, is_for_user: bool) -> String {
        let draw_statement = |_| {
            let effect = if random.random_ratio(1, 3) { "Deny" } else { "Allow" };
            let actions = ["s3:*", "s3:GetObject", "s3:Put*", "s3:DeleteObject", "s3:ListBucket"];
            let mut statement = json!({ "Effect": effect, "Action": actions[random.random_range(0..5)] });
            let resources: Vec<String> = (0..2)
                .map(|_| format!("arn:aws:s3:::{}", PATTERNS[random.random_range(0..PATTERNS.len())]))
                .collect();
            let is_negated = is_for_user && random.random_ratio(1, 5);
            statement[if is_negated { "NotResource" } else { "Resource" }] = json!(resources);
            if !is_for_user {
                statement["Principal"] = json!("*");
            }
            if random.random_ratio(1, 4) {
                statement["Condition"] = match random.random_range(0..3) {
                    0 => json!({ "Bool": { "aws:SecureTransport": "true" } }),
                    1 => json!({ "DateLessThan": { "aws:EpochTime": 1 } }),
                    _ => json!({ "StringNotEquals": { "aws:username": "u" } }),
                };
            }
            statement
        };
        json!({ "Statement": (0..3).map(draw_statement).collect::<Vec<Value>>() }).to_string()
    }

    /// For a user and for strangers, each request that is allowed has an opening, and each certain opening is allowed.
    #[test]
    fn agrees_with_decisions() {
        let mut certain = 0;
        for seed in 0..300 {
            let random = &mut SmallRng::seed_from_u64(seed);
            let mut access = BucketAccess::default();
            access.set_policy(Some(Policy::from(draw_document(random, false))), "");
            let policies: Arc<[UserPolicy]> =
                Arc::new([UserPolicy::read_stored("", &draw_document(random, true), "u", level::HIGHEST)]);
            let sets = [policies.clone()];
            let place = PLACES[random.random_range(0..PLACES.len())];
            let begin = |key_name| Survey::new(key_name, [("app/", &access)].into_iter());
            let of_user = begin(Some("u")).ask_user(&policies, place);
            let of_strangers = begin(None).ask_policy(&access, rights::intersect("app/", place).unwrap());
            for name in FILES.into_iter().filter(|name| rights::contains(place, name)) {
                for (ability, action, resource) in [
                    (Ability::List, Action::ListBucket, bucket_of(name)),
                    (Ability::Read, Action::GetObject, name),
                    (Ability::Write, Action::PutObject, name),
                    (Ability::Delete, Action::DeleteObject, name),
                ] {
                    let context = Context {
                        is_encrypted: random.random(),
                        user: random.random_bool(0.5).then_some("u"),
                        now_ms: Some(random.random_range(0..2000)),
                        ..Context::default()
                    };
                    let request = AccessRequest { context, ..AccessRequest::new(action, resource) };
                    let of_bucket =
                        if name.starts_with("app/") { access.verdict(&request) } else { Verdict::Silent };
                    let user_may = of_bucket != Verdict::Deny
                        && decide(Rules::Sender(&sets), &request).verdict == Verdict::Allow;
                    for (openings, is_allowed) in
                        [(&of_user, user_may), (&of_strangers, of_bucket == Verdict::Allow)]
                    {
                        let around = || {
                            openings
                                .iter()
                                .filter(|it| it.may.contains(&ability) && rights::contains(&it.place, name))
                        };
                        let is_certain = around().any(|opening| opening.is_certain);
                        assert!(
                            !is_allowed || around().next().is_some(),
                            "seed {seed}: {request:?} {openings:?}"
                        );
                        assert!(is_allowed || !is_certain, "seed {seed}: {request:?} {openings:?}");
                        certain += usize::from(is_certain);
                    }
                }
            }
        }
        assert!(certain > 300, "{certain}");
    }
}
