//! The policies that exist from the start. They allow what those of MinIO with the same names do.

use gossamer_proto::user::CANNED_POLICIES;
use gossamer_proto::v1::NamedPolicy;
use serde_json::json;

/// The actions of each of [`CANNED_POLICIES`], by statement.
const ACTIONS: [&[&[&str]]; CANNED_POLICIES.len()] = [
    &[&["admin:*"], &["s3:*"]],
    &[&[
        "admin:BandwidthMonitor",
        "admin:ConsoleLog",
        "admin:OBDInfo",
        "admin:Profiling",
        "admin:Prometheus",
        "admin:ServerInfo",
        "admin:ServerTrace",
        "admin:TopLocksInfo",
    ]],
    &[&["s3:GetBucketLocation", "s3:GetObject"]],
    &[&["s3:*"]],
    &[&["s3:PutObject"]],
];

/// The document of a policy: the stored one, or else the canned one.
pub fn find_document(stored: &[NamedPolicy], name: &str) -> Option<String> {
    stored.iter().find(|policy| policy.name == name).map(|policy| policy.document.clone()).or_else(|| {
        let actions = ACTIONS[CANNED_POLICIES.iter().position(|canned| *canned == name)?];
        let allow = |actions| json!({ "Effect": "Allow", "Action": actions, "Resource": ["arn:aws:s3:::*"] });
        let statements: Vec<_> = actions.iter().map(allow).collect();
        Some(json!({ "Version": "2012-10-17", "Statement": statements }).to_string())
    })
}
