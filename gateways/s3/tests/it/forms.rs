//! Uploads by the forms of web pages.

use data_encoding::BASE64;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::program::{Request, sign_v2};

/// A form with a file of three bytes, for `photos/up/a.png`. Its policy allows any value in the fields, apart from the `conditions`.
pub(crate) fn form(request: Request, fields: &[(&str, &str)], conditions: &[Value]) -> Request {
    let fields = [&[("key", "up/${filename}")], fields].concat();
    let any = fields.iter().map(|(name, _)| json!(["starts-with", format!("${name}"), ""]));
    let conditions: Vec<_> = any.chain([json!({ "bucket": "photos" })]).chain(conditions.to_vec()).collect();
    let policy = json!({ "expiration": "2999-01-01T00:00:00Z", "conditions": conditions });
    let policy = BASE64.encode(policy.to_string().as_bytes());
    let signed = [("AWSAccessKeyId", "main"), ("policy", &policy), ("signature", &sign_v2(&policy))];
    let head = "--b\r\nContent-Disposition: form-data; name=";
    let fields: String = fields
        .iter()
        .chain(&signed)
        .map(|(name, value)| format!("{head}\"{name}\"\r\n\r\n{value}\r\n"))
        .collect();
    let body = format!("{fields}{head}\"file\"; filename=\"folder/a.png\"\r\n\r\nabc\r\n--b--\r\n");
    request.with("content-type", "multipart/form-data; boundary=b").body(&body)
}

/// A form stores nothing unless it meets all conditions and all of its fields are obeyed. Its answer says where the object is.
#[tokio::test]
async fn refused_and_stored() {
    let (cluster, main) = Cluster::start().await;
    let post = || cluster.stranger().ask("POST /photos");
    let images = [json!(["starts-with", "$Content-Type", "image/"])];
    let lengths = [json!(["content-length-range", "0", "2"]), json!(["content-length-range", "0", 9])];
    form(post(), &[("Content-Type", "image/png,text/html")], &images).gets(403).await;
    form(post(), &[], &lengths).fails(400, "EntityTooLarge").await;
    form(post(), &[("acl", "public-read"), ("x-amz-acl", "private")], &[]).gets(400).await;
    form(post().parameter("restore", ""), &[], &[]).gets(501).await;
    for (name, value, status) in [
        ("bucket", "trips", 403),
        ("If-None-Match", "*", 501),
        ("x-amz-server-side-encryption", "AES256", 501),
        ("x-amz-expected-bucket-owner", "other", 403),
        ("x-amz-meta-a", "two\nlines", 400),
    ] {
        form(post(), &[(name, value)], &[]).gets(status).await;
    }
    main.ask("HEAD /photos/up/a.png").gets(404).await;

    let stored = form(post(), &[("Content-Type", "image/png, image/gif")], &images).gets(204).await;
    assert_eq!(stored.header("location"), format!("http://{}/photos/up/a.png", main.at));
    let fields =
        [("success_action_status", "201"), ("x-amz-meta-name", "${filename}"), ("x-amz-tagging", "a=b")];
    let hosted = cluster.stranger().ask("POST /").with("host", "photos.localhost");
    let stored = form(hosted, &fields, &lengths[1..]).gets(201).await;
    assert_eq!(stored.all("Location"), ["http://photos.localhost/up/a.png"]);
    assert_eq!(stored.header("content-type"), "application/xml");
    let got = main.ask("GET /photos/up/a.png").gets(200).await;
    assert_eq!(
        [&got.body, got.header("x-amz-meta-name"), got.header("x-amz-tagging-count")],
        ["abc", "a.png", "1"]
    );
}
