//! `AssumeRole` of the Security Token Service, which gives [temporary credentials](crate::auth). As with MinIO, there are no roles: the
//! credentials act for the key that asks, whatever `RoleArn` says.

use std::ops::RangeInclusive;

use gossamer_proto::input::typed::digits;
use gossamer_proto::level::OLDEST_SERVED;
use gossamer_s3_policy::user::UserPolicy;
use hyper::http::request::Parts;
use hyper::{Method, StatusCode};

use crate::access::level;
use crate::access::limits::Authorizer;
use crate::auth::{self, Origin};
use crate::body::{Content, read_up_to};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::text::{Query, header, iso_time};
use crate::xml::Xml;

pub(crate) const NAMESPACE: &str = "https://sts.amazonaws.com/doc/2011-06-15/";
/// Longest body. It is read before its signature can be checked.
const MAX_BODY_BYTES: usize = 64 << 10;
/// Longest session policy without its blanks. Each request carries it, and proxies refuse headers of more than 8 KiB.
const MAX_POLICY_BYTES: usize = 4096;
const DEFAULT_SECONDS: u64 = 3600;
const VALID_SECONDS: RangeInclusive<u64> = 900..=365 * 24 * 3600;
/// The beginnings of parameters that would limit the credentials, and are not obeyed.
const REFUSED_PARAMETERS: [&str; 3] = ["PolicyArns.", "SerialNumber", "TokenCode"];

/// Whether a request that names no bucket is for this service.
pub(crate) fn is_request(parts: &Parts, query: &Query) -> bool {
    let kind = header(&parts.headers, "content-type").unwrap_or_default();
    query.has("Action")
        || (parts.method == Method::POST && kind.starts_with("application/x-www-form-urlencoded"))
}

pub(crate) async fn assume_role(
    gateway: &Gateway,
    call: &Call,
    mut content: Content,
) -> Result<String, S3Error> {
    let body = read_up_to(MAX_BODY_BYTES, &mut content).await?;
    let mut form =
        Query::parse(std::str::from_utf8(&body).map_err(|_| invalid("the request is not UTF-8"))?)?;
    form.0.extend(call.query.0.iter().cloned());
    match form.value("Action") {
        Some("AssumeRole") => {}
        Some(other) => {
            return Err(S3Error::unsupported(&format!("{other} in its token service, only AssumeRole")));
        }
        None => return Err(invalid("Action is missing")),
    }
    let now_ms = gateway.world.clock.unix_ms();
    let parent =
        auth::authenticate_for_sts(&gateway.accounts, &call.parts, &call.query, &body, now_ms / 1000).await?;
    if parent.origin != Origin::Own {
        return Err(S3Error::denied("temporary credentials and access keys cannot assume a role"));
    }
    let mut signed = call.for_key("");
    signed.requester.account = Some(parent.clone());
    Authorizer::of(gateway, &signed).map_or(Ok(()), |judge| judge.tolerate("sts:AssumeRole"))?;

    let valid_ms = read_seconds(&form)? * 1000;
    let (policy, needed) = gateway.parse(call, move || read_policy(&form)).await?;
    level::require(gateway.accounts.member(), needed).await?;
    let issued = gateway.accounts.sessions.issue(&parent, policy, valid_ms)?;
    Ok(Xml::in_namespace("AssumeRoleResponse", Some(NAMESPACE), |xml| {
        xml.within("AssumeRoleResult", |xml| {
            xml.within("AssumedRoleUser", |xml| {
                xml.text("Arn", format!("arn:aws:sts:::assumed-role/{}/{}", parent.name, issued.id));
                xml.text("AssumedRoleId", &issued.id);
            });
            xml.within("Credentials", |xml| {
                xml.text("AccessKeyId", &issued.id).text("SecretAccessKey", &issued.secret);
                xml.text("SessionToken", &issued.token).text("Expiration", iso_time(now_ms + valid_ms));
            });
        });
    }))
}

fn read_seconds(form: &Query) -> Result<u64, S3Error> {
    let seconds = form.value("DurationSeconds").map_or(Some(DEFAULT_SECONDS), digits);
    let wrong =
        || invalid(format!("DurationSeconds is {} to {}", VALID_SECONDS.start(), VALID_SECONDS.end()));
    seconds.filter(|seconds| VALID_SECONDS.contains(seconds)).ok_or_else(wrong)
}

/// Returns the session policy without its blanks, or an empty text if there is none, and the level that it needs.
fn read_policy(form: &Query) -> Result<(String, u32), S3Error> {
    let is_refused = |name: &str| REFUSED_PARAMETERS.iter().any(|begin| name.starts_with(begin));
    if let Some((name, _)) = form.pairs().find(|(name, _)| is_refused(name)) {
        return Err(S3Error::unsupported(&format!("{name} for AssumeRole")));
    }
    if form.pairs().filter(|(name, _)| *name == "Policy").count() > 1 {
        return Err(invalid("Policy is given twice"));
    }
    let Some(text) = form.value("Policy") else { return Ok((String::new(), OLDEST_SERVED)) };
    let malformed = |why: String| S3Error::new(StatusCode::BAD_REQUEST, "MalformedPolicyDocument", why);
    let needed = UserPolicy::check_for_level(text).map_err(|error| malformed(error.to_string()))?;
    let json: serde_json::Value = serde_json::from_str(text).map_err(|error| malformed(error.to_string()))?;
    let compact = json.to_string();
    if compact.len() > MAX_POLICY_BYTES {
        let why = format!("a session policy has at most {MAX_POLICY_BYTES} bytes, excluding whitespace");
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "PackedPolicyTooLarge", why));
    }
    Ok((compact, needed))
}

fn invalid(message: impl Into<String>) -> S3Error {
    S3Error::new(StatusCode::BAD_REQUEST, "InvalidParameterValue", message)
}
