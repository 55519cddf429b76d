//! Imports the groups, without their members. None that has members or policies here is changed.

use gossamer_proto::user::MAX_ATTACHED;
use gossamer_proto::v1::UserGroupStep;
use gossamer_proto::v1::user_change::Kind;

use super::export::{Export, Group};
use super::item::{Item, ItemKind, Obstacle, Outcome, Report};
use super::names::{Names, Slot, choose_name};
use super::target::{Target, describe_binding};
use crate::Error;

pub(super) async fn import_all(
    export: &Export,
    policies: &Names,
    target: &Target<'_>,
    report: &mut Report,
) -> Result<Names, Error> {
    let mut names = Names::new(ItemKind::Group);
    for (name, group) in &export.groups {
        let mut item = Item::new(ItemKind::Group, name);
        let imported = import_group(export, group, policies, target, &mut item).await;
        names.add(name, report.record(item, imported)?);
    }
    Ok(names)
}

async fn import_group(
    export: &Export,
    group: &Group,
    policies: &Names,
    target: &Target<'_>,
    item: &mut Item,
) -> Result<Outcome, Obstacle> {
    let policies = policies.translate(&export.list_group_policies(&item.name))?;
    if policies.len() > MAX_ATTACHED {
        return Err(Obstacle::TooManyPolicies);
    }
    let is_disabled = group.status.is_disabled();
    let inspect = |name: &str| match target.before.groups.iter().find(|here| here.name == name) {
        None => Slot::Free,
        Some(here) if here.policies == policies && here.is_disabled == is_disabled => Slot::Equal,
        // An interrupted import leaves it so.
        Some(here) if here.policies.is_empty() && here.members.is_empty() => Slot::Free,
        Some(_) => Slot::Taken,
    };
    let content = format!("{is_disabled} {}", policies.join(","));
    let (name, slot) = choose_name(&item.name, &content, &export.groups, inspect)?;
    item.set_stored_name(&name);
    if slot == Slot::Equal {
        return Ok(Outcome::Unchanged);
    }
    let switch = if is_disabled { UserGroupStep::Disable } else { UserGroupStep::Enable };
    target.change_group(&name, UserGroupStep::Join, None).await?;
    target.change_group(&name, switch, None).await?;
    target.change(Kind::BindGroup(describe_binding(&name, policies))).await?;
    Ok(Outcome::Added)
}
