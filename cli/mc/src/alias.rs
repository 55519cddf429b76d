//! The names of stores: from `MC_HOST_NAME`, or else from `config.json`, which MinIO's client can share.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, IsTerminal};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use gossamer_s3_client::{Code, Config, Credentials, Endpoint, Patience, Store, Trust};
use gossamer_world::small_file::{self, Durability};
use rustix::fs::{Access, access};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::args::{Alias, Options, SetAlias};
use super::failed;
use crate::failure::Failure;

const FILE: &str = "config.json";
/// The value of `MC_CONFIG_DIR` in the image, as in that of MinIO's server.
const IMAGE_FOLDER: &str = "/tmp/.mc";
/// Where the images of MinIO's and Bitnami's clients have their aliases.
const CLIENT_IMAGE_FOLDERS: [&str; 2] = ["/root/.mc", "/.mc"];
/// Many init jobs start together with their server, and do not wait for it.
const PATIENCE: Patience = Patience::Time(Duration::from_secs(5));

#[derive(Serialize, Deserialize)]
struct Saved {
    version: String,
    aliases: BTreeMap<String, Host>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Host {
    url: String,
    access_key: String,
    secret_key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    session_token: Option<String>,
    /// What only MinIO's client reads.
    #[serde(flatten)]
    other: Map<String, Value>,
}

impl Host {
    fn at(url: &str) -> Host {
        let other = Map::from_iter([("api".into(), "S3v4".into()), ("path".into(), "auto".into())]);
        Host { url: url.trim_end_matches('/').to_owned(), other, ..Host::default() }
    }

    fn config(&self, options: &Options) -> Result<Config, Failure> {
        let (endpoint, in_url) = Endpoint::parse(&self.url).map_err(failed)?;
        let key = in_url.unwrap_or_else(|| Credentials {
            id: self.access_key.clone(),
            secret: self.secret_key.clone(),
            session_token: self.session_token.clone(),
        });
        Ok(Config {
            region: std::env::var("MC_REGION").ok().filter(|region| !region.is_empty()),
            trust: if options.insecure { Trust::Any } else { Trust::Machine },
            patience: PATIENCE,
            ..Config::new(endpoint, Some(key).filter(|key| !key.id.is_empty()))
        })
    }
}

/// How to reach the store with this name, if there is one.
pub(super) fn find(options: &Options, name: &str) -> Result<Option<Config>, Failure> {
    let variable = format!("MC_HOST_{name}");
    match std::env::var(&variable) {
        Ok(url) => Host::at(&url)
            .config(options)
            .map(Some)
            .map_err(|failure| failed(format!("{variable}: {failure}"))),
        Err(_) => load(&folder(options.config_dir.as_deref())?)?
            .aliases
            .get(name)
            .map(|host| host.config(options))
            .transpose(),
    }
}

/// How to reach the store whose name a path begins with.
pub(super) fn of_path(options: &Options, path: &str) -> Result<Config, Failure> {
    let name = path.split('/').next().unwrap_or_default();
    find(options, name)?.ok_or_else(|| unknown(name))
}

pub(super) fn keyless(path: &str) -> Failure {
    failed(format!("the alias of `{path}` has no key; `mc alias set` gives it one"))
}

pub(super) fn unknown(name: &str) -> Failure {
    failed(format!("there is no alias `{name}`; `mc alias set` creates one"))
}

pub(super) async fn run(options: &Options, action: Alias) -> Result<(), Failure> {
    match action {
        Alias::Set(given) => set(options, given).await,
        Alias::Remove { name } => {
            change(options, |saved| saved.aliases.remove(&name))?.ok_or_else(|| unknown(&name))?;
            options.confirm(&format!("Removed the alias `{name}`."), json!({"alias": name}))
        }
        Alias::List { name } => {
            let mut aliases = load(&folder(options.config_dir.as_deref())?)?.aliases;
            if let Some(name) = name {
                aliases = [aliases.remove_entry(&name).ok_or_else(|| unknown(&name))?].into();
            }
            aliases.iter().try_for_each(|(name, host)| {
                let (url, id) = (host.config(options)?.endpoint.to_string(), &host.access_key);
                options
                    .print(&format!("{name} {url} {id}"), json!({"alias": name, "URL": url, "accessKey": id}))
            })
        }
    }
}

async fn set(options: &Options, given: SetAlias) -> Result<(), Failure> {
    let name = given.name.trim_end_matches('/');
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
    if !name.starts_with(|first: char| first.is_ascii_alphabetic()) || !name.chars().all(is_allowed) {
        return Err(failed(
            "an alias must begin with a letter, and contain only letters, digits, `-` and `_`",
        ));
    }
    let (access_key, secret_key) = ask_key(given.access_key, given.secret_key)?;
    let host = Host { access_key, secret_key, ..Host::at(&given.url) };
    let store = Store::new(host.config(options)?).await?;
    // Scripts repeat this command to wait for their server. A valid key need not have the right to list buckets.
    if given.api.or(given.signature).is_none()
        && let Err(error) = store.buckets().await
        && error.code() != Code::AccessDenied
    {
        return Err(failed(format!("the alias `{name}` was not saved: {error}")));
    }
    change(options, |saved| saved.aliases.insert(name.to_owned(), host))?;
    options.confirm(
        &format!("Added the alias `{name}`."),
        json!({"alias": name, "URL": store.endpoint().to_string()}),
    )
}

/// Reads those halves of a key that were not typed.
pub(super) fn ask_key(id: Option<String>, secret: Option<String>) -> Result<(String, String), Failure> {
    Ok((id.map_or_else(|| ask("Access key: "), Ok)?, secret.map_or_else(|| ask("Secret key: "), Ok)?))
}

fn ask(prompt: &str) -> Result<String, Failure> {
    if io::stdin().is_terminal() {
        return rpassword::prompt_password(prompt).map_err(failed);
    }
    Ok(io::stdin().lines().next().transpose().map_err(failed)?.unwrap_or_default())
}

/// Whether somebody has saved this alias. `given` is the folder that an option or a variable names.
pub(super) fn is_saved(given: Option<&Path>, name: &str) -> bool {
    let Ok(folder) = folder(given) else { return false };
    folder.join(FILE).exists() && load(&folder).is_ok_and(|saved| saved.aliases.contains_key(name))
}

/// The folder that a container for another image of `mc` has mounted, or that its script has created.
fn find_prepared_folder() -> Option<PathBuf> {
    let at_home = std::env::home_dir().map(|home| home.join(".mc"));
    let mut usual = at_home.into_iter().chain(CLIENT_IMAGE_FOLDERS.map(PathBuf::from));
    usual.find(|folder| access(folder.as_path(), Access::EXEC_OK).is_ok())
}

fn folder(given: Option<&Path>) -> Result<PathBuf, Failure> {
    if given.is_some_and(|given| given == Path::new(IMAGE_FOLDER) && !given.exists())
        && let Some(prepared) = find_prepared_folder()
    {
        return Ok(prepared);
    }
    let is_usable = |home: &PathBuf| home.join(".mc").exists() || access(home, Access::WRITE_OK).is_ok();
    if let Some(folder) =
        given.map(Path::to_owned).or_else(|| Some(std::env::home_dir().filter(is_usable)?.join(".mc")))
    {
        return Ok(folder);
    }
    // A container may run as a user who has no home.
    let user = rustix::process::geteuid().as_raw();
    let folder = std::env::temp_dir().join(format!(".mc-{user}"));
    // Reading needs no folder, and writing reports why there is none.
    let _ = DirBuilder::new().mode(0o700).create(&folder);
    if fs::symlink_metadata(&folder).is_ok_and(|found| found.uid() != user) {
        return Err(failed(format!("{} belongs to another user; set MC_CONFIG_DIR", folder.display())));
    }
    Ok(folder)
}

fn load(folder: &Path) -> Result<Saved, Failure> {
    let file = folder.join(FILE);
    match fs::read(&file).and_then(|content| Ok(serde_json::from_slice(&content)?)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Saved {
            version: "10".to_owned(),
            aliases: [("local".to_owned(), Host::at("http://localhost:9000"))].into(),
        }),
        loaded => loaded.map_err(|error| failed(format!("{}: {error}", file.display()))),
    }
}

/// Replaces the file in one step, because a health check may read it at any time.
fn change<T>(options: &Options, change: impl FnOnce(&mut Saved) -> T) -> Result<T, Failure> {
    let folder = folder(options.config_dir.as_deref())?;
    let unwritable = |error: io::Error| {
        failed(format!("{}: {error}; MC_CONFIG_DIR names another folder", folder.display()))
    };
    DirBuilder::new().recursive(true).mode(0o700).create(&folder).map_err(unwritable)?;
    let locked = File::open(&folder).map_err(unwritable)?;
    locked.lock().map_err(unwritable)?;
    let mut saved = load(&folder)?;
    let outcome = change(&mut saved);
    let content = serde_json::to_vec_pretty(&saved).map_err(failed)?;
    small_file::replace_private(
        &folder.join(FILE),
        &content,
        small_file::Access::Owner,
        Durability::OldOrNew,
    )
    .map_err(unwritable)?;
    Ok(outcome)
}
