//! Settings of buckets, and lists.

use gossamer_proto::rights::Rights;

use crate::cluster::Cluster;

/// The policy says whether a bucket is public. Creating the bucket again changes nothing, and deleting the policy makes it private.
#[tokio::test]
async fn public_and_private() {
    let (cluster, main) = Cluster::start().await;
    let second = cluster.key("second", "photos/", Rights::OWN).await;
    let writer = cluster.key("writer", "photos/", Rights::WRITE).await;
    main.ask("PUT /photos").gets(200).await;
    second.ask("PUT /photos").fails(409, "BucketAlreadyOwnedByYou").await;
    writer.ask("PUT /photos").fails(409, "BucketAlreadyExists").await;
    for (close, status) in
        [("DELETE /photos?policy", 204), ("PUT /photos?acl&x-amz-acl=bucket-owner-read", 200)]
    {
        main.ask("PUT /photos?acl").with("x-amz-acl", "public-read").gets(200).await;
        main.ask("PUT /photos").fails(409, "BucketAlreadyOwnedByYou").await;
        assert!(main.read("photos?policy").await.contains("arn:aws:s3:::photos/*"));
        assert_eq!(cluster.stranger().read("photos/a").await, "first");
        cluster.stranger().ask("GET /photos/a?response-content-type=text/html").gets(400).await;
        let link = cluster.stranger().ask("GET /photos/a?response-content-disposition=attachment");
        assert_eq!(link.gets(200).await.header("content-disposition"), "attachment");
        cluster.stranger().ask("DELETE /photos/a").gets(403).await;
        second.ask(close).gets(status).await;
        cluster.stranger().ask("GET /photos/a").gets(403).await;
        main.ask("GET /photos?policy").fails(404, "NoSuchBucketPolicy").await;
    }
}

/// A feature that the gateway lacks reads as off, and can be turned off, but not on.
#[tokio::test]
async fn missing_features() {
    let (_cluster, main) = Cluster::start().await;
    for name in ["accelerate", "logging", "notification", "requestPayment"] {
        let (off, put) = (main.read(&format!("photos?{name}")).await, format!("PUT /photos?{name}"));
        main.ask(&put).body(&off).gets(200).await;
        main.ask(&put).body(&off.replacen("\">", "\"><Status>Enabled</Status>", 1)).gets(501).await;
    }
    assert_eq!(main.ask("GET /?bucket-region=us-east-1").gets(200).await.all("Name"), ["photos"]);
    assert!(main.ask("GET /?bucket-region=eu-west-1").gets(200).await.all("Name").is_empty());
    for line in ["GET /?max-buckets=a", "GET /?max-buckets=0", "GET /photos?encoding-type=base64"] {
        main.ask(line).fails(400, "InvalidArgument").await;
    }
}

/// Names that XML cannot carry leave the list valid, and its pages have each object once.
#[tokio::test]
async fn names_outside_xml() {
    let (_cluster, main) = Cluster::start().await;
    for key in ["b\u{fffe}1", "b\u{ffff}2", "b\u{ffff}3", "c"] {
        main.ask(&format!("PUT /photos/{key}")).gets(200).await;
    }
    let mut marker = String::new();
    for shown in ["a", "b\u{fffd}1", "b\u{fffd}2", "b\u{fffd}3", "c"] {
        let page = main.ask("GET /photos?max-keys=1").parameter("marker", &marker).gets(200).await;
        assert_eq!(page.all("Key"), [shown]);
        marker = page.all("NextMarker").pop().unwrap_or_else(|| shown.to_owned());
    }
    assert_eq!(main.ask("GET /photos?encoding-type=url").gets(200).await.all("Key")[2], "b%EF%BF%BF2");
}

/// Nothing becomes public in a bucket that forbids access control lists, until its owner allows them.
#[tokio::test]
async fn owner_enforced() {
    let (_cluster, main) = Cluster::start().await;
    let create = || main.ask("PUT /trips").with("x-amz-object-ownership", "BucketOwnerEnforced");
    let publish = |line| main.ask(line).with("x-amz-acl", "public-read");
    create().with("x-amz-acl", "public-read").gets(400).await;
    create().gets(200).await;
    assert!(main.read("trips?ownershipControls").await.contains("BucketOwnerEnforced"));
    main.ask("PUT /trips/a").with("x-amz-acl", "private").gets(200).await;
    for line in ["PUT /trips?acl", "PUT /trips/a?acl", "PUT /trips/b", "POST /trips/b?uploads"] {
        publish(line).fails(400, "AccessControlListNotSupported").await;
    }
    main.ask("DELETE /trips?ownershipControls").gets(204).await;
    publish("PUT /trips/b").gets(200).await;
}

/// `mc admin` gets an error, also if there is a bucket with the name that begins its paths.
#[tokio::test]
async fn administration_is_no_upload() {
    let (_cluster, main) = Cluster::start().await;
    main.ask("PUT /minio").gets(200).await;
    for (request, status) in [
        ("PUT /minio/admin/v3/add-user", 400),
        ("PUT /minio/admin/v3/set-config-kv", 501),
        ("DELETE /minio/admin/v4/remove-user", 426),
        ("GET /minio/kms/v1/status", 501),
    ] {
        main.ask(request).gets(status).await;
    }
    main.ask("PUT /minio/admin/various/notes").gets(200).await;
    assert_eq!(main.read("minio?list-type=2").await.matches("<Key>").count(), 1);
}

#[tokio::test]
async fn a_bucket_without_a_region_has_that_of_the_cluster() {
    let (cluster, main) = Cluster::start().await;
    let own = "<CreateBucketConfiguration><LocationConstraint>own-1</LocationConstraint></CreateBucketConfiguration>";
    main.ask("PUT /trips").body(own).gets(200).await;
    crate::policies::set(&cluster, gossamer_proto::setting::TextSetting::S3Region, "eu-1");
    assert!(main.read("photos?location").await.contains(">eu-1<"));
    assert_eq!(main.ask("HEAD /photos").gets(200).await.header("x-amz-bucket-region"), "eu-1");
    assert_eq!(main.ask("GET /").gets(200).await.all("BucketRegion"), ["eu-1", "own-1"]);
}
