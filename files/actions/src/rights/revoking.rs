//! Finds the ways by which a key still reaches a place after its rights there were revoked.

use gossamer_client::mount::HardLinks;
use gossamer_client::{Client, KeyInfo};
use gossamer_mqtt_codec::topic;
use gossamer_proto::input::typed::for_shell;
use gossamer_proto::rights::{Rights, contains, scopes_of, topics_of};

use crate::Error;
use crate::access::Remedy;
use crate::text::name::shown;

/// Number of files with hard links that are named for each place.
const MAX_NAMED_FILES: usize = 50;

/// Describes what the key `name` may still do in the `revoked` scopes, apart from what the same change has `granted` there. The access has
/// ended only if the list is empty.
pub async fn find_remaining_access(
    client: &Client,
    name: &str,
    granted: &[(String, Rights)],
    revoked: &[String],
) -> Result<Vec<String>, Error> {
    let mut lines = Vec::new();
    if revoked.is_empty() {
        return Ok(lines);
    }
    let keys = client.keys_around(revoked).await?;
    let grants = keys.iter().filter(|key| key.name == name).flat_map(|key: &KeyInfo| &key.grants);
    for (scope, rights) in grants {
        if revoked.iter().any(|place| remains(scope, *rights, granted, place)) {
            lines.push(format!(
                "{name} may still {rights} {}: revoke that, and grant the parts that should stay",
                shown(scope)
            ));
        }
    }
    if keys.iter().any(|key| key.name == name && key.is_administrator) {
        let remove = Remedy::RemoveAdministrator(name);
        lines.push(format!("{name} still owns everything as an administrator: `{remove}` ends that"));
    }
    let member = keys.iter().find(|key| key.name == name);
    let joined =
        keys.iter().filter_map(|group| Some((member.filter(|it| it.groups.contains(&group.name))?, group)));
    for (member, group) in joined {
        for (scope, rights) in &group.grants {
            // Unlike the key's own grants, those of its groups stay within the revoked places.
            let stays = |place: &String| {
                let is_granted = |(at, new): &(String, Rights)| contains(at, scope) && new.has(*rights);
                remains(scope, *rights, granted, place)
                    || (contains(place, scope) && !granted.iter().any(is_granted))
            };
            if revoked.iter().any(stays) {
                let leave = Remedy::of_membership(member, group);
                lines.push(format!(
                    "{name} may still {rights} {} as a member of {}: `{leave}` ends that",
                    shown(scope),
                    group.name
                ));
            }
        }
    }
    for place in revoked.iter().filter(|place| topics_of(place).is_none()) {
        let mut count = 0;
        let add = |file: String| {
            count += 1;
            if count <= MAX_NAMED_FILES {
                let stat = format!("gossamer stat {}", for_shell(&file));
                lines.push(format!(
                    "{name} may still read {file} through a hard link: `{stat}` shows its other names"
                ));
            }
        };
        if let Err(error) = HardLinks(client).find_indirect(name, place, add).await {
            lines.push(format!(
                "{name} may still read files in {} through hard links, which could not be searched: {error}",
                shown(place)
            ));
        }
        if count > MAX_NAMED_FILES {
            lines.push(format!("and {} more such files in {}", count - MAX_NAMED_FILES, shown(place)));
        }
    }
    Ok(lines)
}

/// Whether rights in `scope` reach a revoked `place` against the intention of the change. The place may be a folder without its last slash.
fn remains(scope: &str, rights: Rights, granted: &[(String, Rights)], place: &str) -> bool {
    let granted_in = |at: &str| {
        granted.iter().filter(|(scope, _)| scope == at).fold(Rights::NONE, |all, (_, some)| all | *some)
    };
    let (is_around, is_inside) = match (topics_of(scope), topics_of(place)) {
        (Some(kept), Some(gone)) => (topic::covers(kept, gone), topic::covers(gone, kept)),
        _ => (
            scopes_of(place).any(|outer| outer == scope),
            scope.strip_prefix(place).is_some_and(|rest| rest.starts_with('/')),
        ),
    };
    if is_around { !granted_in(place).has(rights) } else { is_inside && !granted_in(scope).has(rights) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rights that stay after `--revoke` and still reach the revoked place are noticed, and no others.
    #[test]
    fn rights_that_stay() {
        for (scope, granted, revoked, expected) in [
            ("photos/", None, "photos/private/", true),
            ("photos/", Some("photos/"), "photos/private/", true),
            ("photos/", Some("photos/"), "photos/", false),
            ("", Some("photos/"), "photos/", false),
            ("", None, "photos/a", true),
            ("photos/2026/", None, "photos/2026", true),
            ("$topics/home/#", None, "$topics/home/1", true),
            ("$topics/home/1", None, "$topics/home/#", true),
            ("$topics/home/1", Some("$topics/home/1"), "$topics/home/#", false),
            ("", None, "$topics/home/1", true),
            ("photos/a", None, "photos/ab", false),
            ("photos/2026/", None, "photos/20", false),
            ("trips/", None, "photos/", false),
            ("$topics/home/1", None, "$topics/home/2", false),
        ] {
            let granted = Vec::from_iter(granted.map(|scope: &str| (scope.to_owned(), Rights::READ)));
            assert_eq!(
                remains(scope, Rights::READ, &granted, revoked),
                expected,
                "{scope} {granted:?} {revoked}"
            );
        }
    }
}
