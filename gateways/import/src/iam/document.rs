//! Turns one of MinIO's policies into one that the gateway obeys in full. Only [`UserPolicy::check`] says which those are.
//!
//! # Invariants
//! - An `Allow` only loses actions or resources, or is left out. A `Deny` only grows, and is never left out.
//! - The result passes the check.

use gossamer_proto::level;
use gossamer_proto::user::MAX_DOCUMENT_BYTES;
use gossamer_s3_policy::PolicyError;
use gossamer_s3_policy::user::UserPolicy;
use serde_json::{Value, json};

const ALL_RESOURCES: &str = "arn:aws:s3:::*";

/// A policy that allows at most what MinIO's did.
#[derive(Default)]
pub(super) struct Narrowed {
    pub(super) text: String,
    /// Where it allows less, and why.
    pub(super) losses: Vec<String>,
    /// The lowest level of a cluster that can have it.
    pub(super) level: u32,
}

pub(super) fn narrow(written: &Value) -> Narrowed {
    let deny_all = |why: &str| Narrowed {
        text: write_document(&[deny_everything()]),
        losses: vec![format!("{why}, so the policy denies everything here")],
        level: level::OLDEST_SERVED,
    };
    if !written.is_object() {
        return deny_all("it is not a policy");
    }
    // This also limits the work below.
    if written["Statement"].to_string().len() > MAX_DOCUMENT_BYTES {
        return deny_all(&format!("it is longer than {MAX_DOCUMENT_BYTES} bytes"));
    }
    let (mut statements, mut losses) = (Vec::new(), Vec::new());
    for (number, statement) in (1_usize..).zip(list(&written["Statement"])) {
        let Err(error) = check_statement(statement) else {
            statements.push(statement.clone());
            continue;
        };
        let (substitute, consequence) =
            if statement["Effect"] == "Allow" { shrink_allow(statement) } else { grow_deny(statement) };
        statements.extend(substitute);
        // The check has seen it as the only statement.
        let why = error.to_string().replacen("statement 1", &format!("statement {number}"), 1);
        losses.push(format!("{why}; here, that statement {consequence}"));
    }
    let text = write_document(&statements);
    match UserPolicy::check_for_level(&text) {
        Ok(level) => Narrowed { text, losses, level },
        Err(error) => deny_all(&error.to_string()),
    }
}

/// A text that two documents share only if they mean the same here. MinIO writes lists in random order.
pub(super) fn normalize(text: &str) -> String {
    let Ok(document) = serde_json::from_str::<Value>(text) else { return text.to_owned() };
    // There is no KMS here, so the built-in `consoleAdmin` has no statement for it.
    let is_about_kms = |statement: &Value| {
        let actions = list(&statement["Action"]);
        !actions.is_empty() && actions.iter().all(|it| it.as_str().is_some_and(|it| it.starts_with("kms:")))
    };
    let statements = list(&document["Statement"]).iter().filter(|statement| !is_about_kms(statement));
    let complete = |statement: &Value| {
        let mut fields = statement.as_object().cloned().unwrap_or_default();
        fields.remove("Sid");
        if !fields.contains_key("NotResource") {
            fields.entry("Resource").or_insert_with(|| ALL_RESOURCES.into());
        }
        Value::Object(fields)
    };
    write_sorted(&Value::Array(statements.map(complete).collect()))
}

/// Returns what is left of it, and says so.
fn shrink_allow(statement: &Value) -> (Option<Value>, String) {
    for field in ["Action", "Resource"] {
        let is_supported =
            |one: &&Value| check_statement(&with_field(statement, field, (*one).clone())).is_ok();
        let (kept, lost): (Vec<&Value>, Vec<&Value>) = list(&statement[field]).iter().partition(is_supported);
        let rest = with_field(statement, field, json!(kept));
        if check_statement(&rest).is_ok() {
            return (Some(rest), format!("lacks {}", json!(lost)));
        }
    }
    (None, "is left out".to_owned())
}

/// Returns a statement that denies at least as much, and says what.
fn grow_deny(statement: &Value) -> (Option<Value>, String) {
    let mut unconditional = statement.as_object().cloned().unwrap_or_default();
    unconditional.remove("Condition");
    let unconditional = Value::Object(unconditional);
    let cover_bucket = |resource: &Value| {
        let bucket = resource.as_str().and_then(|arn| arn.split('/').next()).unwrap_or_default();
        [bucket.to_owned(), format!("{bucket}/*")]
    };
    let buckets: Value = list(&statement["Resource"]).iter().flat_map(cover_bucket).collect();
    let in_buckets = with_field(&unconditional, "Resource", buckets);
    let candidates =
        [(unconditional, "denies unconditionally"), (in_buckets, "denies its actions in the whole bucket")];
    let supported = candidates.into_iter().find(|(candidate, _)| check_statement(candidate).is_ok());
    let (grown, consequence) = supported.unwrap_or_else(|| (deny_everything(), "denies everything"));
    (Some(grown), consequence.to_owned())
}

fn deny_everything() -> Value {
    json!({ "Effect": "Deny", "Action": ["*"], "Resource": [ALL_RESOURCES] })
}

fn with_field(statement: &Value, name: &str, value: Value) -> Value {
    let mut fields = statement.as_object().cloned().unwrap_or_default();
    fields.insert(name.to_owned(), value);
    Value::Object(fields)
}

fn check_statement(statement: &Value) -> Result<(), PolicyError> {
    UserPolicy::check(&write_document(std::slice::from_ref(statement)))
}

fn write_document(statements: &[Value]) -> String {
    json!({ "Version": "2012-10-17", "Statement": statements }).to_string()
}

/// A single value stands for a list of one.
fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(all) => all,
        one => std::slice::from_ref(one),
    }
}

/// Writes a value so that neither order nor the brackets around a single value matter.
fn write_sorted(value: &Value) -> String {
    let mut parts: Vec<String> = match value {
        Value::Array(all) => all.iter().map(write_sorted).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, field)| format!("{}:{}", json!(name), write_sorted(field))).collect()
        }
        one => return one.to_string(),
    };
    parts.sort_unstable();
    parts.dedup();
    let joined = parts.join(",");
    if value.is_array() && parts.len() == 1 { joined } else { format!("[{joined}]") }
}
