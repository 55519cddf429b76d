//! Options of requests about objects: each is obeyed, or refused.

use data_encoding::HEXLOWER;

use crate::cluster::Cluster;
use crate::program::{checksum, sha256};

const PUT: &str = "PUT /photos/a";
const COPY: &str = "PUT /photos/a?x-amz-copy-source=photos/b";

/// A refused option changes nothing, whether it is a header or a parameter, and however the request is signed.
#[tokio::test]
async fn refused_options() {
    let (_cluster, main) = Cluster::start().await;
    main.ask("PUT /photos/b").body("second").gets(200).await;
    let weak = format!("W/{}", main.ask("HEAD /photos/a").gets(200).await.header("etag"));
    for (line, name, value, status) in [
        (PUT, "x-amz-server-side-encryption", "AES256", 501),
        (PUT, "x-amz-server-side-encryption-customer-key", "1", 501),
        (PUT, "x-amz-object-lock-mode", "COMPLIANCE", 400),
        (PUT, "x-amz-object-lock-legal-hold", "ON", 400),
        (PUT, "x-amz-object-lock-invented", "ON", 501),
        ("PUT /photos/a?tagging", "x-amz-object-lock-legal-hold", "ON", 501),
        (PUT, "x-amz-write-offset-bytes", "5", 501),
        (PUT, "x-amz-rename-source", "photos/b", 501),
        (PUT, "x-amz-meta-snowball-auto-extract", "true", 501),
        (PUT, "x-amz-copy-source-range", "bytes=0-1", 400),
        (PUT, "x-amz-checksum-sha256", &checksum("other"), 400),
        (PUT, "x-amz-checksum-xxhash3", "AAAA", 501),
        (PUT, "x-amz-expected-bucket-owner", "other", 403),
        (PUT, "x-amz-if-match-size", "1", 501),
        (PUT, "content-range", "bytes 5-9/10", 501),
        (PUT, "content-md5", "ü", 400),
        (PUT, "if-match", &weak, 412),
        (COPY, "x-amz-copy-source-range", "bytes=0-1", 400),
        (COPY, "x-amz-metadata-directive", "MERGE", 400),
        (COPY, "x-amz-copy-source-server-side-encryption-customer-key", "1", 400),
        ("PUT /photos/a?tagging", "if-match", "other", 501),
        ("POST /photos/a?uploads", "if-none-match", "*", 412),
        (PUT, "x-amz-write-offset-bytes", "", 400),
        (PUT, "x-amz-rename-source", "", 400),
        (PUT, "x-amz-copy-source", "photos/b?versionId=", 400),
        ("DELETE /photos/a", "x-amz-expected-bucket-owner", "", 400),
        ("PUT /photos/missing", "if-match", "*", 404),
        ("DELETE /photos/missing", "if-match", "*", 204),
        ("DELETE /photos/missing", "x-amz-if-match-size", "1", 204),
        ("DELETE /photos/a", "if-match", &weak, 412),
        ("DELETE /photos/a", "x-minio-force-delete", "true", 501),
        ("GET /photos/a", "if-none-match", &weak, 304),
        ("GET /photos/a", "x-amz-server-side-encryption-customer-key", "1", 400),
        ("GET /photos/a?partNumber=1", "range", "bytes=0-1", 400),
        ("GET /photos?prefix=a.zip/", "x-minio-extract", "true", 501),
    ] {
        main.ask(line).with(name, value).gets(status).await;
        if name.starts_with("x-amz-") {
            main.ask(line).parameter(name, value).gets(status).await;
            main.ask(line).parameter(name, value).presigned().gets(status).await;
        }
    }
    for object in ["<Key>a</Key><versionId>1</versionId>", "<Key>a<b/></Key>", "<Key>a</Key><Key>b</Key>"] {
        let list = format!("<Delete><Object>{object}</Object></Delete>");
        main.ask("POST /photos?delete").body(&list).fails(400, "MalformedXML").await;
    }
    let list = "<Delete><Object><Key>a</Key><VersionId/></Object></Delete>";
    assert_eq!(main.ask("POST /photos?delete").body(list).gets(200).await.all("Code"), ["InvalidArgument"]);
    main.ask("DELETE /photos/a?uploadId=").fails(404, "NoSuchUpload").await;
    main.ask("GET /photos/a?partNumber=2").fails(400, "InvalidPart").await;
    assert_eq!(main.read("photos/a").await, "first");
}

/// Content that is cut, or lacks one of its checksums, is not stored.
#[tokio::test]
async fn damaged_content() {
    let (_cluster, main) = Cluster::start().await;
    let chunked = || {
        main.ask(PUT)
            .with("x-amz-content-sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER")
            .with("x-amz-decoded-content-length", "5")
    };
    let whole = "5\r\nwrong\r\n0\r\n";
    for cut in 0..whole.len() {
        chunked().body(&whole[..cut]).gets(400).await;
    }
    for end in ["x-amz-checksum-crc32:AAAAAA==\r\n\r\n", &"\r\n".repeat(100)] {
        chunked().body(&format!("{whole}{end}")).gets(400).await;
    }
    let one = main.ask(PUT).with("x-amz-checksum-crc32", "AAAAAA==");
    one.with("x-amz-checksum-sha256", &checksum("other")).gets(400).await;
    let hashed =
        || main.ask(PUT).parameter("X-Amz-Content-Sha256", &HEXLOWER.encode(&sha256("right"))).presigned();
    hashed().body("wrong").fails(400, "XAmzContentSHA256Mismatch").await;
    assert_eq!(main.read("photos/a").await, "first");
    hashed().body("right").gets(200).await;
}

/// What clients send without meaning anything is accepted, and a copy gets the checksum that it asks for.
#[tokio::test]
async fn obeyed_options() {
    let (_cluster, main) = Cluster::start().await;
    for (name, value) in [
        ("x-amz-acl", ""),
        ("x-amz-request-payer", "requester"),
        ("x-amz-user-agent", "a"),
        ("content-range", "bytes 0-5/6"),
        ("sha256", "of the application"),
    ] {
        main.ask("PUT /photos/b").with(name, value).body("second").gets(200).await;
    }
    // The SDK for JavaScript signs URLs with the checksum of an empty content.
    let url = "PUT /photos/b?x-amz-checksum-crc32=AAAAAA==&x-amz-website-redirect-location=/c&Cache-Control=no-store";
    main.ask(url).presigned().body("second").gets(200).await;
    let copied = main.ask(COPY).with("x-amz-checksum-algorithm", "SHA256").gets(200).await;
    assert_eq!(copied.all("ChecksumSHA256"), [checksum("second")]);
    let got = main.ask("GET /photos/a?versionId=&x-amz-checksum-mode=ENABLED").presigned().gets(200).await;
    let headers = ["x-amz-checksum-sha256", "cache-control", "x-amz-website-redirect-location"];
    assert_eq!(headers.map(|name| got.header(name)), [&checksum("second"), "no-store", ""]);
}

/// A date before 1970 is invalid, and no sign of a wrong clock.
#[tokio::test]
async fn signed_before_1970() {
    let (_cluster, mut sender) = Cluster::start().await;
    sender.id = None;
    let put = sender.ask(PUT).with("authorization", "AWS main:AAAA");
    put.with("x-amz-date", "Fri, 07 Jul 1950 21:53:04 GMT").fails(403, "AccessDenied").await;
}
