//! Users, their policies, access keys, and temporary credentials.

use data_encoding::HEXLOWER;
use gossamer_proto::rights::Rights;
use gossamer_s3::envelope;
use gossamer_world::random::Kernel;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::forms::form;
use crate::policies::{batch, expect};
use crate::program::{Answer, Program, Request, encode, secret, sha256};

/// `line` has the method, and what follows the beginning of the API's paths.
pub(crate) fn administer(by: Program, line: &str) -> Request {
    by.ask(&line.replacen(' ', " /minio/admin/v3/", 1))
}

fn send_sealed(by: Program, line: &str, body: &Value) -> Request {
    let sealed = envelope::seal(&secret(by.id.unwrap()), body.to_string().as_bytes(), &Kernel).unwrap();
    administer(by, line).bytes(sealed)
}

/// Each statement is an effect, actions and resources, with blanks between them and commas within.
pub(crate) fn write_policy(statements: &[&str]) -> Value {
    let write = |line: &&str| {
        let [effect, actions, resources] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let resources: Vec<_> = resources.split(',').map(|it| format!("arn:aws:s3:::{it}")).collect();
        json!({ "Effect": effect, "Action": actions.split(',').collect::<Vec<_>>(), "Resource": resources })
    };
    json!({ "Version": "2012-10-17", "Statement": statements.iter().map(write).collect::<Vec<_>>() })
}

pub(crate) async fn add_user(by: Program, id: &'static str) -> Program {
    let body = json!({ "secretKey": secret(id), "status": "enabled" });
    send_sealed(by, &format!("PUT add-user?accessKey={id}"), &body).gets(200).await;
    Program { id: Some(id), ..by }
}

async fn set_policies(by: Program, user: Program, names: &str) {
    let line = format!("PUT set-user-or-group-policy?userOrGroup={}&policyName={names}", user.id.unwrap());
    administer(by, &line).gets(200).await;
}

/// Makes this the only policy of a user.
pub(crate) async fn give(by: Program, user: Program, policy: &Value) {
    let name = user.id.unwrap();
    administer(by, &format!("PUT add-canned-policy?name={name}")).body(&policy.to_string()).gets(200).await;
    set_policies(by, user, name).await;
}

fn add_access_key(by: Program, id: &str, parent: &str, policy: Option<Value>) -> Request {
    let body = json!({ "accessKey": id, "secretKey": secret(id), "targetUser": parent, "policy": policy });
    send_sealed(by, "PUT add-service-account", &body)
}

fn assume_role(by: Program, policy: Option<&Value>) -> Request {
    let policy = policy.map(|policy| format!("&Policy={}", encode(&policy.to_string()))).unwrap_or_default();
    let body = format!("Action=AssumeRole&Version=2011-06-15{policy}");
    let mut request = by.ask("POST /").body(&body).with("content-type", "application/x-www-form-urlencoded");
    request.scope = request.scope.replace("/s3/", "/sts/");
    request.with("x-amz-content-sha256", &HEXLOWER.encode(&sha256(&body)))
}

/// A request for each operation, with the one action that it needs.
const NEEDS: &[(&str, &str)] = &[
    ("GET /photos/a", "GetObject"),
    ("HEAD /photos/a", "GetObject"),
    ("GET /photos/a?versionId=null", "GetObject"),
    ("GET /photos/a?acl", "GetObjectAcl"),
    ("PUT /photos/a?acl", "PutObjectAcl"),
    ("GET /photos/a?tagging", "GetObjectTagging"),
    ("PUT /photos/a?tagging", "PutObjectTagging"),
    ("DELETE /photos/a?tagging", "DeleteObjectTagging"),
    ("GET /photos/a?retention", "GetObjectRetention"),
    ("PUT /photos/a?retention", "PutObjectRetention"),
    ("GET /photos/a?legal-hold", "GetObjectLegalHold"),
    ("PUT /photos/a?legal-hold", "PutObjectLegalHold"),
    ("PUT /photos/b", "PutObject"),
    ("POST /photos/b?uploads", "PutObject"),
    ("PUT /photos/b?partNumber=1&uploadId=1", "PutObject"),
    ("POST /photos/b?uploadId=1", "PutObject"),
    ("GET /photos/b?uploadId=1", "ListMultipartUploadParts"),
    ("DELETE /photos/b?uploadId=1", "AbortMultipartUpload"),
    ("DELETE /photos/b", "DeleteObject"),
    ("DELETE /photos/b?versionId=null", "DeleteObject"),
    ("GET /photos", "ListBucket"),
    ("HEAD /photos", "ListBucket"),
    ("DELETE /photos?cors", "PutBucketCORS"),
    ("GET /photos?uploads", "ListBucketMultipartUploads"),
    ("GET /photos?location", "GetBucketLocation"),
    ("PUT /photos", "CreateBucket"),
    ("DELETE /photos", "DeleteBucket"),
    ("PUT /photos?acl", "PutBucketAcl"),
    ("GET /photos?policy", "GetBucketPolicy"),
    ("PUT /photos?policy", "PutBucketPolicy"),
    ("DELETE /photos?policy", "DeleteBucketPolicy"),
    ("DELETE /photos?lifecycle", "PutLifecycleConfiguration"),
    ("PUT /photos?versioning", "PutBucketVersioning"),
    ("PUT /photos?object-lock", "PutBucketObjectLockConfiguration"),
    ("DELETE /photos?publicAccessBlock", "PutBucketPublicAccessBlock"),
    ("GET /photos?notification", "GetBucketNotification"),
    ("DELETE /photos?encryption", "PutEncryptionConfiguration"),
];

/// Each operation works with its action alone, and fails with all others.
#[tokio::test]
async fn each_operation_needs_its_action() {
    let (_cluster, main) = Cluster::start().await;
    for (line, action) in NEEDS {
        for (element, is_allowed) in [("Action", true), ("NotAction", false)] {
            let policy = json!({ "Statement": [{ "Effect": "Allow", element: format!("s3:{action}"), "Resource": "*" }] });
            let session = assume_role(main, Some(&policy)).gets(200).await;
            let answer = main.ask(line).in_session(&session).send().await;
            assert_eq!(answer.status != 403, is_allowed, "{line} with {policy}: {answer:?}");
        }
    }
}

/// Conditions see the gateway's clock, and the user behind an access key or a session.
#[tokio::test]
async fn conditions_on_time_and_user() {
    let (cluster, main) = Cluster::start().await;
    let anna = add_user(main, "anna").await;
    add_access_key(main, "of-anna", "anna", None).gets(200).await;
    let of_anna = Program { id: Some("of-anna"), ..main };
    let session = assume_role(anna, None).gets(200).await;
    for (end, status) in [("2001-01-01", 403), ("2999-01-01", 200)] {
        let mut policy = write_policy(&["Allow s3:GetObject photos/*"]);
        policy["Statement"][0]["Condition"] =
            json!({ "DateLessThan": { "aws:CurrentTime": end }, "StringEquals": { "aws:username": "anna" } });
        give(main, anna, &policy).await;
        expect(of_anna, status, &["GET /photos/a"]).await;
    }
    let mut policy = write_policy(&["Deny s3:GetObject photos/*"]);
    policy["Statement"][0]["Principal"] = json!("*");
    policy["Statement"][0]["Condition"] = json!({ "StringNotEquals": { "aws:username": "anna" } });
    main.ask("PUT /photos?policy").body(&policy.to_string()).gets(204).await;
    for (by, status) in [(anna, 200), (of_anna, 200), (main, 403), (cluster.stranger(), 403)] {
        expect(by, status, &["GET /photos/a"]).await;
    }
    anna.ask("GET /photos/a").in_session(&session).gets(200).await;
}

/// No request reaches an object or a version that the policies leave out, however it names that.
#[tokio::test]
async fn each_object_is_judged() {
    let (cluster, main) = Cluster::start().await;
    let app = add_user(main, "App.1").await;
    expect(app, 403, &["GET /", "GET /photos/a", "PUT /trips"]).await;
    let rights = [
        "Allow s3:GetObject,s3:PutObject,s3:DeleteObject photos/${aws:username}/*",
        "Allow s3:ListBucket photos",
    ];
    give(main, app, &write_policy(&rights)).await;
    main.ask("PUT /trips").gets(200).await;
    main.ask("PUT /photos/b").with("x-amz-meta-note", "hidden").gets(200).await;
    main.versioning("Enabled").gets(200).await;
    let old = app.ask("PUT /photos/App.1/a").body("old").gets(200).await.version();
    let new = app.ask("PUT /photos/App.1/a").body("new").gets(200).await.version();
    assert_eq!(app.ask("GET /").gets(200).await.all("Name"), ["photos"]);
    assert!(!app.read("photos?list-type=2&metadata=true").await.contains("hidden"));

    app.ask("GET /photos/App.1/a").version(&new).gets(200).await;
    let copy = |source: &str| app.ask("PUT /photos/App.1/copy").with("x-amz-copy-source", source);
    copy("photos/App.1/a").gets(200).await;
    for refused in [
        copy("photos/a"),
        copy(&format!("photos/App.1/a?versionId={old}")),
        app.ask("GET /photos/App.1/a").version(&old),
        app.ask("DELETE /photos/App.1/a").version(&new),
        app.ask("GET /photos?versions"),
        app.ask("GET /photos//a").presigned(),
        app.ask("PUT /photos/App.1/open").with("x-amz-acl", "public-read"),
        app.ask("PUT /photos/App.1/held").with("x-amz-object-lock-legal-hold", "ON"),
    ] {
        refused.fails(403, "AccessDenied").await;
    }
    assert_eq!(batch(app, &["a", "App.1/copy"]).gets(200).await.all("Code"), ["AccessDenied"]);
    assert_eq!(main.read("photos/a").await, "first");

    // The user is the author of its changes, and has no login for the page or the command line.
    assert!(cluster.client.look_up_login("App.1").await.unwrap().is_none());
    let key = cluster.client.keys().await.unwrap().pop().unwrap();
    assert!(key.name.starts_with("s3-app-1-") && key.policies == Some(vec!["App.1".to_owned()]), "{key:?}");
    cluster.client.grant_key(&key.name, &[("trips/".to_owned(), Rights::READ)], &[]).await.unwrap_err();
    administer(main, "DELETE remove-canned-policy?name=App.1").gets(400).await;
    cluster.client.end_key(&key.name).await.unwrap();
    administer(main, "DELETE remove-canned-policy?name=App.1").gets(200).await;
    app.ask("GET /photos").fails(403, "InvalidAccessKeyId").await;
}

/// A form is judged by the key that it names.
#[tokio::test]
async fn forms() {
    let (cluster, main) = Cluster::start().await;
    let root = cluster.key("root", "", Rights::OWN).await;
    cluster.client.end_key("main").await.unwrap();
    add_user(root, "main").await;
    set_policies(root, main, "readonly").await;
    let upload = || form(cluster.stranger().ask("POST /photos"), &[], &[]);
    crate::cluster::wait("the gateway to forget the key", async || {
        main.ask("GET /photos/a").send().await.status == 200
    })
    .await;
    upload().fails(403, "AccessDenied").await;
    give(root, main, &write_policy(&["Allow s3:PutObject photos/up/*"])).await;
    upload().gets(204).await;
}

/// Administration takes `admin:` actions, and gives no user the credentials of an ordinary key.
#[tokio::test]
async fn administration() {
    let (cluster, main) = Cluster::start().await;
    let (app, console) = (add_user(main, "app").await, add_user(main, "console").await);
    give(main, app, &write_policy(&["Allow * *"])).await;
    set_policies(main, console, "consoleAdmin").await;
    let owner = cluster.key("owner", "photos/", Rights::OWN).await;
    for by in [app, owner, cluster.stranger()] {
        administer(by, "GET list-canned-policies").gets(403).await;
    }
    add_access_key(console, "of-main", "main", None).gets(403).await;
    add_access_key(console, "main", "app", None).gets(400).await;
    send_sealed(console, "PUT add-user?accessKey=main", &json!({ "secretKey": "another one" }))
        .gets(400)
        .await;
    administer(console, "PUT set-bucket-quota?bucket=photos").body(r#"{"size": 9}"#).gets(200).await;
    assert_ne!(app.ask("PUT /photos/b").body("too much").send().await.status, 200);
    let unknown = write_policy(&["Allow s3:* *", "Deny s3:DeleteObjects *"]).to_string();
    let refusal = administer(console, "PUT add-canned-policy?name=app").body(&unknown).gets(400).await;
    assert!(refusal.body.contains("statement 2"), "{refusal:?}");

    let reader = Program { id: Some("reader"), ..app };
    add_access_key(console, "reader", "app", Some(write_policy(&["Allow s3:Get*,admin:* *"])))
        .gets(200)
        .await;
    expect(reader, 200, &["GET /photos/a"]).await;
    expect(reader, 403, &["DELETE /photos/a", "GET /minio/admin/v3/list-users"]).await;
    for (status, code) in [("disabled", 403), ("enabled", 200)] {
        administer(console, &format!("PUT set-user-status?accessKey=app&status={status}")).gets(200).await;
        expect(app, code, &["GET /photos/a"]).await;
        expect(reader, code, &["GET /photos/a"]).await;
    }
    administer(console, "DELETE remove-user?accessKey=app").gets(200).await;
    set_policies(main, add_user(main, "app").await, "readwrite").await;
    reader.ask("GET /photos/a").fails(403, "InvalidAccessKeyId").await;

    let noted = cluster.client.noted_changes().await.unwrap();
    assert_eq!(noted[2].by, "s3-console");
    assert!(!format!("{noted:?}").contains("secret-of"));
}

/// A user manages its own access keys, and those of others only if it could replace their secrets anyway.
#[tokio::test]
async fn own_access_keys() {
    let (_cluster, main) = Cluster::start().await;
    let app = add_user(main, "app").await;
    add_user(main, "other").await;
    add_access_key(main, "of-other", "other", None).gets(200).await;
    add_access_key(app, "own", "app", None).gets(200).await;
    add_access_key(Program { id: Some("own"), ..app }, "further", "app", None).gets(403).await;
    for (line, status) in [
        ("GET list-service-accounts", 200),
        ("GET list-service-accounts?user=other", 403),
        ("GET list-access-keys-bulk?all=true", 403),
        ("GET list-access-keys-bulk?users=other", 403),
        ("GET info-service-account?accessKey=of-other", 403),
        ("DELETE delete-service-account?accessKey=own", 204),
    ] {
        administer(app, line).gets(status).await;
    }
    let edit = json!({ "newSecretKey": "another one" });
    for (actions, statuses) in
        [("admin:*ServiceAccount*", [403; 3]), ("admin:*ServiceAccount*,admin:CreateUser", [200, 204, 204])]
    {
        give(main, app, &write_policy(&[&format!("Allow {actions} *")])).await;
        add_access_key(app, "taken", "other", None).gets(statuses[0]).await;
        send_sealed(app, "POST update-service-account?accessKey=of-other", &edit).gets(statuses[1]).await;
        administer(app, "DELETE delete-service-account?accessKey=of-other").gets(statuses[2]).await;
    }
    give(main, app, &write_policy(&["Deny admin:CreateServiceAccount *"])).await;
    add_access_key(app, "own", "app", None).gets(403).await;
}

/// Locks yield to a user only if its policy names the action without a wildcard.
#[tokio::test]
async fn overriding_locks() {
    let (_cluster, main) = Cluster::start().await;
    let app = add_user(main, "app").await;
    main.ask("PUT /worm").with("x-amz-bucket-object-lock-enabled", "true").gets(200).await;
    let put = main.ask("PUT /worm/a").with("x-amz-object-lock-mode", "GOVERNANCE");
    let id =
        put.with("x-amz-object-lock-retain-until-date", &crate::locks::in_days(1)).gets(200).await.version();
    let bypassing = |line| app.ask(line).version(&id).with("x-amz-bypass-governance-retention", "true");
    let hold = |status| {
        bypassing("PUT /worm/a?legal-hold").body(&format!("<LegalHold><Status>{status}</Status></LegalHold>"))
    };
    give(main, app, &write_policy(&["Allow s3:*,s3:PutObjectLegalHold *"])).await;
    hold("ON").gets(200).await;
    hold("OFF").gets(200).await;
    bypassing("DELETE /worm/a").gets(403).await;
    give(main, app, &write_policy(&["Allow s3:*,s3:BypassGovernanceRetention *"])).await;
    hold("ON").gets(200).await;
    hold("OFF").gets(403).await;
    main.ask("PUT /worm/a?legal-hold").body("<LegalHold><Status>OFF</Status></LegalHold>").gets(200).await;
    bypassing("DELETE /worm/a").gets(204).await;
}

/// Temporary credentials need both the session policy and the present rights of their parent, and end with it.
#[tokio::test]
async fn temporary_credentials() {
    let (cluster, main) = Cluster::start().await;
    let ask = |session: &Answer, line: &str| main.ask(line).in_session(session);
    let app = add_user(main, "app").await;
    set_policies(main, app, "readwrite").await;
    let session = assume_role(app, Some(&write_policy(&["Allow s3:* photos/t/*"]))).gets(200).await;
    ask(&session, "PUT /photos/t/a").gets(200).await;
    main.ask("GET /photos/t/a").presigned().in_session(&session).gets(200).await;
    ask(&session, "GET /photos/a").gets(403).await;
    let wide = assume_role(main, None).gets(200).await;
    ask(&session, "GET /photos/a").with("x-amz-security-token", &wide.all("SessionToken")[0]).gets(403).await;
    administer(main, "GET list-users").in_session(&wide).gets(403).await;
    assume_role(main, None).in_session(&wide).fails(403, "AccessDenied").await;
    assume_role(main, None).body("Action=AssumeRole").fails(403, "SignatureDoesNotMatch").await;
    assume_role(cluster.stranger(), None).fails(403, "AccessDenied").await;

    set_policies(main, app, "readonly").await;
    ask(&session, "PUT /photos/t/a").gets(403).await;
    ask(&session, "GET /photos/t/a").gets(200).await;
    administer(main, "DELETE remove-user?accessKey=app").gets(200).await;
    set_policies(main, add_user(main, "app").await, "readwrite").await;
    ask(&session, "GET /photos/t/a").fails(403, "InvalidAccessKeyId").await;

    let reader = cluster.key("reader", "photos/", Rights::READ).await;
    let session = assume_role(reader, Some(&write_policy(&["Allow s3:* *"]))).gets(200).await;
    ask(&session, "GET /photos/a").gets(200).await;
    ask(&session, "PUT /photos/a").gets(403).await;
}
