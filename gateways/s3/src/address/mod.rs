//! Which bucket and key a request is for. The bucket is at the beginning of the path, or of the host name (ADR 51).
//!
//! # Layout
//! - this file: decides for a request; `hosts`: what a host name says; `known`: the names that the cluster has
//! - `warning`: shows ambiguous hosts in `status`
//!
//! # What it does not guarantee
//! - Outside the domains of the setting `s3-domains`, a host whose bucket does not exist looks like any other name of this machine.

pub(crate) mod hosts;
mod known;
pub(crate) mod warning;

use gossamer_proto::name::internal;
use hyper::Method;
use hyper::http::request::Parts;

pub(crate) use known::KnownHosts;

use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::operation::{self, Operation};
use crate::text::{Query, decode, header};
use hosts::{Host, Hosts};
use warning::Ambiguity;

/// What a request is for.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Address {
    /// Empty if the request is about all buckets.
    pub(crate) bucket: String,
    /// Empty if the request is about the bucket.
    pub(crate) key: String,
    pub(crate) style: Style,
}

/// Where a request has its bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Style {
    #[default]
    Path,
    VirtualHosted,
    /// In the path, although the host begins with the name of a bucket.
    Ambiguous(Ambiguity),
}

impl Address {
    /// Splits a path into bucket and key. Clients cannot use internal names.
    pub(crate) fn in_path(path: &str) -> Result<Address, S3Error> {
        let path = decode(path.strip_prefix('/').unwrap_or(path))?;
        let (bucket, key) = path.split_once('/').unwrap_or((path.as_str(), ""));
        if internal::is_internal(bucket) {
            return Err(S3Error::no_bucket("with this name"));
        }
        Ok(Address { bucket: bucket.to_owned(), key: key.to_owned(), style: Style::Path })
    }

    fn in_host(bucket: &str, path: &str) -> Result<Address, S3Error> {
        let key = decode(path.strip_prefix('/').unwrap_or(path))?;
        Ok(Address { bucket: bucket.to_owned(), key, style: Style::VirtualHosted })
    }
}

/// The address of a request.
pub(crate) async fn of(gateway: &Gateway, parts: &Parts, query: &Query) -> Result<Address, S3Error> {
    match header(&parts.headers, "host").and_then(hosts::dotted_name) {
        Some(host) => Box::pin(of_name(gateway, &host, parts, query)).await,
        None => Address::in_path(parts.uri.path()),
    }
}

async fn of_name(gateway: &Gateway, host: &str, parts: &Parts, query: &Query) -> Result<Address, S3Error> {
    let is_bucket_missing = parts.uri.path() == "/"
        && operation::parse(parts, &Address::default(), query).ok() != Some(Operation::ListBuckets);
    let asked = Asked { host, parts, is_bucket_missing };
    if let Some(hosts) = gateway.hosts.recent() {
        match asked.read(gateway, &hosts).await {
            // Before a request is refused, the cluster is asked whether the domain has just been set.
            Ok(address) if address.bucket.is_empty() && asked.is_bucket_missing => {}
            Err(error) if error.status.is_client_error() => {}
            read => return read,
        }
    }
    asked.read(gateway, &*gateway.hosts.current().await?).await
}

/// A request to a host name with several labels.
struct Asked<'a> {
    host: &'a str,
    parts: &'a Parts,
    /// Whether it needs a bucket, and has none in its path.
    is_bucket_missing: bool,
}

impl Asked<'_> {
    async fn read(&self, gateway: &Gateway, hosts: &Hosts) -> Result<Address, S3Error> {
        let (host, path) = (self.host, self.parts.uri.path());
        match hosts.classify(host) {
            Host::Own => return Address::in_path(path),
            Host::Bucket(bucket) => return Address::in_host(bucket, path),
            Host::BucketIfExists(bucket) => {
                // `PUT /` at `photos.s3.localhost` is hardly meant to create `photos.s3`.
                let is_meant =
                    self.is_bucket_missing && (self.parts.method != Method::PUT || !bucket.contains('.'));
                if gateway.buckets.exists(bucket).await?
                    || (is_meant && self.after_bucket(gateway).await?.is_none())
                {
                    return Address::in_host(bucket, path);
                }
            }
            Host::Unlisted => {}
        }
        let Some(domain) = self.after_bucket(gateway).await? else { return Address::in_path(path) };
        let ambiguity = Ambiguity { host: host.to_owned(), domain: domain.to_owned() };
        // The programs of an upgraded cluster may depend on such a host.
        if self.is_bucket_missing || gateway.hosts.is_new_cluster().await? {
            return Err(S3Error::request(ambiguity.advice()));
        }
        Ok(Address { style: Style::Ambiguous(ambiguity), ..Address::in_path(path)? })
    }

    /// If the host begins with an existing bucket, the domain after it.
    async fn after_bucket(&self, gateway: &Gateway) -> Result<Option<&str>, S3Error> {
        for (bucket, domain) in hosts::splits(self.host) {
            if !gateway.buckets.was_missing(bucket) && gateway.buckets.exists(bucket).await? {
                return Ok(Some(domain));
            }
        }
        Ok(None)
    }
}
