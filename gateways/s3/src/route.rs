//! Hands a request to the handler of its operation.

use gossamer_proto::transport::channel::Body;
use hyper::Response;

use crate::answer::{document, no_content, ok};
use crate::body::Content;
use crate::bucket::{block, cors, list, make, policy, settings};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::{copy, delete, describe, get, put, tags};
use crate::operation::Operation::*;
use crate::overload::list_in_turn;
use crate::{admin, form, lifecycle, lock, sts, upload, version};

/// Carries out a request whose rights have been checked.
pub(crate) async fn carry_out(
    gateway: &Gateway,
    call: &Call,
    content: Content,
) -> Result<Response<Body>, S3Error> {
    match call.operation {
        Preflight => cors::preflight(gateway, &call.bucket, &call.parts.headers).await,
        ListBuckets => list::buckets(gateway, call).await.map(document),
        AssumeRole => Box::pin(sts::assume_role(gateway, call, content)).await.map(document),
        Administer(endpoint) => Box::pin(admin::carry_out(gateway, call, endpoint, content)).await,

        CreateBucket => make::create(gateway, call, content).await,
        HeadBucket => settings::head(gateway, call).await,
        DeleteBucket => make::delete(gateway, call).await.map(no_content),
        ListObjects(list::ListApi::Versions) => {
            list_in_turn(gateway, call, Box::pin(version::list::versions(gateway, call))).await
        }
        ListObjects(api) => list_in_turn(gateway, call, Box::pin(list::objects(gateway, call, api))).await,
        GetBucketLocation => settings::location(gateway, call).await.map(document),
        GetBucketAcl => settings::acl(gateway, call, None).await.map(document),
        PutBucketAcl => settings::put_acl(gateway, call, content).await.map(ok),
        GetBucketPolicy => policy::show(gateway, call).await,
        GetBucketPolicyStatus => policy::status(gateway, call).await.map(document),
        PutBucketPolicy => policy::put(gateway, call, content).await.map(no_content),
        DeleteBucketPolicy => policy::delete(gateway, call).await.map(no_content),
        GetPublicAccessBlock => block::show(gateway, call).await.map(document),
        PutPublicAccessBlock => block::put(gateway, call, content).await.map(ok),
        DeletePublicAccessBlock => block::delete(gateway, call).await.map(no_content),
        GetBucketOwnershipControls => settings::ownership(gateway, call).await.map(document),
        PutBucketOwnershipControls => settings::put_ownership(gateway, call, content).await.map(ok),
        DeleteBucketOwnershipControls => settings::delete_ownership(gateway, call).await.map(no_content),
        GetBucketCors => cors::show(gateway, call).await.map(document),
        PutBucketCors => cors::put(gateway, call, content).await.map(ok),
        DeleteBucketCors => cors::delete(gateway, call).await.map(no_content),
        GetBucketLifecycle => lifecycle::show(gateway, call).await,
        PutBucketLifecycle => lifecycle::put(gateway, call, content).await,
        DeleteBucketLifecycle => lifecycle::delete(gateway, call).await.map(no_content),
        GetBucketTagging => settings::tags(gateway, call).await.map(document),
        PutBucketTagging => settings::put_tags(gateway, call, content).await.map(no_content),
        DeleteBucketTagging => settings::delete_tags(gateway, call).await.map(no_content),
        GetBucketVersioning => version::configuration::show(gateway, call).await.map(document),
        PutBucketVersioning => version::configuration::put(gateway, call, content).await.map(ok),
        GetObjectLockConfiguration => lock::show_configuration(gateway, call).await.map(document),
        PutObjectLockConfiguration => lock::put_configuration(gateway, call, content).await.map(ok),
        GetUnset(setting) => setting.show(gateway, call).await.map(document),
        PutUnset(setting) => setting.put(gateway, call, content).await.map(ok),
        DeleteUnset(setting) => setting.delete(gateway, call).await.map(no_content),

        GetObject | HeadObject => get::get(gateway, call).await,
        PutObject => put::put(gateway, call, content).await,
        PostObject => Box::pin(form::post(gateway, call, content)).await,
        CopyObject => copy::copy(gateway, call).await,
        DeleteObject => delete::one(gateway, call).await,
        DeleteObjects => delete::many(gateway, call, content).await.map(document),
        GetObjectAttributes => describe::describe(gateway, call).await,
        GetObjectAcl => tags::show_acl(gateway, call).await,
        PutObjectAcl => tags::put_acl(gateway, call, content).await,
        GetObjectTagging => tags::show(gateway, call).await,
        PutObjectTagging => tags::put(gateway, call, content).await,
        DeleteObjectTagging => tags::delete(gateway, call).await,
        GetObjectRetention => lock::show_retention(gateway, call).await.map(document),
        PutObjectRetention => lock::put_retention(gateway, call, content).await,
        GetObjectLegalHold => lock::show_legal_hold(gateway, call).await.map(document),
        PutObjectLegalHold => lock::put_legal_hold(gateway, call, content).await,

        CreateMultipartUpload => upload::begin::begin(gateway, call).await,
        UploadPart => upload::part::put(gateway, call, content).await,
        UploadPartCopy => upload::part::copy(gateway, call).await,
        CompleteMultipartUpload => upload::complete::complete(gateway, call, content).await,
        AbortMultipartUpload => upload::abort::abort(call).await.map(no_content),
        ListParts => list_in_turn(gateway, call, Box::pin(upload::list::parts(call))).await,
        ListMultipartUploads => {
            list_in_turn(gateway, call, Box::pin(upload::list::uploads(gateway, call))).await
        }
    }
}
