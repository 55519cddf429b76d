//! Buckets in host names.

use gossamer_proto::health::{About, Health};
use gossamer_proto::setting::TextSetting;

use crate::cluster::{Cluster, wait};

/// Whether the cluster is healthy, and has a warning about S3 with this text.
async fn warns(cluster: &Cluster, text: &str) -> bool {
    let health = Health::of(&cluster.client.describe().await.unwrap());
    health.is_healthy
        && health.concerns.iter().any(|it| it.about == About::S3 && format!("{it:?}").contains(text))
}

/// A bucket lives its whole life in a host name, and no request reaches the bucket with which its key begins.
#[tokio::test]
async fn virtual_hosted() {
    let (cluster, main) = Cluster::start().await;
    cluster.client.configure_text(TextSetting::S3Domains, "s3.test").await.unwrap();
    for (bucket, host) in [("app", "app.localhost:4070"), ("my.app", "My.App.s3.test")] {
        let ask = |line: &str| main.ask(line).with("host", host);
        ask("HEAD /").gets(404).await;
        ask("GET /?list-type=2").fails(404, "NoSuchBucket").await;
        ask("PUT /").gets(200).await;
        ask("PUT /photos/a").body("other").presigned().gets(200).await;
        assert_eq!(main.read(&format!("{bucket}/photos/a")).await, "other");
        assert_eq!(ask("GET /").gets(200).await.all("Key"), ["photos/a"]);

        let rule = "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>";
        ask("PUT /?cors").body(&format!("<CORSConfiguration>{rule}</CORSConfiguration>")).gets(200).await;
        for line in ["OPTIONS /photos/a", "GET /photos/a"] {
            let asked =
                ask(line).with("origin", "http://page.test").with("access-control-request-method", "GET");
            assert_eq!(asked.gets(200).await.header("access-control-allow-origin"), "*");
        }
        ask("DELETE /photos/a").gets(204).await;
        ask("DELETE /").gets(204).await;
    }
    main.ask("PUT /photos/a").with("host", "missing.s3.test").fails(404, "NoSuchBucket").await;
    main.ask("PUT /lab").gets(200).await;
    for host in ["photos", "lab.local", "s3.test", "s3.localhost", "files.localhost", "files.other.test"] {
        assert_eq!(main.ask("GET /photos/a").with("host", host).gets(200).await.body, "first");
    }
}

/// An unlisted host that begins with a bucket is refused in a new cluster, until the setting says what it means.
#[tokio::test]
async fn ambiguous() {
    let (cluster, main) = Cluster::start().await;
    let set = async |domains| cluster.client.configure_text(TextSetting::S3Domains, domains).await.unwrap();
    let ask = |line: &str| main.ask(line).with("host", "photos.other.test");
    cluster.stranger().ask("GET /photos/a").with("host", "photos.other.test").gets(400).await;
    assert_eq!(ask("GET /photos?list-type=2").gets(200).await.all("Key"), ["a"]);
    assert!(!warns(&cluster, "").await);
    for line in ["GET /?list-type=2", "PUT /photos/a"] {
        assert!(ask(line).gets(400).await.body.contains("s3-domains"));
    }
    wait("a warning", async || warns(&cluster, "Add other.test to the setting s3-domains").await).await;
    main.ask("PUT /photos/a").with("host", "photos.s3.localhost").gets(400).await;

    set("other.test").await;
    assert_eq!(ask("GET /a").gets(200).await.body, "first");
}

/// An upgraded cluster serves such a host as before. It stays healthy, and warns until the host is listed.
#[tokio::test]
async fn ambiguous_after_upgrade() {
    let (cluster, main) = Cluster::start_upgraded().await;
    main.ask("GET /photos/a").with("host", "invented.localhost").gets(200).await;
    let ask = |line: &str| main.ask(line).with("host", "photos.other.test");
    ask("GET /?list-type=2").gets(400).await;
    assert_eq!(ask("GET /photos/a").gets(200).await.body, "first");
    wait("a mere warning", async || warns(&cluster, "clients use an ambiguous host").await).await;

    cluster.client.configure_text(TextSetting::S3Domains, "photos.other.test").await.unwrap();
    wait("the end of the warning", async || !warns(&cluster, "").await).await;
    assert_eq!(ask("GET /photos/a").gets(200).await.body, "first");
}

/// A mistyped bucket before the name of a machine does not turn the beginning of the key into a bucket.
#[tokio::test]
async fn mistyped_bucket() {
    let (cluster, main) = Cluster::start().await;
    for host in ["typo.lab", "typo.s3.localhost", "typo.localhost"] {
        for line in ["PUT /photos/a", "DELETE /photos/a", "PUT /trips", "GET /trips/a", "GET /"] {
            main.ask(line).with("host", host).fails(404, "NoSuchBucket").await;
        }
    }
    assert_eq!(main.read("photos/a").await, "first");
    wait("a warning", async || warns(&cluster, "typo.localhost").await).await;
    main.ask("PUT /typo").gets(200).await;
    wait("the end of the warning", async || !warns(&cluster, "").await).await;
}
