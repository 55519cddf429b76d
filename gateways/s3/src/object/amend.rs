//! Changes the tags, the access control list or the lock of a version in place, in a bucket with versioning.

use gossamer_client::Kind;
use gossamer_proto::channel::Body;
use gossamer_proto::v1::{Amend, amend::Change, history_change};
use hyper::Response;

use crate::answer::ok;
use crate::call::Call;
use crate::error::S3Error;
use crate::lock::headers::{BYPASS, is_true};
use crate::version::with_id;

/// Changes the version that a request names once, however many attempts that takes.
pub(crate) async fn amend(call: &Call, change: Change) -> Result<Response<Body>, S3Error> {
    let name = call.name();
    let (doing, operation) = (format!("change {name}"), call.operation_id(&name));
    let amend = Amend {
        name,
        version_id: call.version.map(u64::from),
        bypasses_governance: is_true(&call.parts.headers, BYPASS),
        change: Some(change),
    };
    match call.client().change_history(doing, history_change::Kind::Amend(amend), operation).await {
        Ok(changed) => Ok(with_id(ok(()), Some(changed.version_id.into()))),
        Err(error) if error.kind() == Kind::NotFound => Err(S3Error::not_found(call.version)),
        Err(error) => Err(error.into()),
    }
}
