//! Copies, names that are taken, archives of a selection, and folders at the top.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use gossamer_proto::rights::Rights;
use serde_json::{Value, json};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

/// Each file has its name as its content.
async fn store(browser: &Browser, names: &[&str]) {
    for name in names {
        let path = format!("/files/{}", name.replace(' ', "%20"));
        assert_eq!(browser.send("PUT", &path, (*name).to_owned()).await.status, 200, "{name}");
    }
}

async fn read(browser: &Browser, name: &str) -> String {
    String::from_utf8(browser.get(&format!("/files/{}", name.replace(' ', "%20"))).await.body.into()).unwrap()
}

async fn post(browser: &Browser, what: &str, body: Value) -> Answer {
    browser.send("POST", &format!("/api/{what}"), body.to_string()).await
}

async fn list_top(browser: &Browser) -> Vec<String> {
    let listed = browser.get("/api/files").await.json();
    listed["folders"].as_array().unwrap().iter().map(|one| one["name"].as_str().unwrap().to_owned()).collect()
}

/// Files and folders arrive at one name through two machines at once. Each gets a name of its own, and nothing is replaced or merged.
#[tokio::test(flavor = "multi_thread")]
async fn both_are_kept() {
    let cluster = Cluster::start().await;
    let token = cluster.token.to_string();
    let owners = join_all(cluster.pages.map(|at| Browser::signed_in(at, &token))).await;
    let owner = &owners[0];
    store(owner, &["all/image.jpg", "all/trip/a"]).await;
    let sources = ["src/0/a", "src/1/a", "src/2/a", "src/3/a", "src/4/a", "src/5/a"];
    store(owner, &sources).await;
    assert_eq!(post(owner, "copy", json!({ "from": sources[0], "to": "all/image.jpg" })).await.status, 409);

    for (what, rest, to, ending) in [("copy", "", "all/image.jpg", ".jpg"), ("move", "a", "all/trip/", "/")] {
        let arrivals = sources.iter().zip(owners.iter().cycle()).map(|(source, browser)| async move {
            let request = json!({ "from": source.strip_suffix(rest), "to": to, "keep_both": true });
            let name = post(browser, what, request).await.json()["name"].as_str().unwrap().to_owned();
            assert_eq!(read(browser, &format!("{name}{rest}")).await, *source);
            name
        });
        let names: BTreeSet<String> = join_all(arrivals).await.into_iter().collect();
        let stem = to.strip_suffix(ending).unwrap();
        assert_eq!(names, (2..8).map(|number| format!("{stem} ({number}){ending}")).collect());
        let first = format!("{to}{rest}");
        assert_eq!(read(owner, &first).await, first);
    }
    assert_eq!(list_top(owner).await, ["all/"]);

    let beside = json!({ "from": "all/", "to": "all/", "keep_both": true });
    assert_eq!(post(owner, "copy", beside).await.json()["name"], "all-2/");
    let proposed = owner.get("/api/other-name?name=all/image.jpg").await.json();
    assert_eq!(proposed, json!({ "name": "all/image (8).jpg", "number": 8 }));
    // A key that may not read does not learn which names exist.
    let blind = cluster.key("blind", &[("all/", Rights::WRITE)]).await.to_string();
    let blind = Browser::signed_in(cluster.pages[0], &blind).await;
    assert_eq!(blind.get("/api/other-name?name=all/image.jpg&after=3").await.json()["number"], 4);
    assert_eq!(post(&blind, "copy", json!({ "from": "all-2/image.jpg", "to": "all/b" })).await.status, 403);
    let unclear = json!({ "from": "all/trip/a", "to": "all/b", "keep_both": true, "replace": true });
    assert_eq!(post(owner, "copy", unclear).await.status, 400);
}

/// An archive has what was selected, each name once, and nothing else.
#[tokio::test(flavor = "multi_thread")]
async fn a_selection_in_one_archive() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    store(&owner, &["all/a b", "all/not", "all/trip/c", "all/trip/d"]).await;
    // A form sets no header of the page.
    let send = async |site, names: &str| {
        let headers = [("x-gossamer", ""), ("origin", "null"), ("sec-fetch-site", site)];
        owner.send_with("POST", "/api/archive?prefix=all/", &headers, format!("names={names}")).await
    };
    let archive = send("same-origin", "trip/d%0D%0Atrip/%0D%0Agone%0D%0Aa+b%0D%0Aa+b").await;
    assert!(archive.header("content-disposition").contains("all.zip"), "{archive:?}");
    let text = String::from_utf8_lossy(&archive.body);
    assert_eq!(text.matches("PK\x03\x04").count(), 3);
    assert!(["all/a b", "all/trip/c", "all/trip/d"].iter().all(|content| text.contains(content)), "{text}");
    for bad in ["", "../x", "a%0A%0Ab", "%01x"] {
        assert_eq!(send("same-origin", bad).await.status, 400, "{bad}");
    }
    assert_eq!(send("same-site", "not").await.status, 403);
}

/// An empty folder at the top is listed to those who may see it, takes its name, and can be linked, renamed and deleted.
#[tokio::test(flavor = "multi_thread")]
async fn an_empty_folder_at_the_top() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    assert_eq!(owner.get("/api/spelling?bucket=Family+Photos").await.json()["name"], "family-photos");
    for bad in ["bucket=TV", "bucket=a/b", "key=", "key=%40guests"] {
        assert_eq!(owner.get(&format!("/api/spelling?{bad}")).await.status, 400, "{bad}");
    }
    for (name, status) in [("family/", 204), ("family/", 204), ("tax/", 204), ("Family/", 400), ("", 400)] {
        assert_eq!(post(&owner, "folders", json!({ "name": name })).await.status, status, "{name}");
    }
    let anna = cluster.key("anna", &[("family/", Rights::READ)]).await.to_string();
    assert_eq!(list_top(&Browser::signed_in(cluster.pages[0], &anna).await).await, ["family/"]);
    let link = post(&owner, "links", json!({ "name": "family/" })).await.json();
    let audit = owner.get("/api/audit?name=link-").await.json();
    assert!(audit["changes"][0]["text"].as_str().unwrap().contains("link to family/"), "{audit}");
    for query in ["", "?zip=1"] {
        let address = format!("{}{query}", link["url"].as_str().unwrap());
        assert_eq!(Browser::new(cluster.pages[0]).get(&address).await.status, 200, "{query}");
    }
    assert_eq!(post(&owner, "links", json!({ "name": "family/", "upload": {} })).await.status, 200);
    assert_eq!(post(&owner, "move", json!({ "from": "tax/", "to": "family/" })).await.status, 409);
    assert_eq!(post(&owner, "move", json!({ "from": "tax/", "to": "papers/" })).await.status, 204);
    store(&owner, &["family/a"]).await;
    assert_eq!(list_top(&owner).await, ["family/", "papers/"]);
    assert_eq!(post(&owner, "delete", json!({ "names": ["family/", "papers/"] })).await.status, 200);
    assert_eq!(list_top(&owner).await, Vec::<String>::new());

    // As S3 and mounts make a bucket.
    let settings = gossamer_proto::name::internal::settings("by-s3");
    let content = gossamer_client::BytesSource::new("{}".into());
    cluster.client.put_object(&settings, content, Default::default()).await.unwrap();
    assert_eq!(list_top(&owner).await, ["by-s3/"]);
    assert!(gossamer_actions::folder::exists(&cluster.client, "by-s3/").await.unwrap());

    // A filled bucket beyond the first page does not count as empty.
    for name in ["one/", "two/"] {
        assert_eq!(post(&owner, "folders", json!({ "name": name })).await.status, 204, "{name}");
    }
    store(&owner, &["one/a", "two/a"]).await;
    let first = owner.get("/api/files?limit=1").await.json();
    let names: Vec<_> = first["folders"].as_array().unwrap().iter().map(|folder| &folder["name"]).collect();
    assert_eq!(json!(names), json!(["one/", "by-s3/"]));
}
