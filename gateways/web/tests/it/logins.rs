//! Invitations, passwords and login sessions.

use std::time::Duration;

use futures_util::future::join_all;
use gossamer_client::administrators::Administrators;
use gossamer_client::logins::Protocol;
use gossamer_client::{Client, Config, PutOptions, Token, Trust, World};
use gossamer_proto::rights::Rights;
use gossamer_proto::share::Share;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

const PASSWORD: &str = "correct horse";

async fn invite(cluster: &Cluster) -> Token {
    let invitation = cluster.token.for_client("anna", &*World::real().random).unwrap();
    cluster.client.invite(&invitation, &[("photos/".to_owned(), Rights::OWN)]).await.unwrap();
    invitation
}

async fn sign_in(cluster: &Cluster, machine: usize, proof: Value) -> (Browser, Answer) {
    let mut browser = Browser::new(cluster.pages[machine]);
    let answer = browser.send("POST", "/api/session", proof.to_string()).await;
    browser.cookie = answer.header("set-cookie").split(';').next().map(str::to_owned);
    (browser, answer)
}

async fn accept(cluster: &Cluster, machine: usize, invitation: &Token) -> (Browser, Answer) {
    sign_in(cluster, machine, json!({ "invitation": invitation.to_string(), "password": PASSWORD })).await
}

async fn with_password(cluster: &Cluster, name: &str, password: &str) -> (Browser, Answer) {
    sign_in(cluster, 0, json!({ "name": name, "password": password })).await
}

/// What each machine answers to a browser's cookie.
async fn everywhere(cluster: &Cluster, browser: &Browser) -> Vec<u16> {
    let ask = async |at| {
        Browser { at, cookie: browser.cookie.clone() }.get("/api/files?prefix=photos/").await.status
    };
    join_all(cluster.pages.map(ask)).await
}

#[track_caller]
fn assert_refused(answer: &Answer, status: u16, cause: &str) {
    assert!(
        answer.status == status && answer.json()["error"].as_str().unwrap().contains(cause),
        "{answer:?}"
    );
}

/// An invitation opens no file. Checks and bad passwords do not spend it, and of two uses one wins. The session acts as the key.
#[tokio::test(flavor = "multi_thread")]
async fn invitations() {
    let cluster = Cluster::start().await;
    let (replaced, invitation) = (invite(&cluster).await, invite(&cluster).await);
    assert_refused(&accept(&cluster, 0, &replaced).await.1, 403, "replaced");
    let short = json!({ "invitation": invitation.to_string(), "password": "short" });
    assert_refused(&sign_in(&cluster, 0, short).await.1, 400, "too short");
    let trust = Trust::Cluster(invitation.clone().into());
    let holder = Client::new(Config { trust, ..Config::new(World::real(), cluster.queues.clone()) }).unwrap();
    holder.check_invitation(&invitation).await.unwrap();
    let refused = holder.put_bytes("photos/a", "x".into(), PutOptions::default()).await.unwrap_err();
    assert!(refused.to_string().contains("this is an invitation"), "{refused}");

    let mut uses = join_all([0, 1].map(|machine| accept(&cluster, machine, &invitation))).await;
    uses.sort_by_key(|(_, answer)| answer.status);
    assert_refused(&uses[1].1, 403, "already used");
    let anna = &uses[0].0;
    assert_eq!(anna.send("PUT", "/files/trips/a", "x").await.status, 403);
    cluster.client.grant_key("anna", &[("trips/".to_owned(), Rights::WRITE)], &[]).await.unwrap();
    assert_eq!(anna.send("PUT", "/files/trips/a", "x").await.status, 200);
    let made =
        anna.send("POST", "/api/keys", json!({ "name": "backup", "read": ["photos/"] }).to_string()).await;
    assert_eq!(made.status, 200);
    assert!(cluster.client.keys().await.unwrap().iter().all(|key| key.until_ms.is_none()));
    let revoke = json!({ "revoke": ["photos/private/"] }).to_string();
    let remaining = anna.send("PATCH", "/api/keys/backup", revoke).await.json();
    assert!(remaining["remaining"][0].as_str().unwrap().contains("may still read photos/"), "{remaining}");
    assert_eq!(anna.get("/api/keys").await.json()[0]["dependents"], json!(["backup"]));
}

/// However a session ends, no machine accepts it afterwards, and other sessions stay.
#[tokio::test(flavor = "multi_thread")]
async fn ended_sessions() {
    let cluster = Cluster::start().await;
    let (anna, _) = accept(&cluster, 0, &invite(&cluster).await).await;
    for way in ["by another", "by itself", "sign-out", "password"] {
        let (other, _) = with_password(&cluster, "Anna ", PASSWORD).await;
        assert_eq!(everywhere(&cluster, &other).await, [200; 2]);
        let listed = anna.get("/api/sessions").await.json();
        let path = format!("/api/sessions/{}", listed[1]["id"].as_str().unwrap());
        let ended = match way {
            "by another" => anna.send("DELETE", &path, "").await,
            "by itself" => other.send("DELETE", &path, "").await,
            "sign-out" => other.send("DELETE", "/api/session", "").await,
            _ => {
                anna.send(
                    "PUT",
                    "/api/password",
                    json!({ "current": PASSWORD, "new": "battery staple" }).to_string(),
                )
                .await
            }
        };
        assert_eq!((ended.status, everywhere(&cluster, &other).await), (204, vec![401; 2]), "{way}");
    }
    assert_eq!(with_password(&cluster, "anna", PASSWORD).await.1.status, 401);
    assert_eq!(everywhere(&cluster, &anna).await, [200; 2]);
    cluster.client.end_key("anna").await.unwrap();
    assert_eq!(everywhere(&cluster, &anna).await, [401; 2]);
}

/// An SMB password is made, listed and ended here, but signs nobody in. Only the token learns its key, which is only for files.
#[tokio::test(flavor = "multi_thread")]
async fn smb_password() {
    let cluster = Cluster::start().await;
    let (anna, _) = accept(&cluster, 0, &invite(&cluster).await).await;
    let writable = ["inbox/", "scans/anna/", "tax/form"].map(|scope| (scope.to_owned(), Rights::WRITE));
    cluster.client.grant_key("anna", &writable, &[]).await.unwrap();
    for share in ["inbox", "photos", "scans", "tax"] {
        let (name, folder) = (share.parse().unwrap(), format!("{share}/").parse().unwrap());
        let share = Share { name, folder, is_read_only: false, is_time_machine: false };
        cluster.client.add_share(share).await.unwrap();
    }
    let made = anna.send("POST", "/api/connect/smb", "{}").await.json();
    assert!(!made.to_string().contains("tax"), "{made}");
    assert_refused(&anna.send("POST", "/api/connect/smb", "{}").await, 409, "already");
    let stored = cluster.client.program_passwords(&cluster.token, Protocol::Smb, "").await.unwrap().remove(0);
    assert_eq!((&made["user"], &made["password"]), (&json!("anna"), &json!(stored.password)));
    assert_eq!(with_password(&cluster, "anna", &stored.password).await.1.status, 401);
    assert_eq!(sign_in(&cluster, 0, json!({ "key": stored.key.to_string() })).await.1.status, 401);

    let trust = Trust::Cluster(stored.key.clone().into());
    let mount = Client::new(Config { trust, ..Config::new(World::real(), cluster.queues.clone()) }).unwrap();
    mount.put_bytes("photos/a", "x".into(), PutOptions::default()).await.unwrap();
    // A folder that she may only write opens a share, and a single file does not.
    let open = mount.shares().await.unwrap().shares;
    assert_eq!(Vec::from_iter(open.iter().map(|share| share.name.as_str())), ["inbox", "photos", "scans"]);
    let refused = mount.program_passwords(&cluster.token, Protocol::Smb, "").await.unwrap_err();
    assert!(refused.to_string().contains("may only read and write files"), "{refused}");

    assert_eq!(anna.get("/api/sessions").await.json()[1]["kind"], "smb");
    assert_eq!(anna.send("DELETE", &format!("/api/sessions/{}", stored.id), "").await.status, 204);
    assert_eq!(cluster.client.program_passwords(&cluster.token, Protocol::Smb, "").await.unwrap(), []);
}

/// The sixth guess gets 429, even if all come at once. Sessions, invitations and the token go on working.
#[tokio::test(flavor = "multi_thread")]
async fn guessing() {
    let cluster = Cluster::start().await;
    let (anna, _) = accept(&cluster, 0, &invite(&cluster).await).await;
    let mut guesses =
        join_all(["anna", "nobody"].repeat(3).into_iter().map(|name| with_password(&cluster, name, "guess")))
            .await;
    guesses.sort_by_key(|(_, answer)| answer.status);
    guesses[..5]
        .iter()
        .for_each(|(_, answer)| assert_refused(answer, 401, "the name or the password is wrong"));
    assert_refused(&guesses[5].1, 429, "from this address");
    assert_eq!(with_password(&cluster, "anna", PASSWORD).await.1.status, 429);
    assert_eq!(everywhere(&cluster, &anna).await, [200; 2]);
    assert_eq!(sign_in(&cluster, 0, json!({ "key": cluster.token.to_string() })).await.1.status, 204);
    assert_eq!(accept(&cluster, 0, &invite(&cluster).await).await.1.status, 204);
}

/// The voters' time ends invitations and sessions. The clock of the machine with the page does not.
#[tokio::test(flavor = "multi_thread")]
async fn clocks() {
    let cluster = Cluster::start().await;
    let (anna, _) = accept(&cluster, 0, &invite(&cluster).await).await;
    let invitation = invite(&cluster).await;
    cluster.pass_hours(14 * 365 * 24);
    cluster.pass_days_at_node(8);
    assert_refused(&accept(&cluster, 0, &invitation).await.1, 403, "the cluster's clocks show");
    assert_eq!(everywhere(&cluster, &anna).await, [200; 2]);
    cluster.pass_days_at_node(22);
    let ended = async {
        while everywhere(&cluster, &anna).await != [401; 2] {
            sleep(Duration::from_millis(100)).await;
        }
    };
    timeout(Duration::from_secs(30), ended).await.unwrap();
    assert_eq!(with_password(&cluster, "anna", PASSWORD).await.1.status, 204);
}

/// People sign in with their name as they write it, and are told apart from programs.
#[tokio::test(flavor = "multi_thread")]
async fn people_and_programs() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    invite(&cluster).await;
    cluster.key("camera", &[("photos/", Rights::WRITE)]).await;
    let invitation = cluster.token.for_client("juergen", &*World::real().random).unwrap();
    cluster.client.invite(&invitation, &[("photos/".to_owned(), Rights::READ)]).await.unwrap();
    accept(&cluster, 0, &invitation).await;
    assert_eq!(with_password(&cluster, "Jürgen ", PASSWORD).await.1.status, 204);
    let keys = owner.get("/api/keys").await.json();
    for (name, holder) in [("anna", "invited"), ("camera", "program"), ("juergen", "person")] {
        assert_eq!(
            keys.as_array().unwrap().iter().find(|key| key["name"] == name).unwrap()["holder"],
            holder
        );
    }
}

/// An administrator uses settings and alerts, and invites others. The token, and the invitation of an administrator, stay out of reach.
#[tokio::test(flavor = "multi_thread")]
async fn administrators_are_people() {
    let cluster = Cluster::start().await;
    let (anna, _) = accept(&cluster, 0, &invite(&cluster).await).await;
    let set_keep =
        async || anna.send("PUT", "/api/settings/keep", json!({ "value": "9d" }).to_string()).await;
    assert_refused(&set_keep().await, 403, "or an administrator");

    Administrators(&cluster.client).add("anna").await.unwrap();
    assert_eq!(anna.get("/api/session").await.json()["is_administrator"], true);
    assert_eq!(set_keep().await.status, 204);
    assert_eq!(cluster.client.noted_changes().await.unwrap()[0].by, "anna");
    for path in ["/api/settings", "/api/alerts", "/api/files?prefix=tax/"] {
        assert_eq!(anna.get(path).await.status, 200, "{path}");
    }
    let rows = anna.get("/api/access?name=tax/").await;
    assert!(str::from_utf8(&rows.body).unwrap().contains("gossamer admin rm anna"), "{rows:?}");
    let post = async |path, body: Value| anna.send("POST", path, body.to_string()).await;
    assert_eq!(post("/api/invitations", json!({ "name": "ben", "read": ["tax/"] })).await.status, 200);
    assert_refused(
        &post("/api/invitations", json!({ "name": "anna", "reset": true })).await,
        403,
        "the token",
    );
    assert_refused(&post("/api/join", json!({})).await, 403, "the token");

    Administrators(&cluster.client).remove("anna").await.unwrap();
    assert_eq!(anna.get("/api/alerts").await.status, 403);
}
