//! `mc anonymous`, and its former name `mc policy`.

use clap::ValueEnum;
use gossamer_s3_client::{Method, Request};
use serde_json::{Value, json};

use super::args::{Anonymous, Options};
use super::canned::{Access, Policy};
use super::failed;
use super::place::{Remote, read_text};
use crate::failure::Failure;
use crate::show;

pub(super) async fn run(options: &Options, action: Anonymous) -> Result<(), Failure> {
    match action {
        Anonymous::Set { access, path } => set(options, &path, access).await,
        Anonymous::Short(words) => match (Access::from_str(&words[0], false), &words[1..]) {
            (Ok(access), [path]) => set(options, path, access).await,
            _ => Err(failed("expected `set ACCESS PATH`, `get`, `list`, `set-json` or `get-json`")),
        },
        Anonymous::Get { path } => {
            let (remote, policy) = load(options, &path).await?;
            print(options, &path, policy.access(&remote.key))
        }
        Anonymous::List { path } => {
            let (remote, policy) = load(options, &path).await?;
            let mut prefixes = policy.prefixes().filter(|prefix| prefix.starts_with(&remote.key));
            prefixes.try_for_each(|prefix| {
                print(options, &format!("{}/{prefix}*", remote.bucket), policy.access(prefix))
            })
        }
        Anonymous::SetJson { file, path } => {
            Remote::of_bucket(options, &path).await?.set("policy", read_text(&file)?).await?;
            options.confirm(&format!("Set the policy of `{path}`."), json!({"bucket": path}))
        }
        Anonymous::GetJson { path } => show::json(&document(&Remote::of(options, &path).await?).await?),
    }
}

async fn set(options: &Options, path: &str, access: Access) -> Result<(), Failure> {
    let (remote, mut policy) = load(options, path).await?;
    policy.set(&remote.key, access);
    match policy.document() {
        Some(document) => remote.set("policy", document.to_string()).await?,
        None => drop(
            remote.store.call(&Request::new(Method::DELETE, &remote.bucket, "").query("policy", "")).await?,
        ),
    }
    print(options, path, policy.access(&remote.key))
}

async fn load(options: &Options, path: &str) -> Result<(Remote, Policy), Failure> {
    let remote = Remote::of(options, path).await?;
    let policy = Policy::read(&remote.bucket, &document(&remote).await?);
    Ok((remote, policy))
}

async fn document(remote: &Remote) -> Result<Value, Failure> {
    let stored = remote.store.setting(&remote.bucket, "policy").await?;
    serde_json::from_slice(stored.as_deref().unwrap_or(b"{}"))
        .map_err(|error| failed(format!("the stored policy is not JSON: {error}")))
}

fn print(options: &Options, path: &str, access: &str) -> Result<(), Failure> {
    options.confirm(
        &format!("Anonymous access to `{path}` is `{access}`"),
        json!({"bucket": path, "permission": access}),
    )
}
