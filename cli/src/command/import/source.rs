//! Connects to the store that is imported, and says what is wrong with its address or key.

use std::collections::BTreeSet;
use std::time::Duration;

use gossamer_import::iam::Export;
use gossamer_s3_client::{Code, Config, Credentials, Endpoint, Entry, Error, Patience, Store, Trust};

use crate::args::{Common, Import};
use crate::failure::{Failure, USAGE};

/// A wrong address fails soon. Once the store has answered, it gets as much time as the cluster.
const FIRST_PATIENCE: Patience = Patience::Time(Duration::from_secs(1));

/// The store, and the buckets to import from it.
pub(super) async fn open(common: &Common, args: &Import) -> Result<(Store, Vec<Entry>), Failure> {
    let named: BTreeSet<&str> = args.buckets.iter().map(|bucket| bucket.trim_end_matches('/')).collect();
    if let Some(bad) = named.iter().find(|bucket| bucket.is_empty() || bucket.contains('/')) {
        return Err(Failure::new(USAGE, format!("{bad:?} is not a bucket; only whole buckets are imported")));
    }
    let (store, key_id) = connect(args).await?;
    let has_key = key_id.is_some();
    let mut buckets = match store.buckets().await {
        Err(error) if error.code() == Code::AccessDenied && !named.is_empty() => Vec::new(),
        listed => listed.map_err(|error| explained("list the buckets", error, has_key))?,
    };
    buckets.retain(|bucket| named.is_empty() || named.contains(bucket.key.as_str()));
    let store = store.with_patience(Patience::Time(common.timeout));
    for name in named {
        store
            .has_keys(name, "")
            .await
            .map_err(|error| explained(&format!("read the bucket {name}"), error, has_key))?;
        if buckets.iter().all(|bucket| bucket.key != name) {
            buckets.push(Entry { key: name.to_owned(), ..Entry::default() });
        }
    }
    // Some stores show strangers an empty list.
    if buckets.is_empty() && !has_key {
        return Err(Failure::new(USAGE, format!("the source shows no buckets{NO_KEY}")));
    }
    Ok((store, buckets))
}

/// The archive of MinIO's users, and the id of the key that has asked for it.
pub(super) async fn download_export(args: &Import) -> Result<(Vec<u8>, String), Failure> {
    const DOING: &str = "export the users";
    let (store, key_id) = connect(args).await?;
    let key_id =
        key_id.ok_or_else(|| Failure::new(USAGE, format!("MinIO shows no users to strangers{NO_KEY}")))?;
    let error = match Export::download(&store).await {
        Ok(archive) => return Ok((archive, key_id)),
        Err(error) => error,
    };
    let advice = match (&error, error.code()) {
        (_, Code::AccessDenied) => "that requires MinIO's root user, or a user with admin:ExportIAM",
        (Error::Refused(_), Code::NoSuchBucket | Code::NoSuchKey | Code::NotImplemented) => {
            "only MinIO can do that"
        }
        _ => return Err(explained(DOING, error, true)),
    };
    let message = format!("cannot {DOING} of the source: {error}; {advice}");
    Err(Failure::client(gossamer_import::Error::from(error).kind(), message))
}

/// The store, and the id of the key for it if there is one.
async fn connect(args: &Import) -> Result<(Store, Option<String>), Failure> {
    let (endpoint, in_url) = Endpoint::parse(&args.source).map_err(|error| Failure::new(USAGE, error))?;
    let credentials = if in_url.is_some() { in_url } else { credentials(args)? };
    let key_id = credentials.as_ref().map(|key| key.id.clone());
    let trust = args.ca.clone().map_or(Trust::Machine, Trust::File);
    let region = given(args.region.clone());
    let config = Config { region, trust, patience: FIRST_PATIENCE, ..Config::new(endpoint, credentials) };
    let store = Store::new(config).await.map_err(|error| Failure::new(USAGE, error))?;
    Ok((store, key_id))
}

const NO_KEY: &str = "; give its key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

fn credentials(args: &Import) -> Result<Option<Credentials>, Failure> {
    let variable = |name| given(std::env::var(name).ok());
    match (given(args.access_key.clone()), given(args.secret_key.clone())) {
        (Some(id), Some(secret)) => {
            // The session token of another key is not sent.
            let session_token = variable("AWS_SESSION_TOKEN")
                .filter(|_| variable("AWS_ACCESS_KEY_ID").is_none_or(|of| of == id));
            Ok(Some(Credentials { id, secret, session_token }))
        }
        (Some(_), None) => {
            Err(Failure::new(USAGE, "the access key has no secret; set AWS_SECRET_ACCESS_KEY"))
        }
        (None, Some(_)) => Err(Failure::new(USAGE, "the secret has no access key; set AWS_ACCESS_KEY_ID")),
        (None, None) => Ok(None),
    }
}

fn given(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

fn explained(doing: &str, error: Error, has_key: bool) -> Failure {
    let advice = match (&error, error.code()) {
        (_, Code::AccessDenied) if !has_key => NO_KEY,
        (_, Code::AccessDenied) => "; name only the buckets that this key may read",
        (_, Code::SignatureDoesNotMatch) => "; the secret is wrong, or a proxy changes the header Host",
        (_, Code::AuthorizationHeaderMalformed) => "; --region names the store's region",
        (Error::Certificate(..), _) => "; name it, or its authority, with --ca FILE",
        (Error::Malformed(_) | Error::TooLong(_) | Error::Refused(_), Code::Absent) => {
            "; the URL has to be that of the S3 port, with the right scheme"
        }
        _ => "",
    };
    let message = format!("cannot {doing} of the source: {error}{advice}");
    Failure::client(gossamer_import::Error::from(error).kind(), message)
}
