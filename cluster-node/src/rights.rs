//! Judges tasks by the rights that the catalogue has for the requester. A refusal names the missing right, and says who may grant it.
//!
//! # What it does not guarantee
//! - The rights may be gone by the time a write is applied. Apply checks them again, and makes the final decision.

use gossamer_proto::input::typed::for_shell;
use gossamer_proto::login::is_invited;
use gossamer_proto::password::{Protocol, key_of};
use gossamer_proto::rights::{EVERYTHING, GUESTS, GUESTS_NAME, MEMBER, Rights, topics_of};
use gossamer_proto::task::Need;
use gossamer_proto::v1::{self, Code, change_key, change_subscription, command, task::Kind};

use crate::steal::answer::{Answer, definite, unavailable};
use crate::storage::catalogue::Catalogue;
use crate::storage::catalogue::administrators::Administrators;
use crate::storage::catalogue::client_keys::{ClientKeys, Missing};
use crate::storage::catalogue::links::GuardedLink;
use crate::storage::catalogue::makers::Makers;
use crate::storage::catalogue::reasons::Reasons;

/// Maximum number of keys that a refusal names as able to grant the missing right.
const MAX_NAMED_KEYS: usize = 3;

/// Returns the refusal if the requester `by` may not do this. Names that it may not read are left out of the answer later, where the task
/// is carried out.
pub(crate) fn refusal(catalogue: &Catalogue, by: u64, task: &Kind) -> Option<Answer> {
    if by == MEMBER {
        return None;
    }
    let Some(access) = catalogue.access() else {
        return Some(unavailable("this node is about to get the catalogue"));
    };
    let missing = judge(&access.clients, by, task).err()?;
    Some(refused(&access.clients, by, &missing))
}

/// Checks that the requester `by` may do this.
pub(crate) fn judge(clients: &ClientKeys, by: u64, task: &Kind) -> Result<(), Missing> {
    let need = task.terms().need;
    if is_invited(by) && !matches!(need, Need::Key(_)) {
        return Err(Missing::Token);
    }
    if let Some(link) = GuardedLink::find(clients, by) {
        match task {
            Kind::OpenWrite(v1::OpenWrite { name, .. })
            | Kind::Put(v1::Put { name, .. })
            | Kind::CommitWrite(v1::CommitWrite { name, .. }) => return link.check_store(name),
            Kind::Delete(delete) => return link.check_remove(&delete.name),
            _ => {}
        }
    }
    // A guest is a guest of the other clusters already, so it gains nothing by what this one may do there.
    if let (GUESTS, Kind::SendFile(send)) = (by, task) {
        return clients.check(by, Rights::READ, &send.name);
    }
    match need {
        Need::Nothing => Ok(()),
        Need::Token => Err(Missing::Token),
        Need::Administrator => Administrators(clients).check(by),
        Need::Rights(rights, name) => clients.check(by, rights, name),
        Need::Prefix(prefix) => clients.check_prefix(by, prefix),
        Need::Copy(copy) => clients.check_copy(by, &copy.from, &copy.to, copy.remove),
        Need::Mount(task) => task.change.as_ref().map_or(Ok(()), |change| clients.judge_mount(by, change)),
        Need::History(task) => {
            task.change.as_ref().map_or(Ok(()), |change| clients.judge_history(by, change))
        }
        Need::Key(task) => command(task).map_or(Ok(()), |kind| clients.judge(by, &kind)),
        Need::Subscription(task) => subscription(task).map_or(Ok(()), |kind| clients.judge(by, &kind)),
    }
}

/// The command of the log that changes a key.
pub(crate) fn command(task: &v1::ChangeKey) -> Option<command::Kind> {
    Some(match task.change.clone()? {
        change_key::Change::Add(add) | change_key::Change::AddLink(add) => command::Kind::AddKey(add),
        change_key::Change::Grant(grant) => command::Kind::GrantKey(grant),
        change_key::Change::Users(change) => command::Kind::Users(change),
        change_key::Change::Adopt(adopt) => command::Kind::AdoptKey(adopt),
        change_key::Change::Group(change) => command::Kind::ChangeGroup(change),
        change_key::Change::Administrator(set) => command::Kind::SetAdministrator(set),
        change_key::Change::Used(used) => command::Kind::NoteUse(used),
        change_key::Change::Provider(change) => command::Kind::Provider(change),
        change_key::Change::End(end) => command::Kind::EndKey(end),
        change_key::Change::Login(change) | change_key::Change::CheckLogin(change) => {
            command::Kind::ChangeLogin(change)
        }
    })
}

/// The command of the log that adds or ends a hook or mirror.
pub(crate) fn subscription(task: &v1::ChangeSubscription) -> Option<command::Kind> {
    Some(match task.change.clone()? {
        change_subscription::Change::Add(add) => command::Kind::Subscribe(add),
        change_subscription::Change::End(end) => command::Kind::Unsubscribe(end),
    })
}

/// Waits until the requester `by` lacks something that work in progress needs, and returns the refusal.
pub(crate) async fn revoked(
    catalogue: &Catalogue,
    by: u64,
    check: impl Fn(&ClientKeys) -> Result<(), Missing>,
) -> String {
    let mut changes = catalogue.access_changes();
    loop {
        changes.mark_unchanged();
        // The rights are not known while the catalogue is being replaced.
        if let Some(access) = catalogue.access()
            && let Err(missing) = check(&access.clients)
        {
            return text(&access.clients, by, &missing);
        }
        // This cannot fail, because the catalogue has the other end.
        let _ = changes.changed().await;
    }
}

/// The refusal for a requester that lacks this.
pub(crate) fn refused(clients: &ClientKeys, by: u64, missing: &Missing) -> Answer {
    definite(Code::Refused, text(clients, by, missing))
}

/// Says what is missing, who may grant it, and how.
pub(crate) fn text(clients: &ClientKeys, by: u64, missing: &Missing) -> String {
    let name = clients.name(by);
    if let Some(protocol) = Protocol::of_requester(by) {
        if name.is_empty() {
            return format!("this {protocol} password has ended");
        }
        if matches!(missing, Missing::Token | Missing::Administrator | Missing::Rights(Rights::OWN, _)) {
            return format!("the {protocol} password of {name} may only read and write files");
        }
    }
    let who = match name {
        "" if is_invited(by) => {
            return "this is an invitation: open its link, or pass the whole link to `gossamer login`"
                .to_owned();
        }
        "" => return "this key has ended; `gossamer key add` creates a new one".to_owned(),
        GUESTS_NAME => "guests".to_owned(),
        key => format!("the key {key}"),
    };
    let binding = clients.keys.get(&key_of(by)).and_then(|key| key.record.binding.as_deref());
    if let Some(why) = binding.and_then(v1::Binding::explain_suspension) {
        return format!("{name} is suspended ({why}): sign in to the web UI, and open Account");
    }
    let (rights, scope) = match missing {
        Missing::Rights(rights, scope) => (*rights, scope),
        Missing::Administrator => {
            return format!(
                "{who} may not do this: it requires the token of the cluster, or an administrator, whom `gossamer admin add` makes"
            );
        }
        Missing::Token => {
            return format!(
                "{who} may not do this: it requires the token of the cluster, which `gossamer token` on one of its machines prints"
            );
        }
    };
    let folder = match topics_of(scope) {
        // A filter of topics lies in no folder.
        Some(_) => &scope[..],
        // Rights in the folder are what people usually want to give.
        None => &scope[..scope.rfind('/').map_or(0, |slash| slash + 1)],
    };
    let all = if scope.is_empty() { "everything".to_owned() } else { scope.clone() };
    if let Some(key) = clients.keys.get(&by).filter(|key| Reasons(clients).sum(key, scope).has(rights))
        && Makers(clients).withholds(key, scope, rights)
    {
        let maker = clients.name(key.maker());
        return format!(
            "{who} may not {rights} {all}, because its maker {maker} lacks the rights. With the token, `gossamer key adopt {name}` \
             frees it from that maker"
        );
    }
    let mut grantors = vec![if by == GUESTS { "The token of that cluster" } else { "The token" }.to_owned()];
    // Only a key that owns everything decides about guests.
    let decided = if name == GUESTS_NAME { EVERYTHING } else { folder };
    grantors.extend(clients.owners(decided).take(MAX_NAMED_KEYS).map(|owner| format!("the key {owner}")));
    format!(
        "{who} may not {rights} {all}. {} can grant it: gossamer key grant {name}{}",
        grantors.join(" or "),
        options(rights, if folder.is_empty() { "/" } else { folder })
    )
}

/// The options of a command that grant these rights.
fn options(rights: Rights, scope: &str) -> String {
    let scope = for_shell(scope);
    let single = [(Rights::READ, "--read"), (Rights::WRITE, "--write")];
    match rights {
        Rights::OWN => format!(" --own {scope}"),
        _ => single
            .iter()
            .filter(|(right, _)| rights.has(*right))
            .map(|(_, option)| format!(" {option} {scope}"))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::storage::catalogue::client_keys::ClientKey;

    /// A refusal names the missing right, those who may grant it, and the command that does so.
    #[test]
    fn messages() {
        let key = |name: &str, scope: &str, rights| {
            let record = v1::AddKey { name: name.to_owned(), ..Default::default() };
            ClientKey { record, grants: BTreeMap::from([(scope.to_owned(), rights)]), ..Default::default() }
        };
        let keys = [(7, key("anna", "trips/", Rights::READ)), (8, key("ben", "photos/", Rights::OWN))];
        let clients = ClientKeys::from_iter(keys);
        let said = |by, task: Kind| {
            let missing = judge(&clients, by, &task).unwrap_err();
            text(&clients, by, &missing)
        };
        let put = |name: &str| Kind::Put(v1::Put { name: name.to_owned(), ..Default::default() });
        assert_eq!(
            said(7, put("photos/2024/a")),
            "the key anna may not write photos/2024/a. The token or the key ben can grant it: \
             gossamer key grant anna --write photos/2024/"
        );
        assert_eq!(
            said(7, Kind::ReadNeighbours(v1::ReadNeighbours {})),
            "the key anna may not read and write everything. The token can grant it: \
             gossamer key grant anna --read / --write /"
        );
        assert!(said(7, put("photos/My trip/a")).ends_with(" --write 'photos/My trip/'"));
        let grant = v1::Grant { scope: "$topics/home/#".to_owned(), rights: 3, ..Default::default() };
        let add = v1::AddKey { name: "cora".to_owned(), grants: vec![grant], ..Default::default() };
        let add = v1::ChangeKey { change: Some(change_key::Change::Add(add)), ..Default::default() };
        assert!(said(8, Kind::ChangeKey(add)).ends_with("grant ben --own '$topics/home/#'"));
        assert!(said(8, Kind::Mark(v1::Mark {})).contains("requires the token"));
        assert!(said(9, put("photos/a")).contains("has ended"));
        let read = Kind::Read(v1::Read { name: "trips/a".to_owned(), ..Default::default() });
        assert!(judge(&clients, 7, &read).is_ok());
        assert!(said(GUESTS, put("photos/a")).ends_with("gossamer key grant @guests --write photos/"));
        let watch = |prefix: &str| Kind::Watch(v1::Watch { prefix: prefix.to_owned(), after: None });
        assert!(["", "tr", "trips/a"].iter().all(|prefix| judge(&clients, 7, &watch(prefix)).is_ok()));
        assert!(said(7, watch("photos/")).contains("may not read photos/"));
    }
}
