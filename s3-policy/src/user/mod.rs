//! The policies of users, of access keys and of temporary credentials. They have the language of bucket policies, but name no principal, and
//! can allow everything.

mod attached;
mod canned;
mod names;
#[cfg(test)]
mod tests;

use gossamer_proto::level;

pub use self::attached::Attached;
pub use self::canned::find_document;
use super::PolicyError::{self, Malformed, Unsupported};
use super::json::{Fields, Json};
use super::statement::{Patterns, Principal, Statement, find_level};
use super::{parse, sense};

/// The variables that stand for the id of the user.
const USER_VARIABLES: [&str; 2] = ["${aws:username}", "${aws:userid}"];

/// A policy, as it applies to one user.
#[derive(Debug)]
pub struct UserPolicy {
    /// Empty for that of an access key or a session.
    pub name: String,
    /// Whether it has a `Deny` that will lose a condition at [`level::STRICT_DENIALS`].
    pub will_deny_more: bool,
    pub(super) statements: Vec<Statement>,
}

impl UserPolicy {
    /// Refuses a new policy if any part would not be obeyed, or would protect less than it seems to.
    pub fn check(text: &str) -> Result<(), PolicyError> {
        UserPolicy::check_for_level(text).map(drop)
    }

    /// Like [`UserPolicy::check`], and returns the lowest level of a cluster that can have the policy. Machines that do not know that level
    /// would deny everything.
    pub fn check_for_level(text: &str) -> Result<u32, PolicyError> {
        read_statements(text, "user", sense::check_for_user).map(|statements| find_level(&statements))
    }

    /// Reads a stored policy for the user with this id, in a cluster at this level. One that this release does not understand denies everything.
    pub fn read_stored(name: &str, text: &str, user: &str, level: u32) -> UserPolicy {
        let stored = read_statements(text, user, |_| Ok(()))
            .unwrap_or_else(|_| vec![Statement::deny_all(Principal::User)]);
        let mended: Vec<_> = stored.iter().flat_map(sense::mend_for_user).collect();
        let is_strict = level >= level::STRICT_DENIALS;
        let will_deny_more = !is_strict && mended != stored;
        UserPolicy {
            name: name.to_owned(),
            will_deny_more,
            statements: if is_strict { mended } else { stored },
        }
    }

    /// Whether a verdict can depend on the tags of the object.
    pub fn reads_tags(&self) -> bool {
        self.statements.iter().any(Statement::reads_tags)
    }
}

/// Errors, also those of `check`, name their statement.
fn read_statements(
    text: &str,
    user: &str,
    check: fn(&Statement) -> Result<(), PolicyError>,
) -> Result<Vec<Statement>, PolicyError> {
    let read = |(number, json): (usize, Json)| {
        let sid = json.find_text("Sid").filter(|sid| !sid.is_empty()).map(|sid| format!(" ({sid})"));
        let place = format!("statement {number}{}", sid.unwrap_or_default());
        let name_user =
            |text: &str| USER_VARIABLES.iter().fold(text.to_owned(), |it, name| it.replace(name, user));
        let statement = read_statement(number, json.map_texts(&name_user));
        statement.and_then(|it| check(&it).map(|()| it)).map_err(|error| match error {
            Malformed(why) => Malformed(format!("in {place}, {why}")),
            Unsupported(what) => Unsupported(format!("{what}; see {place}")),
        })
    };
    (1..).zip(parse::document(text)?).map(read).collect()
}

fn read_statement(number: usize, json: Json) -> Result<Statement, PolicyError> {
    let mut fields = json.fields("a Statement")?;
    let effect = parse::effect(&mut fields)?;
    let known = ["Sid", "Principal", "Action", "NotAction", "Resource", "NotResource", "Condition"];
    parse::check_names(&fields, &known)?;
    if fields
        .remove("Principal")
        .map(parse::principal)
        .transpose()?
        .is_some_and(|it| it != Principal::Everybody)
    {
        return Err(Malformed("the Principal is always the user that has the policy".to_owned()));
    }
    let actions =
        take_patterns(&mut fields, "Action")?.ok_or_else(|| Malformed("Action is missing".to_owned()))?;
    if let Some(unknown) = actions.all.iter().find(|pattern| !names::is_known(pattern)) {
        return Err(Unsupported(format!("the Action {unknown}")));
    }
    let bare = Statement {
        number,
        effect,
        principal: Principal::User,
        actions,
        resources: None,
        conditions: Vec::new(),
    };
    let are_all = |test: fn(&str) -> bool| {
        !bare.actions.is_negated && bare.actions.all.iter().all(|it| test(&it.to_ascii_lowercase()))
    };
    if are_all(names::is_of_kms) {
        // KMS has resources and conditions of its own. No request here has such an action.
        return Ok(bare);
    }
    let resources = match take_patterns(&mut fields, "Resource")? {
        None if are_all(names::needs_no_resource) => None,
        None => return Err(Malformed("Resource is missing".to_owned())),
        Some(Patterns { all, is_negated }) => Some(Patterns {
            all: all.into_iter().map(parse::resource).collect::<Result<_, _>>()?,
            is_negated,
        }),
    };
    let conditions = fields.remove("Condition").map(parse::conditions).transpose()?.unwrap_or_default();
    Ok(Statement { resources, conditions, ..bare })
}

/// Takes an element, or its opposite.
fn take_patterns(fields: &mut Fields, name: &str) -> Result<Option<Patterns>, PolicyError> {
    match (fields.remove(name), fields.remove(&format!("Not{name}"))) {
        (Some(_), Some(_)) => Err(Malformed(format!("there is both {name} and Not{name}"))),
        (Some(json), None) => Ok(Some(Patterns::of(json.texts(name)?))),
        (None, Some(json)) => Ok(Some(Patterns { all: json.texts(name)?, is_negated: true })),
        (None, None) => Ok(None),
    }
}
