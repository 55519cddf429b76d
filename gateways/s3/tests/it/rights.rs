//! Every operation with every kind of key.

use gossamer_proto::rights::Rights;

use crate::cluster::Cluster;

/// Requests, who may send them besides the owner, and what they then get. All bodies are empty, and so no valid documents. `ID` is an upload.
const REQUESTS: &[(&str, &str, u16)] = &[
    ("GET /", "stranger other reader writer both", 200),
    ("HEAD /photos", "reader writer both", 200),
    ("GET /photos?location", "reader writer both", 200),
    ("GET /photos?acl", "reader writer both", 200),
    ("GET /photos?policyStatus", "reader writer both", 200),
    ("GET /photos?logging", "reader writer both", 200),
    ("GET /photos?policy", "reader writer both", 404),
    ("GET /photos?cors", "reader writer both", 404),
    ("GET /photos?lifecycle", "reader writer both", 404),
    ("GET /photos?tagging", "reader writer both", 404),
    ("GET /photos", "reader both", 200),
    ("GET /photos?list-type=2", "reader both", 200),
    ("GET /photos?versions", "reader both", 200),
    ("GET /photos?uploads", "reader both", 200),
    ("PUT /photos?acl", "", 400),
    ("PUT /photos?cors", "", 400),
    ("PUT /photos?policy", "", 400),
    ("PUT /photos?publicAccessBlock", "", 400),
    ("PUT /photos?ownershipControls", "", 400),
    ("GET /photos?publicAccessBlock", "reader writer both", 404),
    ("DELETE /photos?publicAccessBlock", "", 204),
    ("PUT /photos?lifecycle", "", 400),
    ("PUT /photos?tagging", "", 400),
    ("PUT /photos?logging", "", 501),
    ("DELETE /photos?cors", "", 204),
    ("DELETE /photos?lifecycle", "", 204),
    ("DELETE /photos?tagging", "", 204),
    ("DELETE /photos?policy", "", 204),
    ("DELETE /photos?website", "", 204),
    ("DELETE /photos", "", 409),
    ("PUT /trips", "", 200),
    ("GET /photos/a", "reader both", 200),
    ("HEAD /photos/a", "reader both", 200),
    ("GET /photos/a?acl", "reader both", 200),
    ("GET /photos/a?tagging", "reader both", 200),
    ("GET /photos/a?attributes&x-amz-object-attributes=ETag", "reader both", 200),
    ("PUT /photos/a?acl&x-amz-acl=private", "both", 200),
    ("PUT /photos/a?tagging", "both", 200),
    ("DELETE /photos/a?tagging", "both", 204),
    ("PUT /photos/b", "writer both", 200),
    ("PUT /photos/b?x-amz-copy-source=photos/a", "both", 200),
    ("DELETE /photos/b", "writer both", 204),
    ("POST /photos?delete", "writer both", 400),
    ("POST /photos/b?uploads", "writer both", 200),
    ("PUT /photos/b?uploadId=ID&partNumber=1", "both", 200),
    ("PUT /photos/b?uploadId=ID&partNumber=1&x-amz-copy-source=photos/a", "both", 200),
    ("GET /photos/b?uploadId=ID", "reader both", 200),
    ("POST /photos/b?uploadId=ID", "writer both", 400),
    ("DELETE /photos/b?uploadId=ID", "both", 204),
];

#[tokio::test]
async fn every_operation_with_every_key() {
    let (cluster, main) = Cluster::start().await;
    let programs = [
        cluster.stranger(),
        cluster.key("other", "photos-2/", Rights::OWN).await,
        cluster.key("reader", "photos/", Rights::READ).await,
        cluster.key("writer", "photos/", Rights::WRITE).await,
        cluster.key("both", "photos/", Rights::READ | Rights::WRITE).await,
        main,
    ];
    for program in programs {
        let name = program.id.unwrap_or("stranger");
        let id = main.ask("POST /photos/b?uploads").gets(200).await.all("UploadId").remove(0);
        for (line, allowed, status) in REQUESTS {
            let may = name == "main" || allowed.contains(name);
            program.ask(&line.replace("ID", &id)).gets(if may { *status } else { 403 }).await;
        }
    }
}

/// A key without the right is refused before it has sent its document. With a right in one folder, it deletes only there.
#[tokio::test]
async fn before_the_body() {
    let (cluster, main) = Cluster::start().await;
    let app = cluster.key("app", "photos/", Rights::READ).await;
    for line in [
        "POST /photos?delete",
        "POST /photos/a?uploadId=0",
        "PUT /photos/a?tagging",
        "PUT /photos?cors",
        "PUT /trips",
    ] {
        app.ask(line)
            .with("content-length", "9999")
            .with("expect", "100-continue")
            .fails(403, "AccessDenied")
            .await;
    }
    cluster.client.grant_key("app", &[("photos/own/".to_owned(), Rights::WRITE)], &[]).await.unwrap();
    let both = "<Delete><Object><Key>a</Key></Object><Object><Key>own/a</Key></Object></Delete>";
    let answer = app.ask("POST /photos?delete").body(both).gets(200).await;
    assert!(answer.all("Deleted") == ["own/a"] && answer.all("Code") == ["AccessDenied"], "{answer:?}");
    assert_eq!(main.read("photos/a").await, "first");
}
