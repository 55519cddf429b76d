//! The further credentials of a key that has access. Each reaches the places of the key's own rows.

use std::collections::BTreeSet;

use gossamer_proto::rights::{EVERYTHING, MEMBER, Rights};
use gossamer_proto::setting::TextSetting;
use gossamer_proto::v1::{Ability, AccessRow, ChildKey, ChildKind, Road};

use super::{Question, make_row};
use crate::storage::catalogue::client_keys::ClientKey;

/// `granted` are the rows of the key. As with `session ls`, only the key itself and the owners of everything see its credentials.
pub(super) fn list(
    question: Question<'_>,
    number: u64,
    key: &ClientKey,
    granted: &[AccessRow],
) -> Vec<AccessRow> {
    let may: BTreeSet<Ability> = granted.iter().flat_map(AccessRow::may).collect();
    if may.is_empty() {
        return Vec::new();
    }
    let may = Vec::from_iter(may);
    let template = AccessRow {
        until_ms: key.record.until_ms,
        ..make_row(Road::Unspecified, &key.record.name, &may, question.place)
    };
    let mut rows = Vec::from_iter(describe_relay(question, &template));
    let provider = question.access.clients.provider_rows.provider.as_ref();
    if let Some(provider) = provider.filter(|_| !key.record.claim.is_empty()) {
        let detail = key.record.claim.clone();
        rows.push(AccessRow {
            road: Road::ProviderClaim.into(),
            source: provider.issuer.clone(),
            detail,
            ..template.clone()
        });
    }
    if number != question.by && !question.has_requester(Rights::OWN, EVERYTHING) {
        return rows;
    }
    if key.logins.password.is_some() {
        rows.push(AccessRow { road: Road::Password.into(), ..template.clone() });
    }
    if let Some(binding) = &key.record.binding {
        let detail = binding.label.clone();
        rows.push(AccessRow {
            road: Road::ProviderAccount.into(),
            source: binding.issuer.clone(),
            detail,
            ..template.clone()
        });
    }
    let now_ms = question.node.world.clock.unix_ms();
    rows.extend(key.logins.children.iter().filter_map(|child| describe_child(child, &template, now_ms)));
    for access_key in question.access.clients.user_rows.access_keys.values() {
        let has_ended = access_key.is_disabled || (1..=now_ms).contains(&access_key.until_ms);
        if access_key.parent == key.record.id && !has_ended {
            rows.push(AccessRow {
                road: Road::AccessKey.into(),
                source: access_key.id.clone(),
                detail: access_key.name.clone(),
                is_uncertain: !access_key.policy.is_empty(),
                until_ms: choose_earlier(template.until_ms, access_key.until_ms),
                ..template.clone()
            });
        }
    }
    rows
}

fn describe_child(child: &ChildKey, template: &AccessRow, now_ms: u64) -> Option<AccessRow> {
    let until_ms = child.until_ms().unwrap_or(0);
    let road = match child.kind() {
        ChildKind::Session => Road::Session,
        ChildKind::S3 => Road::S3Key,
        ChildKind::Smb => Road::SmbPassword,
        ChildKind::Webdav => Road::WebdavPassword,
        ChildKind::Pair => Road::PairedFolder,
        ChildKind::Invitation if child.spent_ms == 0 && now_ms < until_ms => Road::Invitation,
        ChildKind::Invitation | ChildKind::Unspecified => return None,
    };
    let mut row = AccessRow {
        road: road.into(),
        source: child.id().to_string(),
        detail: child.device.clone(),
        until_ms: choose_earlier(template.until_ms, until_ms),
        ..template.clone()
    };
    if child.protocol().is_some() {
        row.may.retain(|ability| *ability != i32::from(Ability::Manage));
    }
    Some(row)
}

/// The relay of a key that `open-relays` names lends its rights to clients without a password.
fn describe_relay(question: Question<'_>, template: &AccessRow) -> Option<AccessRow> {
    let setting = question.node.catalogue.text(TextSetting::OpenRelays);
    let is_open = setting.split(',').any(|name| name == template.who);
    is_open.then(|| AccessRow {
        road: Road::OpenRelay.into(),
        source: if question.by == MEMBER { setting } else { String::new() },
        is_uncertain: true,
        ..template.clone()
    })
}

/// 0 stands for never.
fn choose_earlier(one_ms: u64, other_ms: u64) -> u64 {
    [one_ms, other_ms].into_iter().filter(|ms| *ms > 0).min().unwrap_or(0)
}
