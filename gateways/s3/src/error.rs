//! Errors as S3 clients know them.

use gossamer_client::parts::JoinError;
use gossamer_client::{
    AskError, DeleteError, GetError, Kind, ListError, PutError, SettingsError, StatError, quota,
};
use gossamer_proto::history::VersionId;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::HistoryRefusal;
use gossamer_s3_policy::PolicyError;
use hyper::header::{HeaderValue, RETRY_AFTER};
use hyper::{Response, StatusCode};

use crate::answer::{document, typed};
use crate::sts;
use crate::text::as_header;
use crate::version::MARKER_HEADER;
use crate::xml::Xml;

/// Why a request failed. SDKs decide by `code` and `status` whether they try again.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{code}: {message}")]
pub(crate) struct S3Error {
    pub(crate) status: StatusCode,
    pub(crate) code: &'static str,
    pub(crate) message: String,
    headers: Vec<(&'static str, String)>,
    api: Api,
}

/// The APIs at the port, each of which has its own form of errors.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Api {
    S3,
    Sts,
    Admin,
}

impl S3Error {
    pub(crate) fn new(status: StatusCode, code: &'static str, message: impl Into<String>) -> Self {
        S3Error { status, code, message: message.into(), headers: Vec::new(), api: Api::S3 }
    }

    pub(crate) fn in_api(self, api: Api) -> Self {
        S3Error { api, ..self }
    }

    pub(crate) fn internal(cause: impl ToString) -> Self {
        S3Error::new(StatusCode::INTERNAL_SERVER_ERROR, "InternalError", cause.to_string())
    }

    pub(crate) fn with_header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        S3Error::new(StatusCode::BAD_REQUEST, "InvalidArgument", message)
    }

    pub(crate) fn request(message: impl Into<String>) -> Self {
        S3Error::new(StatusCode::BAD_REQUEST, "InvalidRequest", message)
    }

    pub(crate) fn incomplete(message: impl Into<String>) -> Self {
        S3Error::new(StatusCode::BAD_REQUEST, "IncompleteBody", message)
    }

    pub(crate) fn xml() -> Self {
        S3Error::new(
            StatusCode::BAD_REQUEST,
            "MalformedXML",
            "the XML in the request is not valid for this operation",
        )
    }

    /// The same, for a fault that can be named. `why` does not say XML, because people write the documents of most tools as JSON.
    pub(crate) fn malformed(why: impl Into<String>) -> Self {
        S3Error::new(StatusCode::BAD_REQUEST, "MalformedXML", why)
    }

    pub(crate) fn denied(message: impl Into<String>) -> Self {
        S3Error::new(StatusCode::FORBIDDEN, "AccessDenied", message)
    }

    pub(crate) fn unsigned() -> Self {
        S3Error::denied("the request is not signed")
    }

    pub(crate) fn digest(message: impl Into<String>) -> Self {
        S3Error::new(StatusCode::BAD_REQUEST, "BadDigest", message)
    }

    pub(crate) fn not_allowed() -> Self {
        S3Error::new(StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed", "the method is not allowed here")
    }

    pub(crate) fn no_bucket_named() -> Self {
        S3Error::request(
            "the path names no bucket; for buckets in host names, add the domain to the setting s3-domains",
        )
    }

    pub(crate) fn no_key() -> Self {
        S3Error::new(StatusCode::NOT_FOUND, "NoSuchKey", "there is no object with this key")
    }

    /// The error for a missing object, or for a missing version if the request names one.
    pub(crate) fn not_found(version: Option<VersionId>) -> Self {
        match version {
            Some(_) => {
                S3Error::new(StatusCode::NOT_FOUND, "NoSuchVersion", "this key has no version with this id")
            }
            None => S3Error::no_key(),
        }
    }

    pub(crate) fn not_empty(what: &str) -> Self {
        S3Error::new(StatusCode::CONFLICT, "BucketNotEmpty", format!("there are {what} in the bucket"))
    }

    pub(crate) fn no_bucket(bucket: &str) -> Self {
        S3Error::new(StatusCode::NOT_FOUND, "NoSuchBucket", format!("there is no bucket {bucket}"))
    }

    pub(crate) fn no_upload() -> Self {
        S3Error::new(
            StatusCode::NOT_FOUND,
            "NoSuchUpload",
            "this upload was completed or aborted, or never begun",
        )
    }

    pub(crate) fn condition() -> Self {
        S3Error::new(
            StatusCode::PRECONDITION_FAILED,
            "PreconditionFailed",
            "a condition of the request is not met",
        )
    }

    /// The error for a feature that the gateway does not support.
    pub(crate) fn unsupported(what: &str) -> Self {
        S3Error::new(StatusCode::NOT_IMPLEMENTED, "NotImplemented", format!("Gossamer has no {what}"))
    }

    pub(crate) fn no_notifications() -> Self {
        S3Error::unsupported(
            "bucket notifications: `gossamer hook add` posts changes to a URL, in a format of its own",
        )
    }

    pub(crate) fn no_encryption() -> Self {
        S3Error::unsupported(
            "encryption by the server: encrypt the disks. `gossamer config set encrypted-disks on` then accepts AES256, but no keys",
        )
    }

    pub(crate) fn slow_down(message: impl Into<String>) -> Self {
        S3Error::new(StatusCode::SERVICE_UNAVAILABLE, "SlowDown", message)
    }

    fn of(kind: Kind, message: String) -> Self {
        match kind {
            Kind::Usage => S3Error::invalid(message),
            Kind::NotFound => S3Error::no_key(),
            Kind::Condition => S3Error::condition(),
            Kind::Unavailable => S3Error::slow_down(message),
            Kind::Refused => S3Error::denied(message),
            Kind::Failed | Kind::Unknown => S3Error::internal(message),
        }
    }

    /// The error as an HTTP answer. `resource` is the path that was asked for, and `id` is the request id.
    pub(crate) fn answer(&self, resource: &str, id: &str) -> Response<Body> {
        self.answer_with(resource, id, &[])
    }

    /// The same, with those of these further elements that are not empty. The answer has the error among its extensions.
    pub(crate) fn answer_with(
        &self,
        resource: &str,
        id: &str,
        further: &[(&'static str, &str)],
    ) -> Response<Body> {
        let mut response = match self.api {
            Api::S3 => document(Xml::document("Error", false, |xml| {
                xml.text("Code", self.code).text("Message", &self.message).text("Resource", resource);
                xml.text("RequestId", id);
                for (tag, text) in further.iter().filter(|(_, text)| !text.is_empty()) {
                    xml.text(tag, text);
                }
            })),
            Api::Sts => document(Xml::in_namespace("ErrorResponse", Some(sts::NAMESPACE), |xml| {
                xml.within("Error", |xml| {
                    xml.text("Type", if self.status.is_client_error() { "Sender" } else { "Receiver" });
                    xml.text("Code", self.code).text("Message", &self.message);
                });
                xml.text("RequestId", id);
            })),
            Api::Admin => {
                let json = serde_json::json!({ "Code": self.code, "Message": self.message, "Resource": resource, "RequestId": id });
                typed("application/json", json.to_string().into())
            }
        };
        *response.status_mut() = self.status;
        response.extensions_mut().insert(self.clone());
        let headers = response.headers_mut();
        headers.extend(self.headers.iter().flat_map(|(name, value)| as_header(name, value)));
        if self.status == StatusCode::SERVICE_UNAVAILABLE {
            headers.insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

/// Errors of the client library say what kind they are.
macro_rules! of_client {
    ($($error:ty),*) => {
        $(impl From<$error> for S3Error {
            fn from(error: $error) -> Self {
                S3Error::of(error.kind(), error.to_string())
            }
        })*
    };
}

of_client!(ListError, SettingsError, StatError);

impl From<DeleteError> for S3Error {
    fn from(error: DeleteError) -> Self {
        match error {
            DeleteError::Ask(error) => error.into(),
            error => S3Error::of(error.kind(), error.to_string()),
        }
    }
}

impl From<AskError> for S3Error {
    fn from(error: AskError) -> Self {
        if error.mount_refusal().is_some() {
            return S3Error::new(StatusCode::CONFLICT, "OperationAborted", error.to_string());
        }
        error.refusal().map_or_else(|| S3Error::of(error.kind(), error.to_string()), S3Error::from)
    }
}

impl From<HistoryRefusal> for S3Error {
    fn from(refusal: HistoryRefusal) -> Self {
        use HistoryRefusal::*;
        let why = refusal.to_string();
        match refusal {
            NoLocking => S3Error::request(why),
            RetentionTooLong => S3Error::invalid(why),
            NoVersioning | LockingNeedsVersioning => {
                S3Error::new(StatusCode::CONFLICT, "InvalidBucketState", why)
            }
            BucketNotEmpty => S3Error::not_empty("versions or delete markers"),
            DeleteMarker => S3Error::new(StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed", why)
                .with_header(MARKER_HEADER, "true")
                .with_header("allow", "DELETE"),
            MetadataTooLong => S3Error::new(StatusCode::BAD_REQUEST, "MetadataTooLarge", why),
            _ => S3Error::denied(why),
        }
    }
}

impl From<PolicyError> for S3Error {
    fn from(error: PolicyError) -> Self {
        let (status, code) = match error {
            PolicyError::Malformed(_) => (StatusCode::BAD_REQUEST, "MalformedPolicy"),
            PolicyError::Unsupported(_) => (StatusCode::NOT_IMPLEMENTED, "NotImplemented"),
        };
        S3Error::new(status, code, error.to_string())
    }
}

impl From<gossamer_proto::serving::turns::Busy> for S3Error {
    fn from(busy: gossamer_proto::serving::turns::Busy) -> Self {
        S3Error::slow_down(busy.to_string())
    }
}

impl From<GetError> for S3Error {
    fn from(error: GetError) -> Self {
        match error {
            // The object existed a moment ago, and a retry may find another version.
            GetError::Replaced(_) => S3Error::slow_down(error.to_string()),
            error => S3Error::of(error.kind(), error.to_string()),
        }
    }
}

impl From<JoinError> for S3Error {
    fn from(error: JoinError) -> Self {
        match error {
            JoinError::Put(error) => error.into(),
            JoinError::Get(error) => error.into(),
            JoinError::Source(_) => S3Error::slow_down(error.to_string()),
            JoinError::Hash => S3Error::request(error.to_string()),
        }
    }
}

impl From<PutError> for S3Error {
    fn from(error: PutError) -> Self {
        match error {
            // As Ceph and Garage answer. SDKs do not repeat such a request.
            _ if quota::has_refused(&error) => {
                S3Error::new(StatusCode::FORBIDDEN, "QuotaExceeded", error.to_string())
            }
            PutError::NoSpace { .. } => {
                S3Error::new(StatusCode::INSUFFICIENT_STORAGE, "InsufficientStorage", error.to_string())
            }
            PutError::TooLarge { .. } => {
                S3Error::new(StatusCode::BAD_REQUEST, "EntityTooLarge", error.to_string())
            }
            PutError::Ask(error) => error.into(),
            // The client still has the bytes, and can send them again.
            PutError::Stream { .. } => S3Error::slow_down(error.to_string()),
            error => S3Error::of(error.kind(), error.to_string()),
        }
    }
}
