//! Links as the command line and the page list them.

use gossamer_client::link::{Amount, KEY_PREFIX};
use gossamer_client::{Client, KeyInfo};
use serde::Serialize;

use crate::{Error, usage};

/// A link that has not ended. In JSON, fields are only ever added.
#[derive(Serialize)]
pub struct ListedLink {
    /// The name of its key.
    pub key: String,
    /// The file or folder to which it leads.
    pub name: String,
    /// When it ends, as Unix time in milliseconds.
    pub until_ms: Option<u64>,
    /// When it was made, if that is known.
    pub created_ms: Option<u64>,
    /// Its file or folder has left that name.
    pub asleep: bool,
    /// Nothing has that name, but the link opens whatever gets it.
    pub gone: bool,
    /// It allows nothing, because its maker lacks the rights.
    pub suspended: bool,
    /// Guests have to give a password.
    pub has_password: bool,
    /// The key with which it ends, if there is one.
    pub maker: Option<String>,
    /// What guests may upload through it; `None` if they read.
    pub limit: Option<Amount>,
    /// What counts against that limit.
    pub used: Option<Amount>,
}

impl ListedLink {
    /// `None` if the key is no link, or leads nowhere that the client may know.
    pub fn of(key: &KeyInfo) -> Option<ListedLink> {
        let mut scopes = key.grants.iter().map(|(scope, _)| scope);
        let name = scopes.find(|scope| !key.asleep.contains(scope)).or_else(|| key.asleep.first())?;
        let terms = key.link.clone().unwrap_or_default();
        key.name.starts_with(KEY_PREFIX).then(|| ListedLink {
            key: key.name.clone(),
            name: name.clone(),
            until_ms: key.until_ms,
            created_ms: key.created_ms,
            asleep: key.asleep.contains(name),
            gone: key.gone.contains(name),
            suspended: terms.is_suspended || key.withheld.contains(name),
            has_password: terms.has_password,
            maker: key.maker.clone(),
            limit: terms.limit,
            used: terms.limit.map(|_| terms.used),
        })
    }
}

/// Returns the links that a client has made, and those to places that it owns.
pub async fn list_links(client: &Client) -> Result<Vec<ListedLink>, Error> {
    Ok(client.keys_with_gone().await?.iter().filter_map(ListedLink::of).collect())
}

/// Returns the limit of a new upload link to `name`. What is not stated is as in [`Amount::DEFAULT_LIMIT`].
pub fn choose_limit(name: &str, files: Option<u64>, bytes: Option<u64>) -> Result<Amount, Error> {
    if !gossamer_proto::name::is_folder(name) {
        return Err(usage(format!("guests upload into a folder, and {name} is a file")));
    }
    if files == Some(0) || bytes == Some(0) {
        return Err(usage("a link with a limit of 0 would accept no uploads"));
    }
    let default = Amount::DEFAULT_LIMIT;
    Ok(Amount { files: files.unwrap_or(default.files), bytes: bytes.unwrap_or(default.bytes) })
}
