//! Imports the named policies. None that exists here is replaced, because other users may have it.

use gossamer_proto::v1::NamedPolicy;
use gossamer_proto::v1::user_change::Kind;
use gossamer_s3_policy::user::find_document;
use serde_json::Value;

use super::document::{narrow, normalize};
use super::export::Export;
use super::item::{Item, ItemKind, Obstacle, Outcome, Report};
use super::names::{Names, Slot, choose_name};
use super::target::Target;
use crate::Error;

pub(super) async fn import_all(
    export: &Export,
    target: &Target<'_>,
    report: &mut Report,
) -> Result<Names, Error> {
    let mut names = Names::new(ItemKind::Policy);
    for (name, written) in &export.policies {
        let mut item = Item::new(ItemKind::Policy, name);
        let imported = import_policy(export, written, target, &mut item).await;
        names.add(name, report.record(item, imported)?);
    }
    Ok(names)
}

async fn import_policy(
    export: &Export,
    written: &Value,
    target: &Target<'_>,
    item: &mut Item,
) -> Result<Outcome, Obstacle> {
    let narrowed = narrow(written);
    target.require_level(narrowed.level).await?;
    let content = normalize(&narrowed.text);
    let inspect = |name: &str| match find_document(&target.before.policies, name) {
        None => Slot::Free,
        Some(here) if normalize(&here) == content => Slot::Equal,
        Some(_) => Slot::Taken,
    };
    let (name, slot) = choose_name(&item.name, &content, &export.policies, inspect)?;
    item.set_stored_name(&name);
    item.problems = narrowed.losses;
    if slot == Slot::Equal {
        return Ok(Outcome::Unchanged);
    }
    target.change(Kind::PutPolicy(NamedPolicy { name, document: narrowed.text })).await?;
    Ok(Outcome::Added)
}
