//! Keys and their rights as `gossamer key` prints them: in a table, or in JSON.

use gossamer_actions::rights::list_suspended_with_maker;
use gossamer_actions::text::name::shown;
use gossamer_client::KeyInfo;
use gossamer_proto::rights::Rights;
use serde::Serialize;

use crate::args::Common;
use crate::failure::Failure;
use crate::show::{self, size, table};

/// A key in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row {
    name: String,
    /// Where it may read, also where it owns everything.
    read: Vec<String>,
    write: Vec<String>,
    own: Vec<String>,
    until: Option<String>,
    /// The id by which S3 clients use it.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    /// The names of its policies, if it is an S3 user.
    #[serde(skip_serializing_if = "Option::is_none")]
    policies: Option<Vec<String>>,
    /// Where a link allows nothing, because its file or folder has left that name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    asleep: Vec<String>,
    /// The other places that do not exist.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    gone: Vec<String>,
    /// The key that limits it, and with which it ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    maker: Option<String>,
    /// Where its maker allows less.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    withheld: Vec<String>,
    /// The groups whose rights add to these.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    groups: Vec<String>,
    /// It owns everything, whatever the lists say.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_administrator: bool,
    /// The day, in UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_used: Option<String>,
    /// Why a person who signs in at the provider has no rights now.
    #[serde(skip_serializing_if = "Option::is_none")]
    suspended: Option<&'static str>,
}

pub(super) fn print(common: &Common, keys: Vec<KeyInfo>) -> Result<(), Failure> {
    if common.json {
        return keys.into_iter().map(Row::of).try_for_each(|row| show::json(&row));
    }
    let made = list_suspended_with_maker(&keys);
    let lines: Vec<Vec<String>> = keys.iter().flat_map(|key| lines(key, made.contains(&key.name))).collect();
    table::lines(&lines, &[]).iter().try_for_each(|line| show::line(line))
}

/// One line for each folder. The first one also has the name, and remarks on the whole key.
fn lines(key: &KeyInfo, has_suspended_maker: bool) -> Vec<Vec<String>> {
    let until = key.until_ms.map(|until| format!("until {}", size::minute(until)));
    let maker = key.maker.as_ref().map(|maker| format!("by {maker}"));
    let groups = (!key.groups.is_empty()).then(|| format!("in {}", key.groups.join(" ")));
    let role = key.is_administrator.then(|| "administrator".to_owned());
    let used = key.last_used.as_ref().map(|day| format!("last used {day}"));
    let suspended =
        key.binding.as_ref().filter(|binding| binding.is_suspended()).map(|_| "suspended".to_owned());
    let remarks: Vec<String> = [suspended, role, until, maker, groups, used].into_iter().flatten().collect();
    let mut head = Some((key.name.clone(), (!remarks.is_empty()).then(|| remarks.join(", "))));
    let mut line = |rights: String, scope: &str| {
        let (name, remarks) = head.take().unwrap_or_default();
        [name, rights, scope.to_owned()].into_iter().chain(remarks).collect()
    };
    if let Some(policies) = &key.policies {
        return vec![line("S3 user".to_owned(), &format!("by its policies: {}", policies.join(", ")))];
    }
    match &key.grants[..] {
        [] if key.is_administrator => vec![line(Rights::OWN.to_string(), "/")],
        [] if !key.groups.is_empty() => vec![line("as its groups".to_owned(), "-")],
        [] => vec![line("nothing".to_owned(), "-")],
        [(scope, _)] if key.link.as_ref().is_some_and(|link| link.limit.is_some()) => {
            vec![line("upload".to_owned(), &marked(key, scope, has_suspended_maker))]
        }
        grants => grants
            .iter()
            .map(|(scope, rights)| line(rights.to_string(), &marked(key, scope, has_suspended_maker)))
            .collect(),
    }
}

/// A scope, and why the right is of no use now.
fn marked(key: &KeyInfo, scope: &String, has_suspended_maker: bool) -> String {
    if has_suspended_maker {
        format!("{} (suspended with its maker)", shown(scope))
    } else if key.link.as_ref().is_some_and(|link| link.is_suspended) {
        format!("{scope} (suspended)")
    } else if key.withheld.contains(scope) {
        format!("{} (limited by its maker)", shown(scope))
    } else if key.asleep.contains(scope) {
        format!("{scope} (asleep)")
    } else if key.gone.contains(scope) {
        format!("{scope} (not there)")
    } else {
        shown(scope).to_owned()
    }
}

impl Row {
    fn of(key: KeyInfo) -> Row {
        let with = |needed: Rights| {
            let scopes = key.grants.iter().filter(|(_, rights)| rights.has(needed));
            scopes.map(|(scope, _)| shown(scope).to_owned()).collect()
        };
        let read = with(Rights::READ);
        let write = with(Rights::WRITE);
        let own = with(Rights::OWN);
        Row {
            read,
            write,
            own,
            until: key.until_ms.map(size::time),
            name: key.name,
            id: key.id,
            policies: key.policies,
            asleep: key.asleep,
            gone: key.gone,
            maker: key.maker,
            groups: key.groups,
            is_administrator: key.is_administrator,
            last_used: key.last_used,
            suspended: key.binding.and_then(|binding| binding.explain_suspension()),
            withheld: key.withheld.iter().map(|scope| shown(scope).to_owned()).collect(),
        }
    }
}
