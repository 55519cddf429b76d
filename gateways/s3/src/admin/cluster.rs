//! `mc admin info`, `mc admin service` and `mc quota`

use gossamer_client::quota::Quotas;
use gossamer_proto::health::Health;
use gossamer_proto::hex;
use gossamer_proto::v1::{NodeState, SetQuota};
use hyper::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

use super::exchange::{Answer, Exchange, plain, read_json};
use crate::answer::ok;
use crate::body::{Content, document};
use crate::bucket::list;
use crate::error::S3Error;

/// Older clients call the size `quota`. 0 stands for no limit.
#[derive(Default, Deserialize)]
#[serde(default)]
struct NewQuota {
    size: u64,
    quota: u64,
    rate: u64,
    requests: u64,
    quotatype: String,
}

pub(super) async fn show_servers(exchange: Exchange<'_>) -> Answer {
    let member = exchange.gateway.accounts.member();
    let description = member.describe().await?;
    let servers: Vec<Value> = description.nodes.iter().filter_map(describe_server).collect();
    let mut answer =
        json!({ "mode": "offline", "deploymentID": hex(&description.cluster_id), "servers": servers });
    if Health::of(&description).is_ready() {
        answer["mode"] = "online".into();
        answer["buckets"] = json!({ "count": list::all(exchange.gateway).await?.len() });
        if let Some(sums) = Quotas(member).sum_buckets("").await? {
            answer["objects"] = json!({ "count": sums.iter().map(|(_, sum)| sum.files).sum::<u64>() });
            answer["usage"] = json!({ "size": sums.iter().map(|(_, sum)| sum.bytes).sum::<u64>() });
        }
    }
    Ok(plain(&answer))
}

fn describe_server(node: &NodeState) -> Option<Value> {
    let report = node.report.as_ref()?;
    let drive = json!({
        "state": if node.connected && report.disk_error.is_empty() { "ok" } else { "offline" },
        "totalspace": report.disk_total_bytes,
        "usedspace": report.disk_total_bytes.saturating_sub(report.disk_free_bytes),
        "availspace": report.disk_free_bytes,
    });
    Some(json!({
        "endpoint": if report.host_name.is_empty() { &report.control_addr } else { &report.host_name },
        "state": if node.connected { "online" } else { "offline" },
        "version": format!("Gossamer {}", report.version),
        "is_leader": report.leading,
        "drives": [drive],
    }))
}

/// Restarts this machine, in MinIO mode. Clients take `NotImplemented` to mean that there is no need, so a restart that would not put a
/// changed file into effect gets another error.
pub(super) async fn control_service(exchange: Exchange<'_>) -> Answer {
    let Exchange { gateway, call, .. } = exchange;
    let Some(files) = gateway.start_files.get().cloned() else {
        return Err(S3Error::unsupported("restarts on request, except in MinIO mode"));
    };
    if exchange.parameter("action")? != "restart" {
        return Err(S3Error::unsupported("such action for `mc admin service`, only restart"));
    }
    if let Some(path) = gateway.world.blocking.run(move || files.find_changed()).await {
        let why = format!(
            "{} has changed, and only the first machine stores its values: restart the containers or services",
            path.display()
        );
        return Err(S3Error::new(StatusCode::CONFLICT, "XMinioAdminRestartNeeded", why));
    }
    let is_dry_run = call.query.get("dry-run") == Some("true");
    if !is_dry_run {
        gateway.restart.cancel();
    }
    let results = json!([{ "host": gateway.world.host_name() }]);
    Ok(plain(&json!({ "action": "restart", "dryRun": is_dry_run, "results": results })))
}

pub(super) async fn set_quota(exchange: Exchange<'_>, content: Content) -> Answer {
    let bucket = exchange.parameter("bucket")?.to_owned();
    let new: NewQuota = document(exchange.gateway, exchange.call, content, read_json).await?;
    if new.rate > 0 || new.requests > 0 || !["", "hard"].contains(&new.quotatype.as_str()) {
        return Err(S3Error::unsupported("quotas but hard ones on the size"));
    }
    exchange.gateway.buckets.current(&bucket).await?;
    let bytes = [new.size, new.quota].into_iter().find(|bytes| *bytes > 0);
    let set = SetQuota { bucket, bytes, lifts_bytes: bytes.is_none(), ..SetQuota::default() };
    Ok(ok(Quotas(&exchange.account.client).set(set).await?))
}

pub(super) async fn show_quota(exchange: Exchange<'_>) -> Answer {
    let bucket = exchange.parameter("bucket")?;
    exchange.gateway.buckets.current(bucket).await?;
    let usage = Quotas(exchange.gateway.accounts.member()).find(&format!("{bucket}/")).await?;
    Ok(plain(&match usage.and_then(|usage| usage.quota?.bytes) {
        Some(bytes) => json!({ "quota": bytes, "size": bytes, "quotatype": "hard" }),
        None => json!({ "quota": 0, "size": 0 }),
    }))
}
