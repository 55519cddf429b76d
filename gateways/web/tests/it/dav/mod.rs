//! WebDAV: who is let in, what they see, and what holds between two machines. litmus and real clients are in `cli/tests/it/lan/webdav.rs`.

mod app;

use std::collections::BTreeSet;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use gossamer_client::logins::{FormerPassword, PasswordRequest, Protocol};
use gossamer_client::{Modified, PutOptions};
use gossamer_proto::limits::NAME_BYTES;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use self::app::{App, finish_put, text};
use crate::browser::Browser;
use crate::cluster::Cluster;

const LOCK: &str = r#"<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype>
    <owner xml:lang="de">&lt;anna&gt; <at desk="&#x9;" xmlns=""/></owner></lockinfo>"#;
/// How that lock appears in responses.
const DEPTH_AND_OWNER: &str = r#"<D:depth>infinity</D:depth><owner xml:lang="de" xmlns="DAV:">&lt;anna&gt; <at desk="&#x9;" xmlns=""></at></owner>"#;

/// A wrong checksum stores nothing, and a file has its MD5 whichever interface has written it.
#[tokio::test(flavor = "multi_thread")]
async fn checksums() {
    let cluster = Cluster::start().await;
    let [app, _] = App::pair(&cluster, "anna", "docs/").await;
    let md5 = [("content-md5", "kAFQmDzST7DWlj99KOF/cg==")];
    app.expect("PUT docs/sent", &md5, "abc", 201).await;
    app.expect("PUT docs/sent", &md5, "abd", 400).await;
    app.expect("PUT docs/sent", &md5, "", 400).await;
    app.expect("PUT docs/sent", &[("oc-checksum", "ADLER32:024d0127")], &"x".repeat(3 << 20), 400).await;
    cluster.client.put_bytes("docs/other", Bytes::from_static(b"abc"), PutOptions::default()).await.unwrap();

    let ask = r#"<propfind xmlns="DAV:"><prop><checksums xmlns="http://owncloud.org/ns"/></prop></propfind>"#;
    for (path, depth, files) in [("docs/sent", "0", 1), ("docs/other", "0", 1), ("docs/", "1", 2)] {
        let answer = app.expect(&format!("PROPFIND {path}"), &[("depth", depth)], ask, 207).await;
        assert_eq!(
            text(&answer).matches("MD5:900150983cd24fb0d6963f7d28e17f72").count(),
            files,
            "{answer:?}"
        );
    }
}

/// Somebody who begins more uploads than a machine takes keeps nobody else out, not even at the same address.
#[tokio::test(flavor = "multi_thread")]
async fn one_person_leaves_transfers_for_others() {
    let cluster = Cluster::start().await;
    let [ben, _] = App::pair(&cluster, "ben", "ben/").await;
    let [anna, _] = App::pair(&cluster, "anna", "anna/").await;
    let begin =
        async |number: usize| ben.begin_put(&format!("ben/{number}"), "content-length: 9000000").await;
    let mut begun = Vec::new();
    for number in 0..32 {
        begun.push(begin(number).await);
    }
    let mut uploads: FuturesUnordered<_> = (32..64).map(&begin).collect();
    tokio::select! {
        _ = uploads.next() => panic!("more than {} uploads have begun", begun.len()),
        _ = anna.expect("PUT anna/note", &[], "note", 201) => {}
    }
}

fn patch(properties: &str) -> String {
    format!(
        r#"<D:propertyupdate xmlns:D="DAV:"><D:set><D:prop>{properties}</D:prop></D:set></D:propertyupdate>"#
    )
}

/// Only a WebDAV password opens WebDAV, it opens nothing else, and each ends alone.
#[tokio::test(flavor = "multi_thread")]
async fn passwords() {
    let cluster = Cluster::start().await;
    let key = cluster.key("anna", &[("photos/", Rights::OWN)]).await;
    let [phone, tablet] = [App::connect(&cluster, 0, "anna").await, App::connect(&cluster, 0, "anna").await];
    phone.expect("PUT photos/page.html", &[], "<script>", 201).await;
    let page = tablet.expect("GET photos/page.html", &[], "", 200).await;
    assert_eq!(page.header("content-disposition"), "attachment");
    assert_eq!(page.header("content-security-policy"), "sandbox; default-src 'none'");
    assert_eq!(page.header("x-content-type-options"), "nosniff");
    tablet.expect("GET photos/page.html", &[("sec-fetch-site", "cross-site")], "", 403).await;
    assert_eq!(cluster.client.object("photos/page.html", false).await.unwrap().by(), Some("anna"));

    let signed_in = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let by_cookie = signed_in.get("/dav/photos/page.html").await;
    assert!(by_cookie.status == 401 && by_cookie.header("www-authenticate").starts_with("Basic "));
    let headers = [("authorization", &*phone.authorization)];
    assert_eq!(phone.browser.send_with("GET", "/files/photos/page.html", &headers, "").await.status, 401);

    let ended = signed_in.send("DELETE", &format!("/api/sessions/{}", phone.id), "").await;
    assert_eq!(ended.status, 204);
    // The queue server learns of it a moment later.
    let mut statuses = BTreeSet::new();
    for _ in 0..500 {
        statuses.insert(phone.send("PROPFIND photos/", &[], "").await.status);
        if statuses.contains(&401) {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    assert!(statuses.is_subset(&[207, 401].into()) && statuses.contains(&401), "{statuses:?}");
    tablet.expect("PROPFIND photos/", &[], "", 207).await;

    let mut others = vec![key.to_string(), cluster.token.to_string()];
    for protocol in [Protocol::Smb, Protocol::Pair] {
        let request = PasswordRequest { name: "anna", protocol, device: "", former: FormerPassword::Stays };
        others.push(cluster.client.add_program_password(&cluster.token, request).await.unwrap().password);
    }
    for other in others {
        App::with(&cluster, 1, "anna", &other).expect("OPTIONS ", &[], "", 401).await;
    }
    let guess = App::with(&cluster, 1, "anna", "guess");
    let guesses = join_all((0..4).map(|_| guess.send("OPTIONS ", &[], ""))).await;
    let mut statuses: Vec<_> = guesses.iter().map(|answer| answer.status).collect();
    statuses.sort_unstable();
    assert_eq!(statuses, [401, 429, 429, 429]);
}

/// A person finds the way to their folder before anything is in it, and sees and changes nothing else.
#[tokio::test(flavor = "multi_thread")]
async fn rights() {
    let cluster = Cluster::start().await;
    for name in ["photos/ben/a", "photos/top", "tax/2026", "music/live/a", "music/live/b"] {
        cluster.client.put_bytes(name, "x".into(), PutOptions::default()).await.unwrap();
    }
    let both = Rights::READ | Rights::WRITE;
    cluster
        .key(
            "anna",
            &[("photos/people/anna/", both), ("music/live/", Rights::READ), ("inbox/", Rights::WRITE)],
        )
        .await;
    let app = App::connect(&cluster, 0, "anna").await;
    assert_eq!(app.list("").await, ["inbox/", "music/", "photos/"]);
    assert_eq!(app.list("photos").await, ["photos/people/"]);
    assert_eq!(app.list("photos/people/anna/").await, [""; 0]);
    assert_eq!(app.list("music/").await, ["music/live/"]);
    let to = |address| [("destination", address)];
    for (line, headers, status) in [
        ("MKCOL photos/people/anna", &[][..], 405),
        ("PUT photos/people/anna/2026/a", &[], 409),
        ("MKCOL photos/people/anna/2026", &[], 201),
        ("PUT photos/people/anna/2026/%3Ca%3E%20&%22", &[], 201),
        ("PUT inbox/new/a", &[], 201),
        ("PUT inbox/new/a", &[("if-none-match", "*")], 412),
        ("GET inbox/new/a", &[], 403),
        ("GET photos/top", &[], 403),
        ("PROPFIND tax/", &[], 404),
        ("PUT photos/top", &[], 403),
        ("MKCOL other", &[], 403),
        ("PUT at-the-top", &[], 403),
        ("DELETE photos/", &[], 403),
        ("DELETE music/live/a", &[], 403),
        ("MOVE music/live/", &to("/dav/photos/people/anna/2026/"), 403),
        ("MOVE music/live/a", &to("/dav/photos/people/anna/2026/"), 403),
        ("COPY music/live/a", &to("/dav/tax/2026"), 403),
        ("COPY music/live/a", &to("/files/photos/a"), 502),
        ("MOVE photos/people/anna/2026", &to("/dav/photos/people/anna"), 403),
    ] {
        app.expect(line, headers, "", status).await;
    }
    app.expect("LOCK music/live/a", &[], LOCK, 403).await;

    // The new name would lack the undo period.
    cluster.key("ben", &[("", Rights::OWN)]).await;
    let keep = v1::SetBucket { bucket: "music".into(), keep_ms: Some(60_000), ..Default::default() };
    cluster.client.set_bucket(keep).await.unwrap();
    let owner = App::connect(&cluster, 0, "ben").await;
    let refused = owner.expect("MOVE music/", &to("/dav/songs/"), "", 403).await;
    assert!(text(&refused).contains("music/ has an undo period"), "{refused:?}");
    assert_eq!(app.list("photos/people/anna/2026").await, ["photos/people/anna/2026/%3Ca%3E%20%26%22"]);
    assert_eq!(app.list("inbox/").await, [""; 0]);
}

/// Conditions hold in the commit: each request here has been judged before the other machine writes.
#[tokio::test(flavor = "multi_thread")]
async fn two_writers() {
    let cluster = Cluster::start().await;
    let apps = App::pair(&cluster, "anna", "notes/").await;
    let [one, other] = &apps;
    let slow = one.begin_put("notes/a", "if-none-match: *\r\ncontent-length: 4").await;
    other.expect("PUT notes/a", &[("if-none-match", "*")], "quick", 201).await;
    assert_eq!(finish_put(slow, b"slow").await, 412);
    for form in ["if-match: TAG", "if: ([TAG])", "if: </dav/notes/a> ([TAG])"] {
        let tag = one.expect("HEAD notes/a", &[], "", 200).await.header("etag").to_owned();
        let slow =
            one.begin_put("notes/a", &(form.replace("TAG", &tag) + "\r\ncontent-length: 100000")).await;
        other.expect("PUT notes/a", &[("if-match", &tag)], form, 204).await;
        assert_eq!(finish_put(slow, &[0; 100_000]).await, 412);
        one.expect("DELETE notes/a", &[("if-match", &tag)], "", 412).await;
        one.expect("MOVE notes/a", &[("if-match", &tag), ("destination", "/dav/notes/b")], "", 412).await;
        assert_eq!(text(&one.expect("GET notes/a", &[], "", 200).await), form);
    }
    one.expect("PUT notes/a", &[("if", "[nonsense")], "", 400).await;

    for round in 0..10 {
        let target = format!("/dav/notes/won-{round}");
        for (number, app) in apps.iter().enumerate() {
            app.expect(&format!("PUT notes/{round}-{number}"), &[], &number.to_string(), 201).await;
        }
        let lines = [0, 1].map(|number| format!("MOVE notes/{round}-{number}"));
        let headers = [("destination", &*target), ("overwrite", "F"), ("if-match", "*")];
        let moved = tokio::join!(one.send(&lines[0], &headers, ""), other.send(&lines[1], &headers, ""));
        let winner = usize::from(moved.1.status == 201);
        assert_eq!(BTreeSet::from([moved.0.status, moved.1.status]), [201, 412].into(), "{moved:?}");
        assert_eq!(
            text(&one.expect(&format!("GET notes/won-{round}"), &[], "", 200).await),
            winner.to_string()
        );
        one.expect(&format!("GET notes/{round}-{}", 1 - winner), &[], "", 200).await;
    }
}

/// A file has the announced length, or the former one stays.
#[tokio::test(flavor = "multi_thread")]
async fn lengths_and_ranges() {
    let cluster = Cluster::start().await;
    let [app, _] = App::pair(&cluster, "anna", "films/").await;
    let film: Vec<u8> = (0..(2 << 20) + 5).map(|at: u32| (at % 251) as u8).collect();
    let in_chunks =
        |bytes: &[u8]| [format!("{:x}\r\n", bytes.len()).as_bytes(), bytes, b"\r\n0\r\n\r\n"].concat();
    let chunked = "transfer-encoding: chunked";
    assert_eq!(finish_put(app.begin_put("films/a", chunked).await, &in_chunks(&film)).await, 201);
    for (announced, sent, status) in
        [(4, 5, 400), (5, 4, 400), (1 << 20, (1 << 20) + 1, 400), (2 << 20, 1 << 20, 400)]
    {
        let begun =
            app.begin_put("films/a", &format!("{chunked}\r\nx-expected-entity-length: {announced}")).await;
        assert_eq!(finish_put(begun, &in_chunks(&film[..sent])).await, status, "{announced} {sent}");
    }
    for (header, sent) in [("content-length: 10", "short"), (chunked, "5\r\nshort\r\n")] {
        let mut cut = app.begin_put("films/a", header).await;
        cut.write_all(sent.as_bytes()).await.unwrap();
        cut.shutdown().await.unwrap();
        let mut answer = String::new();
        cut.read_to_string(&mut answer).await.unwrap();
        assert!(!answer.starts_with("HTTP/1.1 2"), "{answer}");
    }
    app.expect("PUT films/a", &[("content-range", "bytes 0-0/9")], "x", 400).await;
    let whole = app.expect("GET films/a", &[("range", "bytes=1-"), ("if-range", "\"other\"")], "", 200).await;
    assert!(whole.body == film);
    let part = app.expect("GET films/a", &[("range", "bytes=1048570-1048580")], "", 206).await;
    assert_eq!(part.body, film[1_048_570..=1_048_580]);
    app.expect("GET films/a", &[("range", "bytes=9000000-")], "", 416).await;
    app.expect("GET films/a", &[("if-none-match", whole.header("etag"))], "", 304).await;
}

/// Times and properties are those of the store, and go along with a move. Folders stay, also buckets.
#[tokio::test(flavor = "multi_thread")]
async fn metadata_and_folders() {
    let cluster = Cluster::start().await;
    let [app, _] = App::pair(&cluster, "anna", "").await;
    app.expect("MKCOL zotero/", &[], "", 201).await;
    assert_eq!(app.list("").await, ["zotero/"]);
    let stored = app.send("PUT zotero/a", &[("x-oc-mtime", "1000000000.5")], vec![7; 100_000]).await;
    assert_eq!((stored.status, stored.header("x-oc-mtime")), (201, "accepted"));
    let modified = async || cluster.client.stat("zotero/a").await.unwrap().modified();
    assert_eq!(modified().await, Modified { seconds: 1_000_000_000, nanos: 500_000_000 });
    let windows = r#"<Win32LastModifiedTime xmlns="urn:schemas-microsoft-com:">Thu, 01 Jan 1970 00:00:09 GMT</Win32LastModifiedTime>"#;
    let title = r#"<title xml:lang="de" xmlns="urn:z" xmlns:D="DAV:"> <b xmlns=""> </b></title>"#;
    for (properties, seconds, status) in [
        ("<D:lastmodified>7</D:lastmodified>", 7, "200 OK"),
        (windows, 9, "200 OK"),
        ("<D:lastmodified>8</D:lastmodified><D:getetag>x</D:getetag>", 9, "424 Failed"),
        (&format!("<D:lastmodified>8</D:lastmodified><a>{}</a>", "x".repeat(4000)), 9, "507 Insufficient"),
        (r#"<color xmlns="urn:&quot;">&lt;red&gt;</color>"#, 9, "200 OK"),
        (title, 9, "200 OK"),
    ] {
        let answer = app.expect("PROPPATCH zotero/a", &[], &patch(properties), 207).await;
        assert!(text(&answer).contains(status), "{answer:?}");
        assert_eq!(modified().await.seconds, seconds);
    }
    app.expect("MOVE zotero/", &[("destination", "/dav/papers/")], "", 201).await;
    assert_eq!(app.list("").await, ["papers/"]);
    let listed = app.expect("PROPFIND papers/", &[], "", 207).await;
    for expected in ["&lt;red", title, "00:00:09 GMT", stored.header("etag"), ">100000<"] {
        assert!(text(&listed).contains(expected), "{expected}: {listed:?}");
    }
    for (wanted, found) in [
        (r#"<prop><title xmlns="urn:z"/></prop>"#, title),
        (r#"<prop><title xmlns="urn:z"/><getetag/></prop>"#, title),
        ("<propname/>", r#"<title xmlns="urn:z"/>"#),
    ] {
        let request = format!(r#"<propfind xmlns="DAV:">{wanted}</propfind>"#);
        let answer = app.expect("PROPFIND papers/a", &[], &request, 207).await;
        assert!(text(&answer).contains(found) && !text(&answer).contains("&lt;red"), "{answer:?}");
        assert_eq!(text(&answer).matches("<D:propstat>").count(), 1, "{answer:?}");
    }
    app.expect("PROPFIND papers/", &[("depth", "infinity")], "", 403).await;
    let quota = r#"<propfind xmlns="DAV:"><prop><quota-available-bytes/></prop></propfind>"#;
    let space = app.expect("PROPFIND papers/", &[("depth", "0")], quota, 207).await;
    let free = text(&space).split("quota-available-bytes>").nth(1).unwrap().split('<').next().unwrap();
    assert!(free.parse::<u64>().unwrap() > 0);

    // S3 makes folders without a record, and a file may have the name of one.
    for name in ["papers/deep/er/a", "papers/twin", "papers/twin/a"] {
        cluster.client.put_bytes(name, "x".into(), PutOptions::default()).await.unwrap();
    }
    app.expect("DELETE papers/deep/er/a", &[], "", 204).await;
    app.expect("DELETE papers/twin", &[], "", 204).await;
    assert_eq!(app.list("papers/deep").await, ["papers/deep/er/"]);
    assert_eq!(app.list("papers/twin").await, ["papers/twin/a"]);

    // A move that has to fail leaves its target.
    let longest = format!("papers/a/{}", "x".repeat(NAME_BYTES - "papers/a/".len()));
    cluster.client.put_bytes(&longest, "x".into(), PutOptions::default()).await.unwrap();
    app.expect("MOVE papers/a/", &[("destination", "/dav/papers/twin/")], "", 400).await;
    assert_eq!(app.list("papers/twin").await, ["papers/twin/a"]);
    app.expect("DELETE papers", &[], "", 204).await;
    assert_eq!(app.list("").await, [""; 0]);
}

/// A listing of several pages has each member once, also for a person who may read only parts of the folder.
#[tokio::test(flavor = "multi_thread")]
async fn long_listing() {
    let cluster = Cluster::start().await;
    let names: Vec<_> = (0..1100)
        .map(|number| format!("photos/all/{number:04}"))
        .chain(["photos/last/a".to_owned()])
        .collect();
    for some in names.chunks(100) {
        let puts =
            some.iter().map(|name| cluster.client.put_bytes(name, Bytes::new(), PutOptions::default()));
        assert!(join_all(puts).await.iter().all(Result::is_ok));
    }
    cluster.key("anna", &[("photos/all/", Rights::READ), ("photos/last/", Rights::READ)]).await;
    let app = App::connect(&cluster, 0, "anna").await;
    assert_eq!(app.list("photos/all/").await, names[..1100]);
    assert_eq!(app.list("photos/").await, ["photos/all/", "photos/last/"]);
}

/// A lock holds at the other machine, for its person alone, and until it expires. It does not hold against other interfaces.
#[tokio::test(flavor = "multi_thread")]
async fn locks() {
    let cluster = Cluster::start().await;
    let [one, other] = App::pair(&cluster, "anna", "notes/").await;
    let [ben, _] = App::pair(&cluster, "ben", "notes/").await;
    one.expect("PUT notes/a", &[], "first", 201).await;
    let taken = tokio::join!(one.send("LOCK notes/a", &[], LOCK), other.send("LOCK notes/a", &[], LOCK));
    let (granted, refused) = if taken.0.status == 200 { taken } else { (taken.1, taken.0) };
    assert_eq!((granted.status, refused.status), (200, 423), "{granted:?}");
    for answer in [&granted, &ben.expect("PROPFIND notes/", &[], "", 207).await] {
        assert!(text(answer).contains(DEPTH_AND_OWNER), "{answer:?}");
    }
    one.expect("LOCK notes/b", &[("depth", "1")], LOCK, 400).await;
    one.expect("LOCK notes/b", &[], &LOCK.replace("exclusive", "other"), 400).await;
    let token = granted.header("lock-token");
    let shown = format!("({token})");
    for app in [&one, &other] {
        app.expect("PUT notes/a", &[], "", 423).await;
        app.expect("DELETE notes/", &[], "", 423).await;
        app.expect("PUT notes/a", &[("if", &shown)], "second", 204).await;
        app.expect("LOCK notes/a", &[("if", &shown)], "", 200).await;
    }
    ben.expect("PUT notes/a", &[("if", &shown)], "", 423).await;
    ben.expect("LOCK notes/a", &[("if", &shown)], "", 412).await;
    ben.expect("UNLOCK notes/a", &[("lock-token", token)], "", 403).await;
    cluster.client.put_bytes("notes/a", "third".into(), PutOptions::default()).await.unwrap();

    cluster.pass_hours(1);
    one.expect("PUT notes/a", &[("if", &shown)], "", 412).await;
    // An upload that is under way does not get past a new lock.
    let slow = ben.begin_put("notes/a", "content-length: 4").await;
    let token = other.expect("LOCK notes/a", &[], LOCK, 200).await.header("lock-token").to_owned();
    tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    assert_eq!(finish_put(slow, b"slow").await, 423);
    one.expect("DELETE notes/a", &[("if", &format!("({token})"))], "", 204).await;
    ben.expect("PUT notes/a", &[], "", 201).await;
}
