//! Commands about a store as a whole: `mc admin info`, `config set`, `prometheus generate` and `service restart`.

use gossamer_actions::text::size;
use gossamer_s3_client::{Method, StatusCode, Store};
use gossamer_world::World;
use serde_json::{Value, json};

use super::api::{Api, parse, request, without_empty};
use super::args::{Restart, Scrape};
use crate::args::Options;
use crate::failure::Failure;
use crate::{alias, health};

/// As with MinIO's client, a token for Prometheus lasts a hundred years.
const TOKEN_SECONDS: u64 = 100 * 365 * 24 * 3600;

pub(super) async fn describe(options: &Options, name: &str) -> Result<(), Failure> {
    let store = Store::new(alias::of_path(options, name)?).await?;
    let info: Value = match store.call(&request(Method::GET, "info")).await {
        Ok(answer) => parse(&answer)?,
        Err(error) if error.is_transient() => return Err(error.into()),
        // Scripts use the command to see whether the store accepts their key, which need not be that of an administrator.
        Err(_) => json!({"mode": "online", "buckets": {"count": store.buckets().await?.len()}}),
    };
    let text = |value: &Value| value.as_str().unwrap_or("unknown").to_owned();
    let mut first =
        format!("{} is {}; buckets: {}", store.endpoint(), text(&info["mode"]), info["buckets"]["count"]);
    if let Some((objects, bytes)) = info["objects"]["count"].as_u64().zip(info["usage"]["size"].as_u64()) {
        first += &format!("; objects: {objects}; used: {}", size::of(bytes, false));
    }
    let servers = info["servers"].as_array().into_iter().flatten();
    let mut lines = vec![first];
    lines
        .extend(servers.map(|server| format!("  {}: {}", text(&server["endpoint"]), text(&server["state"]))));
    options.print_lines(&lines, json!({"info": info}))
}

/// Sends no request.
pub(super) fn print_scrape_job(options: &Options, scrape: &Scrape) -> Result<(), Failure> {
    let config = alias::of_path(options, &scrape.alias)?;
    let end = World::real().clock.unix_ms() / 1000 + TOKEN_SECONDS;
    let token = match &config.credentials {
        _ if scrape.public => None,
        Some(key) => Some(gossamer_s3::bearer::issue(&key.id, &key.secret, end)),
        None => return Err(alias::keyless(&scrape.alias)),
    };
    let (url, path) = (config.endpoint.to_string(), format!("/minio/v2/metrics/{}", scrape.metrics));
    let (scheme, target) = url.split_once("://").unwrap_or_default();
    let job = match scrape.metrics.as_str() {
        "cluster" => "minio-job".to_owned(),
        other => format!("minio-job-{other}"),
    };
    let mut lines = vec!["scrape_configs:".to_owned(), format!("- job_name: {job}")];
    lines.extend(token.iter().map(|token| format!("  bearer_token: {token}")));
    lines.extend([
        format!("  metrics_path: {path}"),
        format!("  scheme: {scheme}"),
        "  static_configs:".to_owned(),
        format!("  - targets: ['{target}']"),
    ]);
    let fields = json!({
        "jobName": job, "bearerToken": token, "metricsPath": path, "scheme": scheme,
        "staticConfigs": [{"targets": [target]}],
    });
    options.print_lines(&lines, without_empty(fields))
}

pub(super) async fn configure(options: &Options, name: &str, words: &[String]) -> Result<(), Failure> {
    let api = Api::of(options, name).await?;
    api.change(&api.seal_text(request(Method::PUT, "set-config-kv"), &words.join(" "))?).await?;
    options.confirm(&format!("Changed the settings of `{name}`."), json!({}))
}

/// Bitnami's job restarts the store at every run, in case it has changed a setting. Outside MinIO mode, Gossamer has no need for that.
pub(super) async fn restart(options: &Options, Restart { alias, wait }: &Restart) -> Result<(), Failure> {
    let restart = request(Method::POST, "service").query("action", "restart").query("type", "2");
    let line = match Api::of(options, alias).await?.store.call(&restart).await {
        Ok(_) => format!("Asked `{alias}` to restart."),
        Err(error) if error.status() == Some(StatusCode::NOT_IMPLEMENTED) => {
            format!(
                "`{alias}` was not restarted: it does not do that on request. Changes by `mc admin` apply without it."
            )
        }
        Err(error) => return Err(error.into()),
    };
    if *wait {
        health::wait_until_ready(options, alias).await?;
    }
    options.confirm(&line, json!({"serverURL": alias, "message": line}))
}
