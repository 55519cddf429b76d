//! Guests of guarded links: passwords, uploads, and links that follow the rights of a person.

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_client::{BytesSource, World};
use gossamer_proto::rights::Rights;
use serde_json::{Value, json};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

const PASSWORD: &str = "open sesame";
const PART_BYTES: usize = 16 << 20;

async fn sign_in_owner(cluster: &Cluster, names: &[&str]) -> Browser {
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    for name in names {
        assert_eq!(owner.send("PUT", &format!("/files/{name}"), "private").await.status, 200);
    }
    owner
}

/// Returns the address of a new link.
async fn make_link(maker: &Browser, request: Value) -> String {
    let made = maker.send("POST", "/api/links", request.to_string()).await;
    assert_eq!(made.status, 200, "{made:?}");
    made.json()["url"].as_str().unwrap().to_owned()
}

/// Sends the form as a browser does, and keeps the cookie.
async fn unlock(guest: &mut Browser, url: &str, password: &str) -> Answer {
    let (form, headers) =
        (format!("password={}", password.replace(' ', "+")), [("origin", "null"), ("x-gossamer", "")]);
    let answer = guest.send_with("POST", &format!("{url}?unlock=1"), &headers, form).await;
    guest.cookie = answer.header("set-cookie").split(';').next().map(str::to_owned);
    answer
}

/// Returns the address of a new upload.
async fn begin(guest: &Browser, url: &str, name: &str, size: usize) -> Result<String, Answer> {
    let answer =
        guest.send("POST", &format!("{url}uploads"), json!({ "name": name, "size": size }).to_string()).await;
    if answer.status != 200 {
        return Err(answer);
    }
    Ok(format!("{url}uploads/{}", answer.json()["upload"].as_str().unwrap()))
}

/// Returns the last answer, which is the first refusal if there is one.
async fn upload(guest: &Browser, url: &str, name: &str, content: impl Into<Bytes>) -> Answer {
    let content: Bytes = content.into();
    let upload = match begin(guest, url, name, content.len()).await {
        Ok(upload) => upload,
        Err(refusal) => return refusal,
    };
    for number in 0..content.len().div_ceil(PART_BYTES).max(1) {
        let part = content.slice(number * PART_BYTES..content.len().min((number + 1) * PART_BYTES));
        let answer = guest.send("PUT", &format!("{upload}/{}", number + 1), part).await;
        if answer.status != 204 {
            return answer;
        }
    }
    guest.send("POST", &upload, json!({ "name": name }).to_string()).await
}

fn text(answer: &Answer) -> &str {
    str::from_utf8(&answer.body).unwrap()
}

/// Nothing is told before the password. Its cookie opens one link, at any machine, for some hours. Guesses are limited.
#[tokio::test(flavor = "multi_thread")]
async fn passwords() {
    let cluster = Cluster::start().await;
    let owner = sign_in_owner(&cluster, &["photos/rome/a.jpg", "photos/beside"]).await;
    let short = json!({ "name": "photos/rome/", "password": "short" }).to_string();
    assert_eq!(owner.send("POST", "/api/links", short).await.status, 400);
    let url = make_link(&owner, json!({ "name": "photos/rome/", "password": PASSWORD })).await;
    let other = make_link(&owner, json!({ "name": "photos/beside", "password": PASSWORD })).await;
    assert!(!url.contains("rome"), "{url}");

    let mut guest = Browser::new(cluster.pages[0]);
    for rest in [
        "",
        "photos/rome/",
        "photos/rome/?zip=1",
        "photos/rome/a.jpg",
        "photos/rome/a.jpg?thumbnail=tile",
        "nothing",
    ] {
        let form = guest.send_with("GET", &format!("{url}{rest}"), &[("accept", "text/html")], "").await;
        assert!(
            form.status == 401 && text(&form).contains("<form") && !text(&form).contains("rome"),
            "{form:?}"
        );
    }
    assert_eq!(unlock(&mut guest, &url.replace(".s", ".s0"), PASSWORD).await.status, 404);
    assert_eq!(unlock(&mut guest, &url, "wrong password").await.status, 401);
    assert_eq!(unlock(&mut guest, &url, PASSWORD).await.status, 303);
    let elsewhere = Browser { at: cluster.pages[1], cookie: guest.cookie.clone() };
    assert_eq!(elsewhere.get(&url).await.header("location"), "photos/rome/");
    assert_eq!(elsewhere.get(&format!("{url}photos/rome/a.jpg")).await.body, "private");
    assert_eq!(elsewhere.get(&format!("{url}photos/beside")).await.status, 404);
    assert_eq!(elsewhere.get(&other).await.status, 401);
    let second_tab = elsewhere.send("POST", &format!("{url}?unlock=1"), "password=").await;
    assert_eq!((second_tab.status, second_tab.header("set-cookie")), (303, ""));

    for _ in 0..4 {
        assert_eq!(unlock(&mut guest, &other, "wrong password").await.status, 401);
    }
    assert_eq!(unlock(&mut guest, &url, PASSWORD).await.status, 429);
    cluster.pass_hours(13);
    assert_eq!(elsewhere.get(&url).await.status, 401);
}

/// A link tells when it was made, and when it really ends.
#[tokio::test(flavor = "multi_thread")]
async fn a_link_ends_with_its_maker() {
    let cluster = Cluster::start().await;
    sign_in_owner(&cluster, &["photos/a.jpg"]).await;
    let (now_ms, day_ms) = (World::real().clock.unix_ms(), 86_400_000);
    let key = cluster.token.of_secret("brief", "0123456789abcdef0123456789abcdef").unwrap();
    let grants = [("photos/".to_owned(), Rights::OWN)];
    cluster.client.add_key(&key, &grants, Some(now_ms + day_ms)).await.unwrap();
    let maker = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let request = json!({ "name": "photos/", "until_ms": now_ms + 30 * day_ms }).to_string();
    assert_eq!(maker.send("POST", "/api/links", request).await.json()["until_ms"], now_ms + day_ms);
    let created_ms = maker.get("/api/links").await.json()[0]["created_ms"].as_u64().unwrap();
    assert!(created_ms.abs_diff(now_ms) < day_ms);
}

/// Files of any size arrive whole and replace nothing, also when guests at two machines choose one name. No answer tells of the folder.
#[tokio::test(flavor = "multi_thread")]
async fn uploads() {
    let cluster = Cluster::start().await;
    let owner = sign_in_owner(&cluster, &["photos/hidden/a.jpg", "photos/hidden/day/b"]).await;
    let url = make_link(&owner, json!({ "name": "photos/hidden/", "upload": {} })).await;
    let guests = cluster.pages.map(Browser::new);
    let guest = &guests[0];
    assert_eq!(guest.get(url.trim_end_matches('/')).await.status, 302);
    let shown = guest.get(&url).await;
    assert!(shown.status == 200 && !format!("{url}{shown:?}").contains("hidden/"), "{shown:?}");
    for rest in ["photos/hidden/", "photos/hidden/a.jpg", "photos/hidden/?zip=1", "a.jpg", "uploads"] {
        assert_eq!(guest.get(&format!("{url}{rest}")).await.status, 404, "{rest}");
    }
    for name in ["", "..", "../x", "day/c", "a\u{1}b", &"n".repeat(256)] {
        let refusal = upload(guest, &url, name, "x").await;
        assert!(refusal.status == 400 && !text(&refusal).contains("hidden"), "{refusal:?}");
    }

    let large: Bytes = (0..PART_BYTES + 70_000).map(|at| (at % 251) as u8).collect();
    for (name, content, stored) in
        [("film", large, "film"), ("empty", Bytes::new(), "empty"), ("day", "x".into(), "day%20(2)")]
    {
        assert_eq!(upload(guest, &url, name, content.clone()).await.status, 204);
        assert!(owner.get(&format!("/files/photos/hidden/{stored}")).await.body == content, "{name}");
    }
    let rivals = (0..4).map(|number| upload(&guests[number % 2], &url, "a.jpg", number.to_string()));
    for answer in join_all(rivals).await {
        assert!(answer.status == 204 && answer.body.is_empty(), "{answer:?}");
    }
    let mut contents = Vec::new();
    for file in owner.get("/api/files?prefix=photos/hidden/").await.json()["files"].as_array().unwrap() {
        let name = file["name"].as_str().unwrap().replace(' ', "%20");
        if name.ends_with(").jpg") {
            contents.push(owner.get(&format!("/files/{name}")).await.body);
        }
    }
    contents.sort();
    assert_eq!(contents, ["0", "1", "2", "3"]);
    assert_eq!(owner.get("/files/photos/hidden/a.jpg").await.body, "private");

    let relocate = json!({ "from": "photos/hidden/", "to": "photos/moved/", "with_rights": true });
    assert_eq!(owner.send("POST", "/api/move", relocate.to_string()).await.status, 204);
    assert_eq!(upload(guest, &url, "late", "late").await.status, 204);
    assert_eq!(owner.get("/files/photos/moved/late").await.body, "late");
}

/// Unfinished uploads count until they are aborted, a file may take the last byte, and emptying the folder makes no room.
#[tokio::test(flavor = "multi_thread")]
async fn limits() {
    let cluster = Cluster::start().await;
    let owner = sign_in_owner(&cluster, &["photos/in/a"]).await;
    for (name, upload) in [
        ("photos/in/a", json!({})),
        ("photos/in/", json!({ "files": 0 })),
        ("photos/in/", json!({ "size": 1 })),
    ] {
        let request = json!({ "name": name, "upload": upload }).to_string();
        assert_eq!(owner.send("POST", "/api/links", request).await.status, 400);
    }
    let url = make_link(&owner, json!({ "name": "photos/in/", "upload": { "files": 3, "bytes": 10 } })).await;
    let used = async || owner.get("/api/links").await.json()[0]["used"].clone();
    let guest = Browser::new(cluster.pages[1]);
    let first = begin(&guest, &url, "b", 6).await.unwrap();
    let second = begin(&guest, &url, "c", 6).await.unwrap();
    assert_eq!(guest.send("PUT", &format!("{first}/1"), "123456").await.status, 204);
    let refusal = guest.send("PUT", &format!("{second}/1"), "123456").await;
    assert!(refusal.status == 507 && !text(&refusal).contains("photos"), "{refusal:?}");
    assert_eq!(used().await, json!({ "files": 2, "bytes": 6 }));
    assert_eq!(guest.send("DELETE", &first, "").await.status, 204);
    assert_eq!(guest.send("PUT", &format!("{second}/1"), "123456").await.status, 204);
    for status in [204, 409] {
        assert_eq!(guest.send("POST", &second, json!({ "name": "c" }).to_string()).await.status, status);
    }
    assert_eq!(upload(&guest, &url, "d", "12345").await.status, 507);
    assert_eq!(upload(&guest, &url, "d", "1234").await.status, 204);
    assert_eq!(upload(&guest, &url, "e", "").await.status, 204);
    assert_eq!(
        owner.send("POST", "/api/delete", json!({ "names": ["photos/in/"] }).to_string()).await.json()["removed"],
        4
    );
    assert_eq!(upload(&guest, &url, "f", "").await.status, 507);
    assert_eq!(used().await, json!({ "files": 3, "bytes": 10 }));
}

/// A person makes links without owning, and sees only her own. They follow her rights, and end with her key.
#[tokio::test(flavor = "multi_thread")]
async fn links_of_people() {
    let cluster = Cluster::start().await;
    let owner = sign_in_owner(&cluster, &["photos/a", "tax/a"]).await;
    make_link(&owner, json!({ "name": "photos/", "upload": {} })).await;
    let rights = [("photos/".to_owned(), Rights::READ | Rights::WRITE), ("tax/".to_owned(), Rights::READ)];
    let invitation = cluster.token.for_client("anna", &*World::real().random).unwrap();
    cluster.client.invite(&invitation, &rights).await.unwrap();
    let mut anna = Browser::new(cluster.pages[0]);
    let accept = json!({ "invitation": invitation.to_string(), "password": PASSWORD }).to_string();
    anna.cookie = anna
        .send("POST", "/api/session", accept)
        .await
        .header("set-cookie")
        .split(';')
        .next()
        .map(str::to_owned);
    let program = cluster.key("camera", &[("photos/", Rights::READ | Rights::WRITE)]).await;
    let program = Browser::signed_in(cluster.pages[0], &program.to_string()).await;
    for (maker, request) in [
        (&anna, json!({ "name": "tax/a" })),
        (&program, json!({ "name": "photos/a" })),
        (&program, json!({ "name": "photos/", "upload": {} })),
    ] {
        assert_eq!(maker.send("POST", "/api/links", request.to_string()).await.status, 403, "{request}");
    }

    let reading = make_link(&anna, json!({ "name": "photos/a" })).await;
    let uploading = make_link(&anna, json!({ "name": "photos/", "upload": {} })).await;
    let listed = anna.get("/api/links").await.json();
    assert_eq!(
        listed.as_array().unwrap().iter().map(|link| &link["maker"]).collect::<Vec<_>>(),
        ["anna", "anna"]
    );
    let guest = Browser::new(cluster.pages[1]);
    let statuses =
        async || [guest.get(&reading).await.status, upload(&guest, &uploading, "b", "b").await.status];
    assert_eq!(statuses().await, [200, 204]);
    cluster
        .client
        .grant_key("anna", &[("photos/".to_owned(), Rights::READ)], &["photos/".to_owned()])
        .await
        .unwrap();
    assert_eq!(statuses().await, [404, 404]);
    assert_eq!(anna.get("/api/links").await.json()[1]["suspended"], true);
    assert!(text(&guest.get(&uploading).await).contains("is suspended"));
    cluster.client.end_key("anna").await.unwrap();
    assert_eq!(statuses().await, [404, 404]);
    assert_eq!(owner.get("/api/links").await.json().as_array().unwrap().len(), 1);
}

/// The pages of a long folder have each entry once, in the order of its owner.
#[tokio::test(flavor = "multi_thread")]
async fn order_of_a_folder() {
    let cluster = Cluster::start().await;
    let owner = sign_in_owner(&cluster, &["photos/z/a", "photos/Notes"]).await;
    let names: Vec<String> = (1..=1001).map(|number| format!("img{number}.jpg")).collect();
    let store = async |name: &String| {
        cluster
            .client
            .put_object(&format!("photos/{name}"), BytesSource::new(Bytes::new()), Default::default())
            .await
            .unwrap();
    };
    join_all(names.iter().map(store)).await;
    let url = make_link(&owner, json!({ "name": "photos/" })).await;
    let (guest, mut shown) = (Browser::new(cluster.pages[0]), Vec::new());
    let mut query = Some(String::new());
    for _ in 0..2 {
        let page = guest.get(&format!("{url}{}", query.unwrap())).await;
        let address =
            |line: &str| line.split("href=\"").nth(1).unwrap().split('"').next().unwrap().to_owned();
        shown.extend(text(&page).lines().filter(|line| line.starts_with("<li ")).map(address));
        query = text(&page).lines().find(|line| line.contains("rel=\"next\"")).map(address);
        assert!(text(&page).contains(".jpg?thumbnail=tile"));
    }
    assert_eq!((shown, query), ([vec!["z/".to_owned()], names, vec!["Notes".to_owned()]].concat(), None));
}
