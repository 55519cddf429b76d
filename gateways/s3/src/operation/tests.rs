use hyper::Request;

use super::Operation::*;
use super::*;
use crate::address::Address;
use crate::text::Query;

/// The operation of a request line, or the status of its refusal.
fn of(line: &str) -> Result<Operation, u16> {
    let (method, uri) = line.split_once(' ').unwrap();
    let parts = Request::builder().method(method).uri(uri).body(()).unwrap().into_parts().0;
    let query = Query::parse(parts.uri.query().unwrap_or_default()).unwrap();
    let address = Address::in_path(parts.uri.path()).unwrap();
    parse(&parts, &address, &query).map_err(|error| error.status.as_u16())
}

/// Parameters that clients add without changing the meaning of a request do not change its operation.
#[test]
fn harmless_parameters() {
    for (line, operation) in [
        ("GET /?x-id=ListBuckets&prefix=a", ListBuckets),
        ("GET /b/?list-type=2&marker=&delimiter=&metadata=true", ListObjects(ListApi::V2)),
        ("GET /b/?foo=", ListObjects(ListApi::V1)),
        ("GET /b?1700000000", ListObjects(ListApi::V1)),
        ("GET /b/k?download&v=3&session=1&versionId=", GetObject),
        ("HEAD /b/k?x-id=GetObject&partNumber=1", HeadObject),
        ("PUT /b/k?x-id=PutObject&trace=1&x-amz-acl=", PutObject),
        ("PUT /b/k?X-Amz-Copy-Source=b/a", CopyObject),
        ("PUT /b/k?uploadId=1&partNumber=1", UploadPart),
        ("DELETE /b/k?versionId=null", DeleteObject),
        ("OPTIONS /b/k?torrent", Preflight),
    ] {
        assert_eq!(of(line), Ok(operation), "{line}");
    }
}

/// A request that means something else is not taken for the nearest operation.
#[test]
fn never_another_one() {
    for (line, status) in [
        ("GET /?list-type=2", 400),
        ("GET /?delimiter=&prefix=", 400),
        ("GET /?uploads", 400),
        ("GET //k", 400),
        ("GET /b?events=s3:ObjectCreated:*", 501),
        ("GET /b?session", 501),
        ("GET /b?replication-metrics=2", 501),
        ("GET /b?uploadId=1", 405),
        ("GET /b?list-type=3", 400),
        ("GET /b?start-after=a", 400),
        ("GET /b?acl&cors", 400),
        ("GET /b/k?policy", 405),
        ("GET /b/k?part&uploadId=1&partNumber=1", 501),
        ("HEAD /b/k?uploadId=1", 405),
        ("PUT /k?x-id=PutObject", 400),
        ("PUT /b/k?x-id=CopyObject", 400),
        ("PUT /b/k?invented", 501),
        ("DELETE /b?invented", 501),
        ("GET /b?invented", 501),
        ("DELETE /b?invented=", 501),
        ("PUT /b/k?versionId=", 400),
        ("PUT /b/k?versionId=7", 400),
        ("DELETE /b?versionId=7", 400),
        ("DELETE /b/k?versionId=0", 400),
        ("DELETE /b/k?versionId=07", 400),
        ("DELETE /b/k?version-id-marker=7", 400),
        ("DELETE /b/k?retention", 405),
        ("DELETE /b?object-lock", 405),
        ("DELETE /b/k?versionId=", 400),
        ("DELETE /b/k?x-id=AbortMultipartUpload", 400),
        ("PUT /b/k?x-id=UploadPart", 400),
        ("DELETE /b?prefix=a", 400),
        ("DELETE /b/k?uploadid=1", 400),
        ("DELETE /b/k?uploadId=1&partNumber=1", 405),
        ("DELETE /b/k?versionId=null&versionId=1", 400),
    ] {
        assert_eq!(of(line), Err(status), "{line}");
    }
}

/// Only requests that complete an upload or copy may be answered late.
#[test]
fn only_long_ones_are_late() {
    let is_late = |line| of(line).unwrap().may_be_late();
    assert!(
        is_late("POST /b/k?uploadId=0f")
            && is_late("PUT /b/k?partNumber=1&uploadId=0f&x-amz-copy-source=b/a")
    );
    assert!(
        !["POST /b/k?uploads", "PUT /b/k?partNumber=1&uploadId=0f", "POST /b?delete"]
            .into_iter()
            .any(is_late)
    );
}
