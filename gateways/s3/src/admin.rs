//! MinIO's paths for administration. With a bucket named `minio` they would pass for objects, and `mc admin` would report success.

use hyper::http::request::Parts;

use crate::address::Address;
use crate::error::S3Error;

/// Fails for `/minio/admin/v3/…` and its like. With the bucket in the host name, such a path is a key as any other.
pub(crate) fn refuse_request(request: &Parts, address: &Address) -> Result<(), S3Error> {
    let mut parts = request.uri.path().split('/').skip(1);
    let (Some("minio"), Some("admin" | "kms"), Some(version)) = (parts.next(), parts.next(), parts.next())
    else {
        return Ok(());
    };
    let is_version = version.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok());
    // A server is often called `minio`, too, so a host name may be taken for this bucket.
    if is_version && address.bucket == "minio" {
        return Err(S3Error::unsupported(
            "API for `mc admin`: `gossamer key` manages users and their rights, and `gossamer config` settings",
        ));
    }
    Ok(())
}
