//! Signing in at an OpenID Connect provider, which makes mistakes and fails.

use std::time::Duration;

use gossamer_client::groups::Groups;
use gossamer_client::provider::Provider;
use gossamer_mock_provider::{BASE64_SECRET, CLIENT_ID, CLIENT_SECRET, Fault, MockProvider};
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{self, GroupStep};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

const DAY_S: i64 = 24 * 3600;

/// A cluster whose group `@staff` reads `photos/`, and a provider at which anna has that group.
struct Office {
    cluster: Cluster,
    provider: MockProvider,
}

/// A browser, with the second secret of its session.
struct Visitor {
    browser: Browser,
    secret: String,
}

impl Office {
    async fn open() -> Office {
        let office =
            Office { cluster: Cluster::start().await, provider: MockProvider::start().await.unwrap() };
        office
            .provider
            .state()
            .accounts
            .extend([("anna", vec!["all", "office staff"]), ("eve", vec!["all"])]);
        let client = &office.cluster.client;
        Provider(client).set(office.describe_provider()).await.unwrap();
        Groups(client).change_with_claim(GroupStep::Add, "@staff", &[], "office staff").await.unwrap();
        client.grant_key("@staff", &[("photos/".to_owned(), Rights::READ)], &[]).await.unwrap();
        office
    }

    fn describe_provider(&self) -> v1::Provider {
        v1::Provider {
            issuer: self.provider.issuer(),
            client_id: CLIENT_ID.to_owned(),
            client_secret: CLIENT_SECRET.to_owned(),
            page_url: format!("http://{}", self.cluster.pages[0]),
            groups_claim: "groups".to_owned(),
            scopes: Vec::new(),
            confirm_every_ms: 1000,
            ..v1::Provider::default()
        }
    }

    async fn begin(&self, purpose: Value) -> Answer {
        Browser::new(self.cluster.pages[0]).send("POST", "/api/sign-in", purpose.to_string()).await
    }

    /// Another machine finishes than the one that has begun.
    async fn finish(&self, begun: &Value, code: &str, state: &str) -> Answer {
        let finish = json!({ "ticket": begun["ticket"], "code": code, "state": state });
        Browser::new(self.cluster.pages[1]).send("PUT", "/api/sign-in", finish.to_string()).await
    }

    async fn try_sign_in(&self, subject: &'static str, purpose: Value) -> Answer {
        let begun = self.begin(purpose).await;
        if begun.status != 200 {
            return begun;
        }
        let (code, state) = self.provider.sign_in(begun.json()["url"].as_str().unwrap(), subject);
        self.finish(&begun.json(), &code, &state).await
    }

    async fn sign_in(&self, subject: &'static str, purpose: Value) -> Visitor {
        let answer = self.try_sign_in(subject, purpose).await;
        assert_eq!(answer.status, 200, "{answer:?}");
        let cookie = answer.header("set-cookie").split(';').next().map(str::to_owned);
        let secret = answer.json()["secret"].as_str().unwrap().to_owned();
        Visitor { browser: Browser { at: self.cluster.pages[0], cookie }, secret }
    }

    /// Waits until the leader has acted on the next two answers to a refresh token.
    async fn wait_for_refreshes(&self) {
        let count = || self.provider.state().refreshes;
        let awaited = count() + 3;
        let waiting = async {
            while count() < awaited {
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(Duration::from_secs(60), waiting).await.expect("the refresh token is no longer sent");
    }

    fn pass_days(&self, days: u8) {
        self.cluster.pass_days_at_node(days.into());
        self.provider.state().ahead_s += i64::from(days) * DAY_S;
    }
}

impl Visitor {
    async fn send(&self, method: &str, path: &str, body: &str) -> Answer {
        self.browser.send_with(method, path, &[("x-gossamer-secret", &self.secret)], body.to_owned()).await
    }

    async fn list_photos(&self) -> u16 {
        self.send("GET", "/api/files?prefix=photos/", "").await.status
    }

    async fn wait_for_photos(&self, status: u16) {
        let waiting = async {
            while self.list_photos().await != status {
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(Duration::from_secs(60), waiting).await.unwrap_or_else(|_| panic!("no status {status}"));
    }
}

#[track_caller]
fn assert_refused(answer: &Answer, cause: &str) {
    assert!(
        answer.status == 403 && answer.json()["error"].as_str().unwrap().contains(cause),
        "{cause}: {answer:?}"
    );
}

/// No wrong answer lets anybody in or makes a person, and each has its own message.
#[tokio::test(flavor = "multi_thread")]
async fn each_failure_names_its_cause() {
    let office = Office::open().await;
    for (fault, ahead_s, cause) in [
        (Some(Fault::Issuer), 0, "another issuer"),
        (Some(Fault::Audience), 0, "wrong audience"),
        (Some(Fault::Nonce), 0, "wrong nonce"),
        (Some(Fault::Signature), 0, "signature"),
        (Some(Fault::SymmetricSignature), 0, "signature"),
        (Some(Fault::NoSignature), 0, "signature"),
        (Some(Fault::Expiry), 0, "has expired"),
        (Some(Fault::Subject), 0, "another account"),
        (Some(Fault::Secret), 0, "client id or its secret"),
        (Some(Fault::NoCodeFlow), 0, "authorization code flow"),
        (Some(Fault::Down), 0, "cannot be reached"),
        (None, 600, "10 minutes ahead"),
        (None, -7200, "120 minutes behind"),
    ] {
        office.provider.state().fault = fault;
        office.provider.state().ahead_s = ahead_s;
        assert_refused(&office.try_sign_in("anna", json!({})).await, cause);
    }
    office.provider.state().ahead_s = 0;
    assert_refused(&office.try_sign_in("eve", json!({})).await, "in no group");

    let own = office.begin(json!({})).await.json();
    let other = office.begin(json!({})).await.json();
    let (code, state) = office.provider.sign_in(other["url"].as_str().unwrap(), "anna");
    assert_refused(&office.finish(&own, &code, &state).await, "not the sign-in that this browser has begun");
    let (_, own_state) = office.provider.sign_in(own["url"].as_str().unwrap(), "eve");
    assert_refused(&office.finish(&own, &code, &own_state).await, "invalid_grant");
    assert_eq!(office.cluster.client.keys().await.unwrap().len(), 1);

    let mistyped =
        v1::Provider { issuer: format!("{}/", office.provider.issuer()), ..office.describe_provider() };
    let error = Provider(&office.cluster.client).set(mistyped).await.unwrap_err();
    assert!(error.to_string().contains("another issuer"), "{error}");
    assert_eq!(Provider(&office.cluster.client).read().await.unwrap().unwrap().client_secret, "");
}

/// Groups follow the provider. A person whom it refuses is signed out, and reviews their credentials after the next sign-in.
#[tokio::test(flavor = "multi_thread")]
async fn people_follow_the_provider() {
    let office = Office::open().await;
    let anna = office.sign_in("anna", json!({})).await;
    let name = anna.send("GET", "/api/session", "").await.json()["name"].as_str().unwrap().to_owned();
    assert!(name.starts_with("anna-") && name.len() == 9, "{name}");
    assert_eq!(anna.list_photos().await, 200);
    assert_eq!(anna.send("POST", "/api/connect/webdav", r#"{"device": "phone"}"#).await.status, 200);

    office.provider.state().fault = Some(Fault::OneRefusal);
    office.wait_for_refreshes().await;
    assert_eq!(anna.list_photos().await, 200);

    office.provider.state().accounts.insert("anna", Vec::new());
    anna.wait_for_photos(403).await;
    office.provider.state().accounts.remove("anna");
    anna.wait_for_photos(401).await;

    office.provider.state().accounts.insert("anna", vec!["office staff"]);
    let anna = office.sign_in("anna", json!({})).await;
    assert_refused(&anna.send("GET", "/api/files?prefix=photos/", "").await, "has to review");
    assert_eq!(anna.send("GET", "/api/subscriptions", "").await.json(), json!([]));
    assert_eq!(anna.send("POST", "/api/resume", "").await.status, 204);
    assert_eq!(anna.list_photos().await, 200);
    let for_command_line = office.try_sign_in("anna", json!({ "target": "command_line" })).await;
    assert!(for_command_line.json()["key"].as_str().unwrap().starts_with(&name));

    office.cluster.client.end_key(&name).await.unwrap();
    assert_refused(&office.try_sign_in("anna", json!({})).await, "was removed");
    let owner = Browser::signed_in(office.cluster.pages[0], &office.cluster.token.to_string()).await;
    let invite = json!({ "name": "anna", "read": ["trips/"], "provider": true });
    let link = owner.send("POST", "/api/invitations", invite.to_string()).await.json();
    let invitation = json!({ "invitation": link["url"].as_str().unwrap().rsplit('/').next() });
    assert_eq!(
        owner.send("POST", "/api/invitations/check", invitation.to_string()).await.json()["provider"],
        true
    );
    let anna = office.sign_in("anna", invitation).await;
    assert_eq!(anna.send("GET", "/api/session", "").await.json()["name"], "anna");
}

/// A sign-in without a refresh token lasts a day, and one with it three days of an outage. That ends with the next confirmation.
#[tokio::test(flavor = "multi_thread")]
async fn unconfirmed_people_expire() {
    let office = Office::open().await;
    office.provider.state().accounts.insert("ben", vec!["office staff"]);
    office.provider.state().fault = Some(Fault::NoRefreshToken);
    let ben = office.sign_in("ben", json!({})).await;
    office.provider.state().fault = None;
    let anna = office.sign_in("anna", json!({})).await;

    office.provider.state().fault = Some(Fault::Down);
    office.pass_days(2);
    ben.wait_for_photos(401).await;
    assert_eq!(anna.list_photos().await, 200);
    office.pass_days(2);
    anna.wait_for_photos(401).await;
    office.provider.state().fault = None;
    anna.wait_for_photos(200).await;
    assert_eq!(ben.list_photos().await, 401);
}

/// A provider that does not decode the secret, and has the same answer for a wrong one as for a revoked token.
#[tokio::test(flavor = "multi_thread")]
async fn a_refused_secret_suspends_nobody() {
    let office = Office::open().await;
    office.provider.state().is_glewlwyd = true;
    let provider = Provider(&office.cluster.client);
    let error = provider.set(office.describe_provider()).await.unwrap_err();
    assert!(error.to_string().contains("client id or its secret"), "{error}");
    let corrected = v1::Provider { client_secret: BASE64_SECRET.to_owned(), ..office.describe_provider() };
    provider.set(corrected).await.unwrap();
    let anna = office.sign_in("anna", json!({})).await;

    office.provider.state().fault = Some(Fault::Secret);
    office.wait_for_refreshes().await;
    assert_eq!(anna.list_photos().await, 200);
    office.provider.state().fault = None;
    office.provider.state().accounts.remove("anna");
    anna.wait_for_photos(401).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_full_name_replaces_a_missing_user_name() {
    let office = Office::open().await;
    office.provider.state().fault = Some(Fault::NoUserName);
    let session = office.sign_in("anna", json!({})).await.send("GET", "/api/session", "").await.json();
    assert!(session["name"].as_str().unwrap().starts_with("zoe-smith-"), "{session}");
}
