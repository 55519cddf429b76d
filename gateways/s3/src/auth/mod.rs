//! Finds out who sends a request: by a signature in a header or in the query (AWS Signature 4, and 2 as boto3 still writes it).
//!
//! # Layout
//! - this file and `signature`: check signatures; `url_headers`: headers that a signed URL has as parameters
//! - `account`: what signs; `accounts`: looks them up; `sessions`: temporary ones; `limits`: their policies
//!
//! # Invariants
//! - A request is carried out with the key that has signed it, by a client that authenticates to the cluster with this key. So the cluster
//!   checks its rights, as for every other client. Only the gateway checks the policies of users, access keys and temporary credentials.
//!
//! # What it does not guarantee
//! - The signatures of an expired or revoked key may be accepted for two more seconds. The cluster already refuses its client by then.

mod account;
mod accounts;
mod limits;
pub(crate) mod scraper;
mod sessions;
mod signature;
mod url_headers;

use std::sync::Arc;

use gossamer_client::Client;
use hyper::StatusCode;
use hyper::http::request::Parts;

pub(crate) use account::{Account, Grants, Origin, USER_TTL};
pub(crate) use accounts::Accounts;
pub use accounts::LOCAL_LOGIN;
pub(crate) use limits::Limits;
pub(crate) use sessions::{draw_id, draw_secret};
pub(crate) use signature::Signer;

use crate::address::{Address, Style};
use crate::error::S3Error;
use crate::text::{Query, header, read_http_date, signed_time, signing_time, value};

/// Largest difference between the clocks of client and gateway, in seconds.
const MAX_SKEW_SECONDS: u64 = 15 * 60;
/// Longest time for which a signed URL can be valid, in seconds.
const MAX_URL_LIFETIME_SECONDS: u64 = 7 * 24 * 3600;

/// The header, parameter or field that comes with temporary credentials.
const SESSION_TOKEN: &str = "x-amz-security-token";
/// The names of the services in signatures.
const S3: &str = "s3";
const STS: &str = "sts";

/// The sender of a request, and how its body is signed.
pub(crate) struct Requester {
    pub(crate) client: Client,
    /// The key that has signed; none for anonymous requests.
    pub(crate) account: Option<Arc<Account>>,
    pub(crate) payload: Payload,
}

impl Requester {
    pub(crate) fn anonymous(accounts: &Accounts) -> Self {
        Requester { client: accounts.anonymous().clone(), account: None, payload: Payload::Unsigned }
    }
}

/// What a signature says about the body.
pub(crate) enum Payload {
    /// The body is not signed.
    Unsigned,
    /// The body's SHA-256, in hexadecimal.
    Hashed(String),
    /// The body comes in chunks, possibly with trailers. Each chunk is signed if there is a signer.
    Chunked(Option<Box<Signer>>),
}

/// A signature, and what it covers beside the request itself.
struct SignatureClaim<'a> {
    id: &'a str,
    /// Day, region, service and a constant, with slashes.
    scope: &'a str,
    time: &'a str,
    signed_headers: &'a str,
    signature: &'a str,
}

impl SignatureClaim<'_> {
    /// Refuses a signature that would also be valid on other days, or for other buckets. `code` is that of the error.
    fn check_reach(&self, address: &Address, code: &'static str) -> Result<(), S3Error> {
        if address.style == Style::VirtualHosted && self.signed_headers.split(';').all(|name| name != "host")
        {
            return Err(S3Error::denied("the header Host names the bucket, and has to be signed"));
        }
        check_scope(self.scope, S3, Some(self.time), code)
    }
}

/// A key that is derived for one day and service is valid only for those. Any region is accepted.
fn check_scope(scope: &str, service: &str, time: Option<&str>, code: &'static str) -> Result<(), S3Error> {
    let why = match scope.splitn(4, '/').collect::<Vec<_>>()[..] {
        [_, _, named, "aws4_request"] if named != service => {
            format!("the service in the credential has to be {service}")
        }
        [day, _, _, "aws4_request"] if time.is_none_or(|time| time.get(..8) == Some(day)) => return Ok(()),
        [_, _, _, "aws4_request"] => "the day in the credential is not that of the request".to_owned(),
        _ => format!("a credential is ID/DAY/REGION/{service}/aws4_request"),
    };
    Err(S3Error::new(StatusCode::BAD_REQUEST, code, why))
}

/// Checks the signature of a request to the token service, which covers its body, and returns the account that has signed it.
pub(crate) async fn authenticate_for_sts(
    accounts: &Accounts,
    parts: &Parts,
    query: &Query,
    body: &[u8],
    now: u64,
) -> Result<Arc<Account>, S3Error> {
    let authorization = value(&parts.headers, "authorization").ok_or_else(S3Error::unsigned)?;
    let time = read_signing_time(parts)?;
    let claim = in_header(authorization, &time)?;
    check_clock(signed_time(claim.time), now)?;
    check_scope(claim.scope, STS, Some(claim.time), "AuthorizationHeaderMalformed")?;
    let account = accounts.get(claim.id, find_session_token(parts, query)).await?;
    signature::check(account.signing_key(claim.scope), &claim, parts, query, &signature::hex_sha256(body))?;
    Ok(account)
}

fn read_signing_time(parts: &Parts) -> Result<String, S3Error> {
    let time = match header(&parts.headers, "x-amz-date") {
        Some(time) => Some(time.to_owned()),
        None => header(&parts.headers, "date").and_then(signing_time),
    };
    time.ok_or_else(|| S3Error::denied("x-amz-date is missing"))
}

fn find_session_token<'a>(parts: &'a Parts, query: &'a Query) -> Option<&'a str> {
    let in_query = || query.pairs().find(|(name, _)| name.eq_ignore_ascii_case(SESSION_TOKEN));
    value(&parts.headers, SESSION_TOKEN).or_else(|| in_query().map(|(_, token)| token))
}

/// Checks the signature of a form's policy, and returns the key that has signed it. The names of the fields are in lower case.
pub(crate) async fn authenticate_form(accounts: &Accounts, fields: &Query) -> Result<Arc<Account>, S3Error> {
    let field = |name: &str| fields.get(name);
    let policy = field("policy").ok_or_else(|| S3Error::denied("the form has no signed policy"))?;
    let missing = || S3Error::invalid("the policy of the form is not signed");
    if let Some(signature) = field("x-amz-signature") {
        let (id, scope) =
            field("x-amz-credential").and_then(|all| all.split_once('/')).ok_or_else(missing)?;
        if field("x-amz-algorithm").is_some_and(|name| name != signature::ALGORITHM) {
            return Err(S3Error::invalid(format!("x-amz-algorithm has to be {}", signature::ALGORITHM)));
        }
        check_scope(scope, S3, field("x-amz-date"), "InvalidArgument")?;
        let account = accounts.get(id, field(SESSION_TOKEN)).await?;
        signature::verify(&account.signing_key(scope), policy, signature)?;
        return Ok(account);
    }
    let account = accounts.get(field("awsaccesskeyid").ok_or_else(missing)?, field(SESSION_TOKEN)).await?;
    signature::verify_v2(&account.secret, policy, field("signature").ok_or_else(missing)?)?;
    Ok(account)
}

/// Checks the signature of a request, if it has one, and returns its sender. Parameters of the URL that stand for headers are added to
/// the headers. `now` is the Unix time in seconds.
pub(crate) async fn authenticate(
    accounts: &Accounts,
    parts: &mut Parts,
    query: &Query,
    address: &Address,
    now: u64,
) -> Result<Requester, S3Error> {
    let is_v4 = match value(&parts.headers, "authorization") {
        Some(authorization) => !authorization.starts_with("AWS "),
        None => query.has("X-Amz-Signature"),
    };
    if !is_v4 {
        url_headers::add_for_v2(query, &mut parts.headers)?;
    }
    let requester = check(accounts, parts, query, address, now).await?;
    if is_v4 {
        url_headers::add_for_v4(query, &mut parts.headers)?;
    }
    Ok(requester)
}

async fn check(
    accounts: &Accounts,
    parts: &Parts,
    query: &Query,
    address: &Address,
    now: u64,
) -> Result<Requester, S3Error> {
    let payload = header(&parts.headers, "x-amz-content-sha256");
    let authorization = header(&parts.headers, "authorization").filter(|text| !text.is_empty());
    let old = authorization.and_then(|text| text.strip_prefix("AWS "));
    if let Some(authorization) = authorization.filter(|_| old.is_none()) {
        let time = read_signing_time(parts)?;
        let claim = in_header(authorization, &time)?;
        check_clock(signed_time(claim.time), now)?;
        claim.check_reach(address, "AuthorizationHeaderMalformed")?;
        let account = accounts.get(claim.id, find_session_token(parts, query)).await?;
        // curl signs an empty body without saying so.
        let signed = payload.map_or_else(|| signature::hex_sha256(b""), str::to_owned);
        let signer = signature::check(account.signing_key(claim.scope), &claim, parts, query, &signed)?;
        let payload = Payload::of(&signed, signer)?;
        return Ok(Requester { client: account.client.clone(), account: Some(account), payload });
    }
    let mut payload = payload.unwrap_or("UNSIGNED-PAYLOAD");
    let account = if let Some(credential) = old {
        Some(check_v2_header(accounts, parts, query, address, credential, now).await?)
    } else if query.has("X-Amz-Signature") {
        let claim = in_query(query, now)?;
        claim.check_reach(address, "AuthorizationQueryParametersError")?;
        let account = accounts.get(claim.id, find_session_token(parts, query)).await?;
        let check =
            |payload| signature::check(account.signing_key(claim.scope), &claim, parts, query, payload);
        // A URL may be for one content only. SDKs differ in whether they then sign its hash a second time, as that of the body.
        let hash = query
            .pairs()
            .find(|(name, hash)| name.eq_ignore_ascii_case("x-amz-content-sha256") && hash.len() == 64);
        match hash {
            Some((_, hash)) if check(hash).is_ok() => payload = hash,
            Some((_, hash)) if hash != signature::hex_sha256(b"") => {
                payload = check(payload).map(|_| hash)?
            }
            _ => drop(check(payload)?),
        }
        Some(account)
    } else if let (Some(id), Some(signature)) = (query.get("AWSAccessKeyId"), query.get("Signature")) {
        let expires = query.get("Expires").unwrap_or_default();
        if !expires.parse::<u64>().is_ok_and(|expires| expires >= now) {
            return Err(expired());
        }
        let account = accounts.get(id, find_session_token(parts, query)).await?;
        signature::check_v2(&account.secret, signature, expires, parts, query, address)?;
        Some(account)
    } else {
        None
    };
    let client =
        account.as_ref().map_or_else(|| accounts.anonymous().clone(), |account| account.client.clone());
    let payload = match payload {
        _ if payload.starts_with("STREAMING-UNSIGNED") => Payload::Chunked(None),
        // Every signature covers this header. If its value is not a valid hash, no body matches it.
        hash if hash != "UNSIGNED-PAYLOAD"
            && (account.is_some() || matches!(parts.method.as_str(), "PUT" | "POST")) =>
        {
            Payload::Hashed(hash.to_owned())
        }
        _ => Payload::Unsigned,
    };
    Ok(Requester { client, account, payload })
}

impl Payload {
    fn of(text: &str, signer: Signer) -> Result<Payload, S3Error> {
        match text {
            "UNSIGNED-PAYLOAD" => Ok(Payload::Unsigned),
            "STREAMING-UNSIGNED-PAYLOAD-TRAILER" => Ok(Payload::Chunked(None)),
            "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" | "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER" => {
                Ok(Payload::Chunked(Some(Box::new(signer))))
            }
            hash if hash.len() == 64 => Ok(Payload::Hashed(hash.to_owned())),
            _ => Err(S3Error::invalid(
                "x-amz-content-sha256 has to be a SHA-256, or say how the body is signed",
            )),
        }
    }
}

/// Refuses a time that is too far from this machine's clock. None stands for a time that could not be parsed, and is refused, too.
fn check_clock(time: Option<u64>, now: u64) -> Result<(), S3Error> {
    if time.is_some_and(|time| time.abs_diff(now) <= MAX_SKEW_SECONDS) {
        return Ok(());
    }
    let why = "the clock of the client and that of this machine differ by more than 15 minutes";
    Err(S3Error::new(StatusCode::FORBIDDEN, "RequestTimeTooSkewed", why))
}

/// Checks Signature 2 in a header: an id and a signature, with a colon.
async fn check_v2_header(
    accounts: &Accounts,
    parts: &Parts,
    query: &Query,
    address: &Address,
    credential: &str,
    now: u64,
) -> Result<Arc<Account>, S3Error> {
    let malformed = || S3Error::invalid("Signature 2 is AWS ID:SIGNATURE; AWS Signature 4 is recommended");
    let (id, signature) = credential.split_once(':').ok_or_else(malformed)?;
    let (own, date) =
        (header(&parts.headers, "x-amz-date"), header(&parts.headers, "date").unwrap_or_default());
    let time = read_http_date(own.unwrap_or(date)).filter(|unix_ms| *unix_ms > 0);
    let time = time.ok_or_else(|| S3Error::denied("the request has no valid date"))?;
    check_clock(Some(time / 1000), now)?;
    let account = accounts.get(id, find_session_token(parts, query)).await?;
    // If the request has `x-amz-date`, which is signed as a header, `Date` is left out of the signature.
    let date = if own.is_some() { "" } else { date };
    signature::check_v2(&account.secret, signature, date, parts, query, address)?;
    Ok(account)
}

fn in_header<'a>(authorization: &'a str, time: &'a str) -> Result<SignatureClaim<'a>, S3Error> {
    let malformed =
        || S3Error::new(StatusCode::BAD_REQUEST, "AuthorizationHeaderMalformed", "use AWS Signature 4");
    let rest = authorization.strip_prefix("AWS4-HMAC-SHA256").ok_or_else(malformed)?;
    let field = |name: &str| {
        let mut fields = rest.split(',').filter_map(|field| field.trim().split_once('='));
        fields.find(|(known, _)| *known == name).map(|(_, value)| value).ok_or_else(malformed)
    };
    let (id, scope) = field("Credential")?.split_once('/').ok_or_else(malformed)?;
    Ok(SignatureClaim {
        id,
        scope,
        time,
        signed_headers: field("SignedHeaders")?,
        signature: field("Signature")?,
    })
}

fn in_query(query: &Query, now: u64) -> Result<SignatureClaim<'_>, S3Error> {
    let malformed = || {
        let why = "a signed URL requires Algorithm, Credential, Date, Expires, SignedHeaders and Signature";
        S3Error::new(StatusCode::BAD_REQUEST, "AuthorizationQueryParametersError", why)
    };
    let field = |name: &str| query.get(name).ok_or_else(malformed);
    let (id, scope) = field("X-Amz-Credential")?.split_once('/').ok_or_else(malformed)?;
    let time = field("X-Amz-Date")?;
    let valid = field("X-Amz-Expires")?
        .parse::<u64>()
        .ok()
        .filter(|valid| (1..=MAX_URL_LIFETIME_SECONDS).contains(valid));
    let valid = valid.ok_or_else(|| S3Error::denied("a signed URL must be valid for 1 second to 7 days"))?;
    let began = signed_time(time).ok_or_else(malformed)?;
    if field("X-Amz-Algorithm")? != "AWS4-HMAC-SHA256" {
        return Err(malformed());
    }
    if began > now + MAX_SKEW_SECONDS {
        return Err(S3Error::denied("the URL is not valid yet by the clock of this machine"));
    }
    if began + valid < now {
        return Err(expired());
    }
    let (signed_headers, signature) = (field("X-Amz-SignedHeaders")?, field("X-Amz-Signature")?);
    Ok(SignatureClaim { id, scope, time, signed_headers, signature })
}

fn expired() -> S3Error {
    S3Error::denied("the URL has expired")
}
