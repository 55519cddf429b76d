//! Keys of people and programs, and the last changes of keys, machines, settings and the token.

use bytes::Bytes;
use gossamer_proto::identity::token::Token;
use gossamer_proto::input::date;
use gossamer_proto::level;
use gossamer_proto::login::DAY_MS;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{
    AddKey, AdoptKey, Binding, ChangeKey, Code, EndKey, Failure, Grant, GrantKey, GrantState, KeyChanged,
    Keys, NoteUse, NotedChange, Notes, ReadKeys, ReadNotes, change_key::Change, task,
};

use crate::link::LinkInfo;
use crate::retry::AskError;
use crate::{Client, Login};

/// The key of a person or program. [`GUESTS_NAME`](gossamer_proto::rights::GUESTS_NAME) stands for guests, once their rights have been set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyInfo {
    /// Its name.
    pub name: String,
    /// What it was granted, by [scope](gossamer_proto::rights), sorted. Its groups may add to that.
    pub grants: Vec<(String, Rights)>,
    /// When it expires, as Unix time in milliseconds.
    pub until_ms: Option<u64>,
    /// When it was made, if that is known.
    pub created_ms: Option<u64>,
    /// The id with which programs sign in, if the key has one.
    pub id: Option<String>,
    /// The scopes among `grants` in which a [link](crate::link) allows nothing, because its file or folder has left that name.
    pub asleep: Vec<String>,
    /// The other scopes that name no existing file or folder, if the listing has looked for them.
    pub gone: Vec<String>,
    /// The scopes that a link had before it was granted others, the oldest first.
    pub former_scopes: Vec<String>,
    /// Its terms, if it is a guarded link.
    pub link: Option<LinkInfo>,
    /// The names of its policies, if it is a user of the S3 port.
    pub policies: Option<Vec<String>>,
    /// The key that limits it, and with which it ends.
    pub maker: Option<String>,
    /// The scopes among `grants` in which its maker allows less.
    pub withheld: Vec<String>,
    /// The names of its groups.
    pub groups: Vec<String>,
    /// Whether it owns everything, whatever it was granted, and changes settings and alerts.
    pub is_administrator: bool,
    /// The day on which it or one of its child keys was last used, in UTC, such as `2027-03-31`. `None` if no use is known.
    pub last_used: Option<String>,
    /// The account at the provider, if it is a person who signs in there.
    pub binding: Option<Binding>,
    /// If it is a group, the value of the provider's claim that makes a bound person a member.
    pub claim: Option<String>,
}

impl KeyInfo {
    pub(crate) fn of_wire(key: AddKey) -> KeyInfo {
        let groups = key.group_names().to_vec();
        let AddKey { name, grants, until_ms, id, former_scopes, link, user, maker_name, withheld, .. } = key;
        let scopes =
            |state| grants.iter().filter(|it| it.state() == state).map(|it| it.scope.clone()).collect();
        let (asleep, gone) = (scopes(GrantState::Asleep), scopes(GrantState::Gone));
        let known = |Grant { scope, rights, .. }| Some((scope, Rights::of_number(rights)?));
        KeyInfo {
            name,
            grants: grants.into_iter().filter_map(known).collect(),
            until_ms: Some(until_ms).filter(|until| *until > 0),
            created_ms: Some(key.created_ms).filter(|created| *created > 0),
            id: Some(id).filter(|id| !id.is_empty()),
            asleep,
            gone,
            former_scopes,
            // Older nodes name the maker only in the terms.
            maker: [maker_name]
                .into_iter()
                .chain(link.iter().map(|terms| terms.maker_name.clone()))
                .find(|it| !it.is_empty()),
            withheld,
            groups,
            is_administrator: key.is_administrator,
            binding: key.binding.map(|binding| *binding),
            claim: Some(key.claim).filter(|claim| !claim.is_empty()),
            last_used: (key.used_day > 0)
                .then(|| date::of_ms(u64::from(key.used_day) * DAY_MS).strftime("%F").to_string()),
            link: link.as_deref().map(LinkInfo::of_wire),
            policies: user.map(|user| user.policies),
        }
    }
}

impl Client {
    /// Adds a key that [`Token::for_client`] has made. The cluster does not learn its secret. A queue server may need a moment more to know
    /// the key.
    pub async fn add_key(
        &self,
        key: &Token,
        grants: &[(String, Rights)],
        until_ms: Option<u64>,
    ) -> Result<(), AskError> {
        self.add_login(key, ("", ""), grants, until_ms).await
    }

    /// Adds a key, and an id and a secret with which programs sign in as that key. [`Token::of_secret`] has to derive the key from this
    /// secret. The cluster stores both id and secret.
    pub async fn add_login(
        &self,
        key: &Token,
        (id, secret): (&str, &str),
        grants: &[(String, Rights)],
        until_ms: Option<u64>,
    ) -> Result<(), AskError> {
        let login = Login::unsalted(key.client().unwrap_or_default(), secret);
        self.add_key_of(key, (id, &login), grants, until_ms).await
    }

    /// As [`Client::add_login`], for a key that [`Login::key`] has derived.
    pub async fn add_key_of(
        &self,
        key: &Token,
        (id, login): (&str, &Login),
        grants: &[(String, Rights)],
        until_ms: Option<u64>,
    ) -> Result<(), AskError> {
        let (id, secret, salt) = (id.to_owned(), login.secret.clone(), login.salt.clone());
        let add = AddKey { id, secret, salt, ..describe(key, grants, until_ms)? };
        self.change_key(format!("add the key {}", add.name), Change::Add(add)).await
    }

    /// The login with this id. Only members of the cluster may ask.
    pub async fn look_up_login(&self, id: &str) -> Result<Option<Login>, AskError> {
        let read = ReadKeys { id: id.to_owned(), ..ReadKeys::default() };
        let found: Keys = self.query("look up a key", task::Kind::ReadKeys(read)).await?;
        let key = found.keys.into_iter().find(|key| key.id == id && !key.secret.is_empty());
        Ok(key.map(|key| Login { name: key.name, secret: key.secret, salt: key.salt }))
    }

    /// Removes all rights of a key in the `revoked` scopes, and then adds `grants`. Its rights in other scopes stay.
    pub async fn grant_key(
        &self,
        name: &str,
        grants: &[(String, Rights)],
        revoked: &[String],
    ) -> Result<(), AskError> {
        let grant = GrantKey { name: name.to_owned(), grants: to_wire(grants), revoked: revoked.to_vec() };
        self.change_key(format!("change the key {name}"), Change::Grant(grant)).await
    }

    /// Makes this client's key the maker of the key `name`. With the token, the key gets `maker`, or none. Needs level 5.
    pub async fn adopt_key(&self, name: &str, maker: Option<&str>) -> Result<(), AskError> {
        let adopt = AdoptKey { name: name.to_owned(), maker: maker.unwrap_or_default().to_owned() };
        self.change_key_from(level::MAKERS, format!("adopt the key {name}"), Change::Adopt(adopt)).await
    }

    /// As [`Client::change_key`], for a change that a leader does not understand unless its program knows the level `needed`.
    pub(crate) async fn change_key_from(
        &self,
        needed: u32,
        doing: String,
        change: Change,
    ) -> Result<(), AskError> {
        match self.change_key(doing, change).await {
            Err(AskError::Failure { doing, failure })
                if failure.code() == Code::Invalid && self.level() < needed =>
            {
                let why = format!(
                    "this requires level {needed}, and so {} on every machine; see `gossamer status`",
                    level::program(needed)
                );
                Err(AskError::Failure { doing, failure: Failure::new(Code::Refused, why) })
            }
            changed => changed,
        }
    }

    /// Notes that the keys with these numbers were used today. Only members of the cluster may.
    pub async fn note_use(&self, keys: Vec<u64>) -> Result<(), AskError> {
        self.change_key("note the use of keys".to_owned(), Change::Used(NoteUse { keys, day: 0 })).await
    }

    /// Revokes a key for ever, together with the keys and links that have it among their makers. Their clients lose their connections.
    pub async fn end_key(&self, name: &str) -> Result<(), AskError> {
        let end = EndKey { name: name.to_owned(), number: 0 };
        self.change_key(format!("end the key {name}"), Change::End(end)).await
    }

    pub(crate) async fn change_key(&self, doing: String, change: Change) -> Result<(), AskError> {
        let mut budget = self.budget(&*self.0.progress, doing);
        let operation = Some(self.operation(&mut budget).await?);
        let change = task::Kind::ChangeKey(ChangeKey { operation, change: Some(change) });
        self.ask_for::<KeyChanged>(change, &mut budget).await.map(drop)
    }

    /// Lists all keys. A client whose key does not own everything sees only its own key, and the rights of other keys in the scopes that it
    /// owns.
    pub async fn keys(&self) -> Result<Vec<KeyInfo>, AskError> {
        self.read_keys(ReadKeys::default()).await
    }

    /// Returns one key as [`Client::keys`] would. In place of its grants, it has what it may do now, with its groups and within the limits
    /// of its makers. A link keeps its grants.
    pub async fn find_holder(&self, name: &str) -> Result<Option<KeyInfo>, AskError> {
        let keys = self.read_keys(ReadKeys { holder: name.to_owned(), ..ReadKeys::default() }).await?;
        Ok(keys.into_iter().find(|key| key.name == name))
    }

    /// Returns the key of this client as [`Client::find_holder`] does. `None` if it has the token, or neither.
    pub async fn find_own_key(&self) -> Result<Option<KeyInfo>, AskError> {
        match &self.0.key_name {
            Some(name) => self.find_holder(name).await,
            None => Ok(None),
        }
    }

    /// As [`Client::keys`], and finds the rights to places that are gone.
    pub async fn keys_with_gone(&self) -> Result<Vec<KeyInfo>, AskError> {
        self.read_keys(ReadKeys { finds_gone: true, ..ReadKeys::default() }).await
    }

    /// As [`Client::keys`], with the wider rights that reach into these scopes, which this client owns.
    pub async fn keys_around(&self, scopes: &[String]) -> Result<Vec<KeyInfo>, AskError> {
        self.read_keys(ReadKeys { around: scopes.to_vec(), ..ReadKeys::default() }).await
    }

    async fn read_keys(&self, first: ReadKeys) -> Result<Vec<KeyInfo>, AskError> {
        let mut budget = self.budget(&*self.0.progress, "list the keys".to_owned());
        let (mut keys, mut from) = (Vec::<KeyInfo>::new(), Some(ReadKeys { knows_links: true, ..first }));
        while let Some(read) = from {
            let page: Keys = self.ask_for(task::Kind::ReadKeys(read), &mut budget).await?;
            for key in page.keys.into_iter().map(KeyInfo::of_wire) {
                // The last key of a page may go on in the next one.
                match keys.last_mut().filter(|last| last.name == key.name) {
                    Some(last) => {
                        last.grants.extend(key.grants);
                        last.asleep.extend(key.asleep);
                        last.gone.extend(key.gone);
                        last.withheld.extend(key.withheld);
                    }
                    None => keys.push(key),
                }
            }
            from = page.next;
        }
        Ok(keys)
    }

    /// The last changes of keys, machines, settings and the token, the latest one first. Requires the token, or a key that owns everything.
    pub async fn noted_changes(&self) -> Result<Vec<NotedChange>, AskError> {
        let mut budget = self.budget(&*self.0.progress, "read the last changes".to_owned());
        let mut changes = Vec::<NotedChange>::new();
        loop {
            let before = changes.last().map_or(0, |change| change.number);
            let page: Notes = self.ask_for(task::Kind::ReadNotes(ReadNotes { before }), &mut budget).await?;
            let is_last = !page.more || page.changes.is_empty();
            changes.extend(page.changes);
            if is_last {
                return Ok(changes);
            }
        }
    }
}

/// The command that adds a key without a login.
pub(crate) fn describe(
    key: &Token,
    grants: &[(String, Rights)],
    until_ms: Option<u64>,
) -> Result<AddKey, AskError> {
    let Some((name, pair)) = key.client().zip(key.client_key()) else {
        let failure = Failure::new(Code::Invalid, "this is not the key of a person or program");
        return Err(AskError::Failure { doing: "add a key".to_owned(), failure });
    };
    Ok(AddKey {
        name: name.to_owned(),
        public_key: Bytes::copy_from_slice(pair.public().as_bytes()),
        greeting: Bytes::copy_from_slice(key.greeting().secret()),
        grants: to_wire(grants),
        until_ms: until_ms.unwrap_or_default(),
        ..AddKey::default()
    })
}

fn to_wire(grants: &[(String, Rights)]) -> Vec<Grant> {
    let one = |(scope, rights): &(String, Rights)| Grant {
        scope: scope.clone(),
        rights: rights.number().into(),
        ..Grant::default()
    };
    grants.iter().map(one).collect()
}
