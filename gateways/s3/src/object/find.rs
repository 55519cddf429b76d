//! Looks up the version of an object that a request reads, and checks that its sender may.

use gossamer_client::{Kind, Lookup, Object};
use gossamer_proto::history::{VersionId, bucket_of};
use gossamer_proto::v1::{HistoryRefusal, ListedVersion};
use hyper::StatusCode;

use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::operation::Operation::{CopyObject, GetObjectTagging, UploadPartCopy};
use crate::text::http_date;
use crate::version::{ID_HEADER, MARKER_HEADER, id_text};

/// What a request reads: its own object, or the source of its copy.
pub(crate) struct Wanted<'a> {
    pub(crate) bucket: &'a str,
    pub(crate) key: &'a str,
    pub(crate) version: Option<VersionId>,
    /// Whether the content will be read, too.
    pub(crate) to_read: bool,
}

/// The object that a request names.
pub(crate) async fn look_up(gateway: &Gateway, call: &Call, to_read: bool) -> Result<Object, S3Error> {
    Wanted { bucket: &call.bucket, key: &call.key, version: call.version, to_read }
        .look_up(gateway, call)
        .await
}

/// The id by which answers name an object. None in a bucket without versioning.
pub(crate) async fn shown_id(gateway: &Gateway, object: &Object) -> Result<Option<VersionId>, S3Error> {
    let (id, bucket) = (object.version_id(), bucket_of(&object.info.name));
    Ok((id != VersionId::Null || gateway.buckets.settings(bucket).await?.is_versioned()).then_some(id))
}

/// The error for a request that takes a delete marker for an object.
pub(crate) fn is_marker(marker: &ListedVersion) -> S3Error {
    let modified_ms = marker.file.as_ref().map_or(0, |file| file.modified_ms);
    S3Error::from(HistoryRefusal::DeleteMarker)
        .with_header(ID_HEADER, id_text(marker.version_id.into()))
        .with_header("last-modified", http_date(modified_ms))
}

impl Wanted<'_> {
    /// An object that the caller may read, by a right of its key or because the object is public and current. If there is no object, the
    /// error says whether the bucket exists.
    pub(crate) async fn look_up(&self, gateway: &Gateway, call: &Call) -> Result<Object, S3Error> {
        let Some(id) = self.version else { return self.latest(gateway, call).await };
        let refusal = match self.by_id(gateway, call, id).await {
            Err(error) if error.status == StatusCode::FORBIDDEN => error,
            found => return found,
        };
        // The current version needs neither the right to read others, nor a cluster at a level that has them.
        match self.latest(gateway, call).await {
            Ok(object) if object.version_id() == id => Ok(object),
            Err(error) if id == VersionId::Null || error.status.is_server_error() => Err(error),
            _ => gateway.buckets.check_level().await.and(Err(refusal)),
        }
    }

    fn name(&self) -> String {
        format!("{}/{}", self.bucket, self.key)
    }

    async fn latest(&self, gateway: &Gateway, call: &Call) -> Result<Object, S3Error> {
        let (name, is_signed) = (self.name(), call.requester.account.is_some());
        let mut found = call.client().look_up(&name, self.to_read).await;
        // The cluster says which right the key lacks, and who may grant it.
        let refusal =
            found.as_ref().err().filter(|error| error.kind() == Kind::Refused).map(ToString::to_string);
        if is_signed && refusal.is_some() {
            found = gateway.accounts.member().look_up(&name, self.to_read).await;
        }
        let has_right = is_signed && refusal.is_none();
        let denied = || match &refusal {
            Some(refusal) => S3Error::denied(refusal),
            None => S3Error::denied("the request is not signed, and this object is not public"),
        };
        let marker = match found {
            Ok(Lookup::Object(object)) => {
                let may_read = has_right || gateway.is_open(self.bucket, &object).await?;
                return if may_read { Ok(*object) } else { Err(denied()) };
            }
            Ok(Lookup::Marker(id)) => Some(id),
            Err(error) if error.kind() != Kind::Usage => return Err(error.into()),
            // An object whose name is not valid cannot exist.
            Ok(Lookup::Nothing) | Err(_) => None,
        };
        let is_public = gateway.buckets.settings(self.bucket).await?.is_public;
        Err(match marker {
            _ if !has_right && !is_public => denied(),
            _ if !has_right || is_copy(call) => S3Error::no_key(),
            Some(_) if call.operation == GetObjectTagging => HistoryRefusal::DeleteMarker.into(),
            Some(id) => {
                S3Error::no_key().with_header(MARKER_HEADER, "true").with_header(ID_HEADER, id_text(id))
            }
            None => S3Error::no_key().with_header(MARKER_HEADER, "false"),
        })
    }

    async fn by_id(&self, gateway: &Gateway, call: &Call, id: VersionId) -> Result<Object, S3Error> {
        let Some(account) = &call.requester.account else {
            return Err(S3Error::denied("the request is not signed, and only current objects can be public"));
        };
        let (client, name) = (&account.client, self.name());
        let marker = match client.at_version_id(id).object(&name, self.to_read).await {
            Ok(object) => return Ok(object),
            Err(error) if error.kind() == Kind::NotFound => client.find_version(&name, Some(id)).await?,
            Err(error) if error.kind() == Kind::Usage => None,
            Err(error) => return Err(error.into()),
        };
        Err(match marker.filter(|marker| marker.is_marker) {
            Some(_) if is_copy(call) => S3Error::request("the source of the copy is a delete marker"),
            Some(marker) => is_marker(&marker),
            None => {
                let is_versioned = gateway.buckets.current(self.bucket).await?.is_versioned();
                S3Error::not_found((is_versioned || id != VersionId::Null).then_some(id))
            }
        })
    }
}

fn is_copy(call: &Call) -> bool {
    matches!(call.operation, CopyObject | UploadPartCopy)
}
