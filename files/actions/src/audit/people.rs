//! The words for changes of logins, of S3 users and at the provider.

use gossamer_proto::login::ChildId;
use gossamer_proto::v1::provider_change::Kind as ProviderKind;
use gossamer_proto::v1::user_change::Kind as UserKind;
use gossamer_proto::v1::{ChildKey, UserGroupStep, change_login::Change};

use super::Words;

pub(super) fn user_change(change: UserKind) -> Words {
    let (what, object) = match change {
        UserKind::PutUser(put) => ("user set", put.id),
        UserKind::SwitchUser(switch) if switch.is_disabled => ("user disabled", switch.id),
        UserKind::SwitchUser(switch) => ("user enabled", switch.id),
        UserKind::Bind(bind) if bind.detaches_others => {
            return ("policies set", bind.id, bind.attached.join(", "));
        }
        UserKind::Bind(bind) if bind.attached.is_empty() => {
            return ("policies detached", bind.id, bind.detached.join(", "));
        }
        UserKind::Bind(bind) => return ("policies attached", bind.id, bind.attached.join(", ")),
        UserKind::BindGroup(bind) => {
            let (what, name, policies) = user_change(UserKind::Bind(bind));
            return (what, format!("group {name}"), policies);
        }
        UserKind::ChangeGroup(change) => {
            let what = match change.step() {
                UserGroupStep::Join | UserGroupStep::Unspecified => "user group joined",
                UserGroupStep::Leave => "user group left",
                UserGroupStep::Remove => "user group removed",
                UserGroupStep::Enable => "user group enabled",
                UserGroupStep::Disable => "user group disabled",
            };
            return (what, change.name, change.members.join(", "));
        }
        UserKind::RemoveUser(id) => ("user removed", id),
        UserKind::PutPolicy(put) => ("policy stored", put.name),
        UserKind::RemovePolicy(name) => ("policy removed", name),
        UserKind::AddAccessKey(add) => return ("access key added", add.id, format!("of {}", add.parent)),
        UserKind::EditAccessKey(edit) => ("access key changed", edit.id),
        UserKind::RemoveAccessKey(id) => ("access key removed", id),
    };
    (what, object, String::new())
}

pub(super) fn describe_provider_change(change: ProviderKind) -> Words {
    let list_claims = |values: &[String]| {
        if values.is_empty() { "no claims".to_owned() } else { format!("claims {}", values.join(", ")) }
    };
    match change {
        ProviderKind::Set(set) => ("provider set", set.issuer, format!("client {}", set.client_id)),
        ProviderKind::Remove(_) => ("provider removed", String::new(), String::new()),
        ProviderKind::Resume(name) => ("person resumed", name, String::new()),
        ProviderKind::SignIn(it) => (
            "signed in at the provider",
            it.name,
            format!("as {} with {}: {}", it.label, list_claims(&it.claim_values), it.device),
        ),
        ProviderKind::Confirm(it) => {
            ("person confirmed", it.name, format!("with {}", list_claims(&it.claim_values)))
        }
        ProviderKind::Suspend(it) => ("person suspended", it.name.clone(), it.cause().explain().to_owned()),
    }
}

pub(super) fn login_change(change: Option<Change>) -> (&'static str, String) {
    let shown = |child: ChildKey| format!("{} {}", child.id(), child.device).trim_end().to_owned();
    match change {
        Some(Change::Invite(invitation)) => ("invited", shown(invitation)),
        Some(Change::Accept(accept)) => ("invitation accepted", shown(accept.session.unwrap_or_default())),
        Some(Change::Begin(begin)) => ("signed in", shown(begin.session.unwrap_or_default())),
        Some(Change::Password(_)) => ("password changed", String::new()),
        Some(Change::AddS3(key)) => ("S3 key added", shown(key)),
        Some(Change::AddPassword(add)) => {
            let child = add.child.unwrap_or_default();
            let protocol = child.protocol().map(|protocol| format!("{protocol} ")).unwrap_or_default();
            ("password generated", protocol + &shown(child))
        }
        Some(Change::End(end)) => (
            "session ended",
            end.ids.iter().map(|id| ChildId(*id).to_string()).collect::<Vec<_>>().join(", "),
        ),
        None => ("unknown to this version", String::new()),
    }
}
