//! `CreateMultipartUpload`.

use gossamer_client::ObjectOptions;
use gossamer_client::parts::StoredSource;
use gossamer_proto::channel::Body;
use gossamer_proto::hex;
use gossamer_proto::name::internal;
use gossamer_proto::v1::Property;
use hyper::Response;

use crate::body::checksum::Algorithm;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::given;
use crate::text::header;
use crate::xml::Xml;

/// Length of the id of an upload.
pub(super) const UPLOAD_ID_CHARS: usize = 32;
/// Headers that say which checksum the whole object gets.
pub(super) const CHECKSUM_HEADERS: [&str; 2] = ["x-amz-checksum-algorithm", "x-amz-checksum-type"];

/// Adds to the answer which checksum the object gets.
pub(crate) fn with_checksum(call: &Call, mut response: Response<Body>) -> Response<Body> {
    for name in CHECKSUM_HEADERS {
        if let Some(value) = call.parts.headers.get(name) {
            response.headers_mut().insert(name, value.clone());
        }
    }
    response
}

pub(crate) async fn begin(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    gateway.buckets.settings(&call.bucket).await?;
    let headers = &call.parts.headers;
    let mut given = given(headers)?;
    if header(headers, CHECKSUM_HEADERS[0]).is_some_and(|name| Algorithm::from_name(name).is_none()) {
        return Err(S3Error::unsupported("checksums of this kind"));
    }
    for name in CHECKSUM_HEADERS {
        if let Some(value) = headers.get(name).and_then(|value| value.to_str().ok()) {
            given.headers.push(Property { name: name.to_owned(), value: value.to_owned() });
        }
    }
    let id = hex(&gateway.world.random.id());
    let nothing = StoredSource::new(call.client(), Vec::new(), &given, gateway.room().await?);
    let name = internal::upload(&call.name(), &id);
    call.client().put_object(&name, nothing, ObjectOptions::default()).await?;
    Ok(Xml::document("InitiateMultipartUploadResult", true, |xml| {
        xml.text("Bucket", &call.bucket).text("Key", &call.key).text("UploadId", &id);
    }))
}
