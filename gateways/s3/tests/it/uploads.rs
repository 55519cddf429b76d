//! Uploads in parts.

use data_encoding::HEXLOWER;

use crate::cluster::Cluster;
use crate::program::{Request, checksum};

/// The id of the upload that this request begins.
pub(crate) async fn begin(request: Request) -> String {
    request.gets(200).await.all("UploadId").remove(0)
}

pub(crate) fn one_part(etag: &str, rest: &str) -> String {
    let part = format!("<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag>{rest}</Part>");
    format!("<CompleteMultipartUpload>{part}</CompleteMultipartUpload>")
}

/// All parts get the checksum of their upload, and each checksum or condition that is sent is compared.
#[tokio::test]
async fn checksums_and_conditions() {
    let (_cluster, main) = Cluster::start().await;
    let create = |kind| {
        main.ask("POST /photos/b?uploads&x-amz-checksum-algorithm=SHA256").with("x-amz-checksum-type", kind)
    };
    create("FULL_OBJECT").gets(400).await;
    let id = begin(create("COMPOSITE")).await;
    let ask = |method: &str| main.ask(&format!("{method} /photos/b?uploadId={id}"));
    let part = || ask("PUT").parameter("partNumber", "1");
    part().with("x-amz-checksum-crc32", "AAAAAA==").fails(400, "InvalidRequest").await;
    assert_eq!(part().body("a").gets(200).await.header("x-amz-checksum-sha256"), checksum("a"));
    let copy = part().with("x-amz-copy-source", "photos/a").with("x-amz-copy-source-range", "bytes=0-2");
    let etag = copy.gets(200).await.all("ETag").remove(0);
    ask("DELETE").with("x-amz-if-match-initiated-time", "Wed, 07 Jul 2010 21:53:04 GMT").gets(412).await;

    let complete = |content| {
        ask("POST").body(&one_part(&etag, &format!("<ChecksumSHA256>{}</ChecksumSHA256>", checksum(content))))
    };
    complete("other").fails(400, "InvalidPart").await;
    for (name, value, code) in [
        ("x-amz-checksum-type", "FULL_OBJECT", "BadDigest"),
        ("x-amz-checksum-sha256", &checksum("other"), "BadDigest"),
        ("x-amz-checksum-crc32", "AAAAAA==", "InvalidRequest"),
        ("content-md5", "AAAAAAAAAAAAAAAAAAAAAA==", "BadDigest"),
    ] {
        complete("fir").with(name, value).fails(400, code).await;
    }
    complete("fir").gets(200).await;
    assert_eq!(main.read("photos/b").await, "fir");
}

/// A copied part has the same ETag as one that is sent, and so has the object: programs compute it to compare files.
#[tokio::test]
async fn etags_of_copied_parts() {
    let (_cluster, main) = Cluster::start().await;
    let large = "0123456789".repeat(300_000);
    main.ask("PUT /photos/large").body(&large).gets(200).await;
    for (source, range, content) in
        [("a", "bytes=0-2", "fir"), ("large", "bytes=7-2500000", &large[7..=2_500_000])]
    {
        let id = begin(main.ask("POST /photos/b?uploads")).await;
        let ask = |method: &str| main.ask(&format!("{method} /photos/b?uploadId={id}"));
        let copy = ask("PUT").parameter("partNumber", "1").with("x-amz-copy-source-range", range);
        let copied = copy.with("x-amz-copy-source", &format!("photos/{source}")).gets(200).await;
        let md5 = fast_md5::digest(content.as_bytes());
        let etag = format!("\"{}\"", HEXLOWER.encode(&md5));
        assert_eq!(copied.all("ETag"), [etag.as_str()]);
        assert_eq!(ask("GET").gets(200).await.all("ETag"), [etag.as_str()]);
        let whole = ask("POST").body(&one_part(&etag, "")).gets(200).await;
        assert_eq!(whole.all("ETag"), [format!("\"{}-1\"", HEXLOWER.encode(&fast_md5::digest(&md5)))]);
        assert_eq!(main.read("photos/b").await, content);
    }
}

/// If an upload is completed and aborted at the same time, the object exists exactly if the completion has succeeded.
#[tokio::test]
async fn completed_or_aborted() {
    let (_cluster, main) = Cluster::start().await;
    for key in 0..10 {
        let id = begin(main.ask(&format!("POST /photos/{key}?uploads"))).await;
        let ask = |method: &str| main.ask(&format!("{method} /photos/{key}?uploadId={id}"));
        let part = ask("PUT").parameter("partNumber", "1").body("a").gets(200).await;
        let (completed, aborted) =
            tokio::join!(ask("POST").body(&one_part(part.header("etag"), "")).send(), ask("DELETE").send());
        assert!(
            matches!((completed.status, aborted.status), (200, 404) | (404, 204)),
            "{completed:?} {aborted:?}"
        );
        main.ask(&format!("HEAD /photos/{key}")).gets(completed.status).await;
    }
}

/// The pages of a list with a delimiter have each upload and each folder once.
#[tokio::test]
async fn listed_by_folder() {
    let (_cluster, main) = Cluster::start().await;
    for key in ["a", "a", "b/1", "b/2", "c d"] {
        begin(main.ask(&format!("POST /photos/{key}?uploads"))).await;
    }
    let (mut key, mut id) = (String::new(), String::new());
    for shown in ["a", "a", "b/", "c%20d"] {
        let list = main.ask("GET /photos?uploads&delimiter=/&max-uploads=1&encoding-type=url");
        let page = list.parameter("key-marker", &key).parameter("upload-id-marker", &id).gets(200).await;
        assert_eq!([page.all("Key"), page.all("CommonPrefixes")].concat(), [shown]);
        (key, id) = (page.all("NextKeyMarker").concat(), page.all("NextUploadIdMarker").concat());
    }
    assert_eq!(key, "");
}

/// Of two uploads that begin with the same condition, only the first to be completed is stored.
#[tokio::test]
async fn condition_at_the_beginning() {
    let (_cluster, main) = Cluster::start().await;
    let old = main.ask("HEAD /photos/a").gets(200).await;
    for (name, header, value) in
        [("photos/a", "if-match", old.header("etag")), ("photos/b", "if-none-match", "*")]
    {
        let prepare = async |content| {
            let id = begin(main.ask(&format!("POST /{name}?uploads")).with(header, value)).await;
            let part = main.ask(&format!("PUT /{name}?uploadId={id}&partNumber=1")).with(header, value);
            let part = part.body(content).gets(200).await;
            main.ask(&format!("POST /{name}?uploadId={id}")).body(&one_part(part.header("etag"), ""))
        };
        let (winner, loser) = (prepare("winner").await, prepare("loser").await);
        winner.gets(200).await;
        loser.fails(412, "PreconditionFailed").await;
        assert_eq!(main.read(name).await, "winner");
    }
}
