//! Links to folders, and refusals as browsers show them.

use serde_json::json;

use crate::browser::Browser;
use crate::cluster::Cluster;

/// A link opens a folder and nothing beside it. Names are text, and their addresses lead to them.
#[tokio::test(flavor = "multi_thread")]
async fn a_folder_and_nothing_else() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let odd = "javascript%3A%22%3Cb%3E%23%3F";
    for name in [&format!("rome/{odd}"), "rome/day/a.jpg", "rome2/secret", "secret"] {
        assert_eq!(owner.send("PUT", &format!("/files/photos/{name}"), "content").await.status, 200);
    }
    let make = async |name| owner.send("POST", "/api/links", json!({ "name": name }).to_string()).await;
    assert_eq!((make("photos/paris/").await.status, make("").await.status), (404, 400));
    let url = make("photos/rome/").await.json()["url"].as_str().unwrap().to_owned();

    let friend = Browser::new(cluster.pages[0]);
    let listing = String::from_utf8(friend.get(&url).await.body.to_vec()).unwrap();
    assert!(listing.contains(&format!(r#"href="{odd}">javascript:&quot;&lt;b&gt;#? "#)), "{listing}");
    assert!(listing.contains(r#"href="day/""#) && !listing.contains("secret"), "{listing}");
    assert_eq!(friend.get(&format!("{url}{odd}")).await.body, "content");
    assert_eq!(friend.get(url.trim_end_matches('/')).await.header("location"), "rome/");
    for beside in ["", "?zip=1", "secret", "rome2/", "rome/../secret", "rome/%2E%2E/"] {
        assert_eq!(friend.get(&url.replace("rome/", beside)).await.status, 404, "{beside}");
    }

    let shown = friend.send_with("GET", "/files/photos/secret", &[("accept", "text/html,*/*")], "").await;
    assert_eq!((shown.status, shown.header("content-type")), (401, "text/html; charset=utf-8"));
    assert_eq!(friend.get("/files/photos/secret").await.json()["kind"], "signed_out");
}
