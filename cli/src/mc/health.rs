//! `mc ready`, `mc ping` and `mc admin info`.

use std::time::Duration;

use gossamer_s3_client::{Config, Method, Patience, Request, Store};
use serde_json::json;
use tokio::time::sleep;

use super::alias;
use super::args::{Options, Ping};
use crate::failure::Failure;
use crate::show::tell;

const READY_INTERVAL: Duration = Duration::from_millis(200);

/// Waits without a limit, as MinIO's client does: init jobs rely on that, and health checks have their own.
pub(super) async fn ready(options: &Options, name: &str) -> Result<(), Failure> {
    let (store, mut said) = (unsigned(options, name).await?, String::new());
    while let Err(error) = store.call(&Request::new(Method::GET, "minio", "health/cluster")).await {
        if said != error.to_string() {
            said = error.to_string();
            tell!("mc: waiting for '{name}': {said}");
        }
        sleep(READY_INTERVAL).await;
    }
    options.print(&format!("The cluster '{name}' is ready"), json!({"alias": name, "healthy": true}))
}

/// Fails if the last request does.
pub(super) async fn ping(options: &Options, ping: &Ping) -> Result<(), Failure> {
    let (store, mut failures) = (unsigned(options, &ping.alias).await?, 0);
    for number in 1.. {
        let is_last = ping.count == Some(number);
        match store.call(&Request::new(Method::GET, "minio", "health/live")).await {
            Ok(_) => {
                failures = 0;
                options.print(
                    &format!("{number}: {} status=ok", store.endpoint()),
                    json!({"counter": number}),
                )?;
                if is_last || ping.exit {
                    break;
                }
            }
            Err(error) if is_last || ping.error_count == Some(failures + 1) => return Err(error.into()),
            Err(error) => {
                failures += 1;
                tell!("{number}: {error}");
            }
        }
        sleep(Duration::from_secs(ping.interval)).await;
    }
    Ok(())
}

/// Scripts use it to see whether the store accepts their key.
pub(super) async fn info(options: &Options, name: &str) -> Result<(), Failure> {
    let store = Store::new(config(options, name)?).await?;
    let count = store.buckets().await?.len();
    let line = format!("{} is online; buckets: {count}. `gossamer status` says more.", store.endpoint());
    options.print(&line, json!({"info": {"mode": "online", "buckets": {"count": count}}}))
}

async fn unsigned(options: &Options, name: &str) -> Result<Store, Failure> {
    Ok(Store::new(Config { credentials: None, patience: Patience::NONE, ..config(options, name)? }).await?)
}

fn config(options: &Options, path: &str) -> Result<Config, Failure> {
    let name = path.split('/').next().unwrap_or_default();
    alias::find(options, name)?.ok_or_else(|| alias::unknown(name))
}
