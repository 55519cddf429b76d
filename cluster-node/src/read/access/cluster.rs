//! The roads that belong to no key: the token, the machines, open topics, and what takes files out of the cluster.

use gossamer_proto::identity::trust::Trust;
use gossamer_proto::name::is_folder;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::subscription;
use gossamer_proto::v1::subscription::Target;
use gossamer_proto::v1::{self, Ability, AccessRow, Road};

use super::{Page, Question, SurveyError, list_abilities, make_row};
use crate::topics::list_open_grants;

pub(super) fn list(question: Question<'_>) -> Result<Page, SurveyError> {
    let mut page = Page::default();
    if question.key.is_some() {
        return Ok(page);
    }
    let roads: &[Road] = match question.node.config.trust {
        Trust::Cluster(_) => &[Road::Token, Road::Machines],
        _ => &[Road::NoToken],
    };
    page.add(roads.iter().map(|road| make_row(*road, "", &list_abilities(Rights::OWN), question.place)));
    if question.place == EVERYTHING {
        for (scope, rights) in list_open_grants(question.node).unwrap_or_default() {
            page.add([make_row(Road::OpenTopics, "", &list_abilities(rights), &scope)]);
        }
    }
    for job in &question.access.backups.jobs {
        let machine = job.plan.as_ref().map_or("", |plan| &plan.machine);
        let row = make_row(Road::Backup, machine, &list_abilities(Rights::READ), question.place);
        page.add([AccessRow { source: job.name.clone(), ..row }]);
    }
    for (subscription, progress) in question.node.catalogue.subscriptions()? {
        page.add(describe(question, &subscription, progress.number));
    }
    Ok(page)
}

fn describe(question: Question<'_>, subscription: &v1::Subscription, number: u64) -> Option<AccessRow> {
    let prefix = subscription.prefix.as_str();
    let folder = subscription::scope(prefix);
    let has_all = question.place.starts_with(prefix);
    let is_scope = question.place == EVERYTHING || is_folder(question.place);
    let has_part = is_scope && prefix.starts_with(question.place);
    if !has_all && !has_part {
        return None;
    }
    let place = if has_all { question.place } else { folder };
    let row = match subscription.target.as_ref()? {
        Target::Hook(hook) => {
            let is_shown = question.has_requester(Rights::OWN, folder);
            let url = if is_shown { subscription::shown(&hook.url) } else { "" };
            make_row(Road::Hook, url, &[Ability::List], place)
        }
        Target::Mirror(mirror) => {
            let target = format!("{}:{}", mirror.cluster, mirror.prefix);
            make_row(Road::Mirror, &target, &list_abilities(Rights::READ), place)
        }
    };
    // It goes on when its key has the rights again.
    let is_paused = question.access.clients.check_subscription(subscription.by, subscription).is_err();
    let is_uncertain = is_paused || (!has_all && folder != prefix);
    Some(AccessRow { source: number.to_string(), is_uncertain, ..row })
}
