//! Keys of people and programs, as `gossamer key` has them. The cluster decides who may change what.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_actions::rights::{
    Departure, ListedLink, Remains, TypedRights, date, describe_end, describe_revocation,
    find_remaining_access, list_dependents, list_suspended_with_maker, scope,
};
use gossamer_actions::text::name::shown;
use gossamer_client::KeyInfo;
use gossamer_client::link::KEY_PREFIX;
use gossamer_client::logins::Purpose;
use gossamer_proto::group;
use gossamer_proto::identity::token::Token;
use gossamer_proto::rights::Rights;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::Session;

/// A new key.
#[derive(Deserialize)]
pub(crate) struct NewKeyRequest {
    name: String,
    #[serde(flatten)]
    rights: TypedRights,
    until: Option<String>,
}

/// The rights to grant and to revoke.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Grant {
    grant: TypedRights,
    revoke: Vec<String>,
    /// The rights within the revoked places that stay. Their places are spelled as they are stored.
    keep: TypedRights,
    #[serde(flatten)]
    confirmation: Confirmation,
}

/// A key and its rights. Fields are only ever added.
#[derive(Serialize)]
struct KeyResponse {
    name: String,
    holder: Holder,
    /// The scopes that it may read, including those that it owns.
    read: Vec<String>,
    write: Vec<String>,
    own: Vec<String>,
    /// When it expires, in UTC.
    until: Option<String>,
    /// Where a link allows nothing, because its file or folder has left that name.
    asleep: Vec<String>,
    /// The other places that do not exist.
    gone: Vec<String>,
    /// What it opens and on which terms, if it is a link.
    link: Option<ListedLink>,
    /// The key that limits it, and with which it ends.
    maker: Option<String>,
    /// Where its maker allows less.
    withheld: Vec<String>,
    /// It allows nothing, because the provider has suspended a person among its makers.
    has_suspended_maker: bool,
    /// The keys and links that end with it.
    dependents: Vec<String>,
    /// The groups whose rights add to these.
    groups: Vec<String>,
    /// It owns everything, whatever the lists say.
    is_administrator: bool,
    /// The day, in UTC.
    last_used: Option<String>,
    /// What the provider calls a person who signs in there.
    account: Option<String>,
    /// Why that person has no rights now.
    suspended: Option<&'static str>,
    /// The value at the provider that makes a person a member of this group.
    claim: Option<String>,
    /// The names of its policies, if it is an S3 user.
    policies: Option<Vec<String>>,
}

/// The answer to a change after which access has not ended as it was meant to.
#[derive(Serialize)]
struct RemainingResponse {
    remaining: Vec<String>,
}

pub(crate) fn answer_remaining(remaining: Vec<String>) -> Response<Body> {
    if remaining.is_empty() { status(StatusCode::NO_CONTENT) } else { json(&RemainingResponse { remaining }) }
}

/// The kind of holder of a key.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
enum Holder {
    /// It has a password, or an account at the provider.
    Person,
    /// It has an invitation, and no password yet.
    Invited,
    Link,
    Group,
    Program,
}

impl KeyResponse {
    fn of(
        key: KeyInfo,
        people: &BTreeMap<String, Holder>,
        dependents: Vec<String>,
        suspended: &BTreeSet<String>,
    ) -> Self {
        let other = match &key.name {
            name if name.starts_with(KEY_PREFIX) => Holder::Link,
            name if group::is_name(name) => Holder::Group,
            _ => Holder::Program,
        };
        let with = |needed: Rights| {
            let scopes = key.grants.iter().filter(|(_, rights)| rights.has(needed)).map(|(scope, _)| scope);
            scopes.map(|scope| shown(scope).to_owned()).collect()
        };
        let (read, write, own) = (with(Rights::READ), with(Rights::WRITE), with(Rights::OWN));
        KeyResponse {
            holder: people.get(&key.name).copied().unwrap_or(other),
            link: ListedLink::of(&key),
            read,
            write,
            own,
            until: key.until_ms.map(gossamer_client::json::time),
            has_suspended_maker: suspended.contains(&key.name),
            dependents,
            maker: key.maker,
            groups: key.groups,
            is_administrator: key.is_administrator,
            last_used: key.last_used,
            suspended: key.binding.as_ref().and_then(|binding| binding.explain_suspension()),
            account: key.binding.map(|binding| binding.label),
            claim: key.claim,
            policies: key.policies,
            withheld: key.withheld.iter().map(|scope| shown(scope).to_owned()).collect(),
            name: key.name,
            asleep: key.asleep,
            gone: key.gone,
        }
    }
}

impl Page {
    /// The token, without which there are no keys.
    pub(crate) fn token_for_keys(&self) -> Result<Token, Refusal> {
        let why = "this cluster has no token, so everybody may do everything, and keys would have no effect";
        self.clients.token().ok_or_else(|| Refusal::invalid(why))
    }

    /// Draws a key, which the cluster does not know yet.
    pub(crate) fn new_key(&self, name: &str) -> Result<Token, Refusal> {
        let why =
            "a key name must have 1 to 32 characters (a-z, 0-9, '-', '_'), and begin with a letter or digit";
        self.token_for_keys()?.for_client(name, &*self.world.random).map_err(|_| Refusal::invalid(why))
    }

    /// `GET /api/keys`.
    pub(crate) async fn keys(&self, session: &Session) -> Result<Response<Body>, Refusal> {
        let keys = session.client.keys_with_gone().await?;
        // A key that owns only some folders may not list logins, but may know which of the keys that it sees are people.
        let member = self.clients.member();
        let (children, with_password) = tokio::try_join!(member.children(), member.keys_with_password())?;
        let invitations = children.into_iter().filter(|child| child.purpose == Purpose::Invitation);
        let mut people: BTreeMap<_, _> = invitations.map(|child| (child.name, Holder::Invited)).collect();
        let bound = keys.iter().filter(|key| key.binding.is_some()).map(|key| key.name.clone());
        people.extend(with_password.into_iter().chain(bound).map(|name| (name, Holder::Person)));
        let makers: BTreeSet<&String> = keys.iter().filter_map(|key| key.maker.as_ref()).collect();
        let suspended = list_suspended_with_maker(&keys);
        let describe = |key: &KeyInfo| {
            // Each search goes through all keys, and few keys are makers.
            let dependents =
                if makers.contains(&key.name) { list_dependents(&keys, &key.name) } else { Vec::new() };
            KeyResponse::of(key.clone(), &people, dependents, &suspended)
        };
        Ok(json(&keys.iter().map(describe).collect::<Vec<_>>()))
    }

    /// `POST /api/keys`. The key is shown only now: nobody else knows it.
    pub(crate) async fn make_key(
        &self,
        session: &Session,
        request: NewKeyRequest,
    ) -> Result<Response<Body>, Refusal> {
        let NewKeyRequest { name, rights, until } = request;
        let grants = Box::pin(rights.resolve(&session.client)).await?;
        if grants.is_empty() {
            return Err(Refusal::invalid("say what the key may do, and in which folder"));
        }
        let until = until.filter(|until| !until.is_empty());
        let until = until.map(|until| date(&until)).transpose()?;
        if until.is_some_and(|until| until <= self.world.clock.unix_ms()) {
            return Err(Refusal::invalid("this date has passed"));
        }
        let key = self.new_key(&name)?;
        session.client.add_key(&key, &grants, until).await?;
        self.clients.until_known(&key).await;
        Ok(json(&serde_json::json!({ "key": key.to_string() })))
    }

    /// `PATCH /api/keys/NAME`.
    pub(crate) async fn change_key(
        &self,
        session: &Session,
        name: &str,
        request: Grant,
    ) -> Result<Response<Body>, Refusal> {
        let Grant { grant, revoke, keep, confirmation } = request;
        let client = &session.client;
        let mut grants = Box::pin(grant.resolve(client)).await?;
        grants.extend(keep.parse()?);
        let revoked = revoke.iter().map(|typed| scope(typed)).collect::<Result<Vec<_>, _>>()?;
        if grants.is_empty() && revoked.is_empty() {
            return Err(Refusal::invalid("say what changes"));
        }
        let consequences = describe_revocation(&client.keys().await?, name, &grants, &revoked);
        let change = Box::pin(async {
            client.grant_key(name, &grants, &revoked).await?;
            Ok(answer_remaining(Box::pin(find_remaining_access(client, name, &grants, &revoked)).await?))
        });
        confirmation.run(consequences, change).await
    }

    /// `POST /api/adoptions/NAME`.
    pub(crate) async fn adopt_key(&self, session: &Session, name: &str) -> Result<Response<Body>, Refusal> {
        session.client.adopt_key(name, None).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }

    /// `DELETE /api/keys/NAME`.
    pub(crate) async fn end_key(
        &self,
        session: &Session,
        name: &str,
        confirmation: Confirmation,
    ) -> Result<Response<Body>, Refusal> {
        let keys = session.client.keys().await?;
        confirmation.run(describe_end(&keys, name), Box::pin(end(session, name, &keys))).await
    }
}

/// Ends a key, and answers with what it has set up and what stays. `keys` are from before its end.
async fn end(session: &Session, name: &str, keys: &[KeyInfo]) -> Result<Response<Body>, Refusal> {
    let client = &session.client;
    if group::is_name(name) {
        client.end_key(name).await?;
        return Ok(answer_remaining(Departure::of_all(keys, name).find_kept(client).await?));
    }
    let mut ended = list_dependents(keys, name);
    ended.push(name.to_owned());
    let own = session.key.as_ref().and_then(Token::client);
    // The search must not delay the end, unless it needs a key that ends.
    let is_own = ended.iter().any(|key| Some(key.as_str()) == own);
    if !is_own {
        client.end_key(name).await?;
    }
    let remains = Remains::find(client, own, &ended, keys).await;
    if is_own {
        client.end_key(name).await?;
    }
    Ok(answer_remaining(remains.summarize()))
}
