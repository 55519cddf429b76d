//! What the gateway does only in MinIO mode.

use gossamer_proto::rights::Rights;
use gossamer_s3::{BucketFolders, StartFiles};

use crate::cluster::Cluster;
use crate::users::administer;

#[tokio::test]
async fn an_unsigned_acl_on_a_presigned_upload_is_ignored() {
    let (cluster, main) = Cluster::start().await;
    let upload = || main.ask("PUT /photos/b").body("b").presigned().with_unsigned("x-amz-acl", "public-read");
    upload().gets(403).await;
    let volume = tempfile::tempdir().unwrap();
    cluster.server.adopt_folders(BucketFolders::new(volume.path().to_owned(), "main")).await.unwrap();
    upload().gets(200).await;
    cluster.stranger().ask("GET /photos/b").gets(403).await;
}

#[tokio::test]
async fn restarts_only_if_that_has_the_wanted_effect() {
    const RESTART: &str = "POST service?action=restart&type=2";
    let (cluster, main) = Cluster::start().await;
    administer(main, RESTART).gets(501).await;

    let dir = tempfile::tempdir().unwrap();
    let (path, mut files) = (dir.path().join("config.env"), StartFiles::default());
    files.add(&path);
    cluster.server.allow_restart(files);
    std::fs::write(&path, "MINIO_ROOT_USER=other").unwrap();
    administer(main, RESTART).gets(409).await;
    std::fs::remove_file(&path).unwrap();

    let owner = cluster.key("owner", "photos/", Rights::OWN).await;
    administer(owner, RESTART).gets(403).await;
    administer(main, "POST service?action=stop").gets(501).await;
    administer(main, RESTART).parameter("dry-run", "true").gets(200).await;
    let ready = || cluster.stranger().ask("GET /minio/health/ready");
    ready().gets(200).await;
    administer(main, RESTART).gets(200).await;
    ready().gets(503).await;
    cluster.server.wait_for_restart().await;
}
