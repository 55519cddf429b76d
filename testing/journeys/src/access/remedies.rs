//! Does what the command of a row does.

use anyhow::{Context, Result, bail};
use gossamer_actions::access::Remedy;
use gossamer_client::administrators::Administrators;
use gossamer_client::groups::Groups;
use gossamer_proto::v1::backup_change::Kind as BackupChange;
use gossamer_proto::v1::user_change::Kind as UserChange;
use gossamer_proto::v1::{GroupStep, SwitchUser};
use gossamer_s3_client::{Method, Request};

use super::office::Office;

pub(super) fn apply(remedy: Remedy<'_>, office: &mut Office) -> Result<()> {
    let waiter = &office.machine.waiter;
    let client = &office.machine.client;
    match remedy {
        Remedy::Revoke { key, scope } => waiter.wait(client.grant_key(key, &[], &[scope.to_owned()])),
        Remedy::Leave { group, key } => {
            waiter.wait(Groups(client).change(GroupStep::Leave, group, &[key.to_owned()]))
        }
        Remedy::RemoveAdministrator(key) => waiter.wait(Administrators(client).remove(key)),
        Remedy::Unmap(group) => waiter.wait(Groups(client).change(GroupStep::Map, group, &[])),
        Remedy::EndKey(key) | Remedy::EndLink(key) => waiter.wait(client.end_key(key)),
        Remedy::EndChild { key, id } => waiter.wait(client.end_children(key, &[id.parse()?])),
        Remedy::DisableUser(id) => {
            office.change_users(UserChange::SwitchUser(SwitchUser { id: id.to_owned(), is_disabled: true }))
        }
        Remedy::RemoveAccessKey(id) => office.change_users(UserChange::RemoveAccessKey(id.to_owned())),
        Remedy::DeletePolicy(bucket) => {
            office.call_s3(&Request::new(Method::DELETE, bucket, "").query("policy", ""))
        }
        Remedy::CloseBucket(bucket) => office.set_acl(bucket, "private"),
        Remedy::CloseObject(name) => {
            office.private_files.insert(name.to_owned());
            office.set_acl(name, "private")
        }
        Remedy::RemoveName(name) => waiter.wait(client.delete(name, None)).map(drop),
        Remedy::RemoveHook(number) => {
            let hooks = waiter.wait(client.subscriptions())?;
            let hook = hooks.iter().find(|hook| hook.number.to_string() == number).context("no such hook")?;
            waiter.wait(client.unsubscribe(hook))
        }
        Remedy::RemoveBackupJob(name) => {
            let backups = waiter.wait(client.backups())?;
            let job = backups.job(name).context("no such job")?;
            waiter.wait(client.change_backup(job, BackupChange::Remove(true))).map(drop)
        }
        Remedy::ReplaceToken
        | Remedy::CloseRelay { .. }
        | Remedy::CloseTopics
        | Remedy::DeleteLifecycle(_)
        | Remedy::RemoveMirror(_) => bail!("no change opens what `{remedy}` closes"),
    }
}
