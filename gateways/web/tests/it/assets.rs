//! The files of the web UI itself.

use crate::browser::Browser;
use crate::cluster::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_gets_a_module_again_only_if_it_differs() {
    let cluster = Cluster::start().await;
    let browser = Browser::new(cluster.pages[0]);
    let first = browser.get("/page/main.js").await;
    let condition = [("if-none-match", first.header("etag"))];
    let again = browser.send_with("GET", "/page/main.js", &condition, "").await;
    assert_eq!((again.status, again.header("cache-control")), (304, "no-cache"));
    assert_eq!(browser.send_with("GET", "/page/api.js", &condition, "").await.status, 200);
}
