//! Proposes names to the page, so that it needs no rules of its own for them.

use gossamer_actions::other_name::OtherNames;
use gossamer_actions::text::spelling::{spell_bucket, spell_label};
use gossamer_client::Client;
use gossamer_proto::name;
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::Serialize;

use crate::answer::json;
use crate::refusal::Refusal;
use crate::route::Call;

#[derive(Serialize)]
struct OtherName {
    name: String,
    number: u32,
}

/// `GET /api/spelling`: the valid name for what was typed as a `bucket` or as a `key`.
pub(crate) fn spell(call: &Call) -> Result<Response<Body>, Refusal> {
    let name = match (call.query("bucket"), call.query("key")) {
        ("", key) => Some(spell_label(key)).filter(|key| name::is_label(key)).ok_or_else(|| {
            Refusal::invalid(
                "This name needs 1 to 32 letters or digits, and may have spaces and hyphens between them.",
            )
        }),
        (bucket, _) => Some(spell_bucket(bucket))
            .filter(|bucket| !bucket.contains('/') && name::check_scope(&format!("{bucket}/")).is_ok())
            .ok_or_else(|| {
                Refusal::invalid(
                    "A top-level folder needs a name of 3 to 63 letters or digits, such as “photos”.",
                )
            }),
    }?;
    Ok(json(&serde_json::json!({ "name": name })))
}

/// `GET /api/other-name`: a name for a file or folder whose `name` is taken, with a number above `after`. It is not reserved.
pub(crate) async fn find_other(client: &Client, call: &Call) -> Result<Response<Body>, Refusal> {
    let taken = call.query("name");
    if name::is_folder(taken) { name::check_scope(taken) } else { name::check(taken) }?;
    let after = u32::try_from(call.number("after")?.unwrap_or_default());
    let mut others =
        OtherNames::new(taken).after(after.map_err(|_| Refusal::invalid("`after` is too large"))?);
    let name = others.find_next(client).await?;
    Ok(json(&OtherName { name, number: others.number() }))
}
