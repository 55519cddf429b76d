//! A server in MinIO mode on h1, and an application on h4.

use std::fs;
use std::path::PathBuf;

use gossamer_proto::identity::token::Token;
use serde_json::json;

use super::lab::{Clients, Lab, RESERVE_MIB};
use crate::cluster::{wait, wait_lasting};
use crate::program::PROGRAM;

const S3: &str = "http://10.1.0.1:9000";
const PAGE: &str = "http://10.1.0.1:9001";
const LESS_REDUNDANCY: &str = "less redundancy than MinIO";
const PASSWORD: &str = "8 lette!";
const ROOT: [(&str, &str); 2] = [("MINIO_ROOT_USER", "App"), ("MINIO_ROOT_PASSWORD", PASSWORD)];

fn volume(lab: &Lab, host: &str) -> PathBuf {
    lab.path(host).join("volume")
}

fn start(lab: &Lab, host: &str, variables: &[(&str, &str)]) {
    let volume = volume(lab, host);
    let server = [PROGRAM, "minio", "server", volume.to_str().unwrap(), "--console-address", ":9001"];
    lab.spawn(host, "up", &[&server[..], &["--reserve", RESERVE_MIB]].concat(), variables);
}

/// The status of an answer; 0 if there is none.
fn ask(lab: &Lab, url: &str, options: &[&str]) -> u16 {
    let curl = ["curl", "-s", "-m", "60", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", url];
    lab.run("h4", &[&curl, options].concat()).text().parse().unwrap()
}

fn signed(lab: &Lab, password: &str, url: &str, options: &[&str]) -> u16 {
    let (user, hash) = (format!("App:{password}"), "x-amz-content-sha256: UNSIGNED-PAYLOAD");
    ask(lab, url, &[&["--aws-sigv4", "aws:amz:us-east-1:s3", "-u", &user, "-H", hash], options].concat())
}

fn first_answer(request: impl Fn() -> u16) -> u16 {
    wait("an answer", || Some(request()).filter(|status| *status != 0))
}

fn sign_in(lab: &Lab, password: &str) -> u16 {
    let (body, origin) =
        (json!({ "name": "App", "password": password }).to_string(), format!("origin: {PAGE}"));
    ask(lab, &format!("{PAGE}/api/session"), &["-H", &origin, "-H", "x-gossamer: 1", "-d", &body])
}

/// Everything is there at the first answer. The password works where it is meant to, and the next start replaces it.
#[test]
fn one_server() {
    let Some(lab) = Lab::start(4) else { return };
    let folder = |name| volume(&lab, "h1").join(name);
    let request = |method, path| signed(&lab, PASSWORD, &format!("{S3}/{path}"), &["-X", method, "-d", ""]);
    fs::create_dir_all(folder("log")).unwrap();
    let variables =
        [("MINIO_DOMAIN", "minio"), ("MINIO_REGION_NAME", "eu-1"), ("MINIO_OTHER", "hidden-value")];
    start(&lab, "h1", &[&ROOT[..], &variables].concat());
    assert_eq!(first_answer(|| request("PUT", "log/a")), 200);
    assert_eq!(signed(&lab, PASSWORD, "http://log.minio:9000/a", &["--connect-to", "::10.1.0.1:"]), 200);
    for (name, status) in [("live", 200), ("ready", 200), ("cluster", 200), ("cluster?maintenance=true", 412)]
    {
        assert_eq!(ask(&lab, &format!("{S3}/minio/health/{name}"), &["-I"]), status, "{name}");
    }
    for path in ["health/live", "health/ready", "index.html"] {
        assert_eq!(ask(&lab, &format!("{PAGE}/minio/{path}"), &[]), 200, "{path}");
    }
    assert_eq!(request("GET", "minio/health/live"), 404, "signed, it is an object");
    assert_eq!(
        ["app", "app", "log"].map(|bucket| request("PUT", bucket)),
        [200, 409, 409],
        "only a new bucket is created"
    );
    let log = lab.log("h1", "up");
    assert!(log.contains("no effect: MINIO_OTHER") && !log.contains("hidden-value"), "{log}");

    fs::create_dir_all(folder("later/inner")).unwrap();
    assert_eq!(ask(&lab, &format!("{S3}/later"), &[]), 403, "strangers do not learn what exists");
    assert_eq!(ask(&lab, S3, &[]), 403);
    assert_eq!(request("DELETE", "app/a?uploadId=ended"), 204);
    assert_eq!(["GET", "DELETE"].map(|method| request(method, "later")), [200, 204]);
    assert!(!folder("later").exists());
    assert_eq!(request("GET", "later"), 404);

    let token: Token = lab.token("h1").parse().unwrap();
    let of_password = token.of_secret("minio-root", PASSWORD).unwrap().to_string();
    lab.run("h4", &["gossamer", "ls", "--queue", "10.1.0.1", "--token", &of_password]).exit(6);
    assert_eq!(sign_in(&lab, PASSWORD), 204);
    assert_eq!(["mistyped"; 5].map(|wrong| sign_in(&lab, wrong)), [401; 5]);
    assert_eq!(sign_in(&lab, PASSWORD), 429);

    let clients = Clients::new(&lab, token.to_string());
    assert_eq!(clients.run("h4", &["config", "get", "keep"]).ok().text(), "3d\n");
    assert_eq!(clients.run("h4", &["config", "get", "s3-region"]).ok().text(), "eu-1\n");
    clients.run("h4", &["config", "set", "s3-origins", "https://app.test"]).ok();
    let made = clients.add_key("h4", &["made", "--read", "log/"]);
    clients.run("h4", &["key", "adopt", "made", "--maker", "minio-root"]).ok();
    lab.end("h1");
    let file = lab.path("h1").join("secret");
    fs::write(&file, "the next one\n").unwrap();
    start(&lab, "h1", &[("MINIO_ACCESS_KEY", "App"), ("MINIO_SECRET_KEY_FILE", file.to_str().unwrap())]);
    assert_eq!(first_answer(|| request("GET", "log/a")), 403);
    assert_eq!(signed(&lab, "the next one", &format!("{S3}/log/a"), &[]), 200);
    assert_eq!(clients.run("h4", &["config", "get", "s3-origins"]).ok().text().trim(), "https://app.test");
    assert_eq!(made.run("h4", &["key", "ls", "--json"]).ok().json()[0]["maker"], "minio-root");
}

/// An init job gives the application a user as soon as the server answers. That works only at S3, and comes through a restart
/// with a new root password, as do the access keys of the root user. A `Deny` of the bucket binds only the user.
#[test]
fn user_of_an_init_job() {
    const POLICY: &str =
        r#"{"Statement": {"Effect": "Allow", "Action": "s3:*Object", "Resource": "arn:aws:s3:::files/*"}}"#;
    const CLOSED: &str = r#"{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::files/closed"}}"#;
    let Some(lab) = Lab::start(4) else { return };
    let home = lab.path("h4");
    std::os::unix::fs::symlink(PROGRAM, home.join("mc")).unwrap();
    fs::write(home.join("policy"), POLICY).unwrap();
    let run = |script: &str| {
        let script = format!("cd '{}'; PATH=.:$PATH; export MC_CONFIG_DIR=.mc; {script}", home.display());
        lab.run("h4", &["sh", "-ec", &script]).ok();
    };
    let password = home.join("password");
    fs::write(&password, "secret of root").unwrap();
    fs::write(home.join("closed"), CLOSED).unwrap();
    start(
        &lab,
        "h1",
        &[("MINIO_ROOT_USER", "root"), ("MINIO_ROOT_PASSWORD_FILE", password.to_str().unwrap())],
    );
    first_answer(|| ask(&lab, &format!("{S3}/minio/health/live"), &[]));
    run(&format!(
        "mc alias set store {S3} root 'secret of root'
         printf 'App\\n{PASSWORD}\\n' | mc admin user add store
         mc admin policy create store objects policy
         for _ in 1 2; do mc admin policy attach store objects --user=App; done
         mc admin user svcacct add store App --access-key further --secret-key 'another one'
         mc mb store/files
         mc quota set store/files --size 1GiB
         mc admin info store
         mc admin config set store region name=eu-1
         mc admin config set store api requests_max=1 2>&1 | grep 'no such setting'
         mc admin config set store notify_webhook:app queue_limit=1 2>&1 | grep 'no bucket notifications'
         mc admin user ls store | grep App
         mc alias set app {S3} further 'another one'
         echo hello | mc pipe app/files/a
         mc admin user svcacct add store root --access-key of-root --secret-key 'a third one'
         mc alias set job {S3} of-root 'a third one'
         mc anonymous set-json closed store/files
         echo secret | mc pipe store/files/closed
         echo 'next secret of root' >password
         timeout 60 mc admin service restart --wait store"
    ));
    assert_eq!(sign_in(&lab, PASSWORD), 401);
    let read = |path| signed(&lab, PASSWORD, &format!("{S3}/{path}"), &[]);
    assert_eq!(["files/a", "files", "files/closed"].map(read), [200, 403, 403]);
    run("mc cat job/files/closed | grep secret; ! mc cat store/files/a");
    run(&format!("mc alias set store {S3} root 'next secret of root'"));
    run("mc cat app/files/a | grep hello; mc admin user rm store App; ! mc cat app/files/a");
}

/// No write fails while machines join. They answer as the first one does, and outlive it.
#[test]
fn further_machines() {
    let Some(lab) = Lab::start(4) else { return };
    let (second, third) = ("http://10.1.0.2:4070", "http://10.1.0.3:9000");
    let request =
        |method, at, path| signed(&lab, PASSWORD, &format!("{at}/{path}"), &["-X", method, "-d", ""]);
    for bucket in ["app", "old"] {
        fs::create_dir_all(volume(&lab, "h1").join(bucket)).unwrap();
    }
    start(&lab, "h1", &ROOT);
    assert_eq!(first_answer(|| request("PUT", S3, "app/a")), 200);
    let clients = Clients::new(&lab, lab.token("h1"));
    lab.up("h2", &["--token", &clients.token]);
    start(&lab, "h3", &[("GOSSAMER_TOKEN", &clients.token), ("MINIO_PROMETHEUS_AUTH_TYPE", "public")]);
    wait_lasting("a cluster that can lose a machine", || {
        assert_eq!(request("PUT", S3, "app/b"), 200);
        (ask(&lab, &format!("{S3}/minio/health/cluster?maintenance=true"), &[]) == 200).then_some(())
    });
    clients.wait_voters("h4", 3);

    for at in [S3, second, third] {
        let (url, public) = (format!("{at}/app/c"), ["-X", "PUT", "-d", "c", "-H", "x-amz-acl: public-read"]);
        assert_eq!(first_answer(|| signed(&lab, PASSWORD, &url, &public)), 200, "{at}");
        assert_eq!(ask(&lab, &url, &[]), 403, "{at}");
    }
    assert_eq!(request("DELETE", second, "old"), 204);
    assert_eq!(request("GET", S3, "old?location="), 404);
    assert_eq!([request("PUT", S3, "brief"), request("GET", second, "brief")], [200, 200]);
    assert_eq!([request("DELETE", S3, "brief"), request("PUT", second, "brief/a")], [204, 404]);
    assert_eq!([S3, third].map(|at| ask(&lab, &format!("{at}/minio/v2/metrics/cluster"), &[])), [403, 200]);

    lab.end("h1");
    assert_eq!(request("GET", third, "app/a"), 200);
    let health = |name| ask(&lab, &format!("{third}/minio/health/{name}"), &[]);
    wait("the third machine to serve", || (health("node") == 200).then_some(()));
    lab.end("h2");
    wait("the last machine not to be ready", || (health("ready") == 503).then_some(()));
    wait("the last machine to miss a leader", || (health("node") == 503).then_some(()));
    assert_eq!(health("live"), 200);
}

/// What files in the wild have: former options, the variables of MinIO's image, stray files, default buckets and several drives.
#[test]
fn starts_as_minio_does() {
    let Some(lab) = Lab::start(4) else { return };
    let drive = |number: &str| lab.path("h1").join(format!("drive{number}"));
    fs::create_dir_all(drive("1/kept")).unwrap();
    for stray in ["1/kept/.gitkeep", "1/kept/.DS_Store", "1/.DS_Store"] {
        fs::write(drive(stray), "").unwrap();
    }
    let drives = drive("{1...2}");
    let before = [PROGRAM, "--compat", "-C", "/none", "server", drives.to_str().unwrap()];
    let after = ["-address", ":9000", "--anonymous=true", "--idle-timeout=1m", "--reserve", RESERVE_MIB];
    let variables = [
        ("MINIO_ROOT_PASSWORD_FILE", "secret_key"),
        ("MINIO_ACCESS_KEY_FILE", "access_key"),
        ("MINIO_KMS_SECRET_KEY_FILE", "kms_master_key"),
        ("MINIO_CONFIG_ENV_FILE", "config.env"),
        ("MINIO_DEFAULT_BUCKETS", "closed,shown:download;open:public"),
    ];
    let start_first =
        || lab.spawn("h1", "up", &[&before[..], &after].concat(), &[&ROOT[..], &variables].concat());
    let request =
        |method, path: &str| signed(&lab, PASSWORD, &format!("{S3}/{path}"), &["-X", method, "-d", ""]);
    let stranger = |method, bucket| ask(&lab, &format!("{S3}/{bucket}/a"), &["-X", method, "-d", ""]);
    start_first();
    let buckets = ["kept", "closed", "shown", "open"];
    assert_eq!(buckets.map(|bucket| first_answer(|| request("PUT", &format!("{bucket}/a")))), [200; 4]);
    assert_eq!(buckets.map(|bucket| stranger("GET", bucket)), [403, 403, 200, 200]);
    assert_eq!(buckets.map(|bucket| stranger("PUT", bucket)), [403, 403, 403, 200]);
    assert!(drive("2/gossamer").exists() && drive("1/kept/.gitkeep").exists());

    assert_eq!(request("DELETE", "open?policy="), 204);
    lab.end("h1");
    fs::write(drive("1/kept/left-by-a-script"), "").unwrap();
    start_first();
    assert_eq!(first_answer(|| stranger("GET", "open")), 403, "a bucket that exists is left as it is");
    assert!(lab.log("h1", "up").contains("kept has files, which would not be served"));

    let clients = Clients::new(&lab, lab.token("h1"));
    let is_warned = || Some(clients.status("h4")?.to_string().contains(LESS_REDUNDANCY));
    wait("the warning", || is_warned().filter(|is_warned| *is_warned));
    lab.up("h2", &["--token", &clients.token]);
    wait_lasting("a second copy to end the warning", || is_warned().filter(|is_warned| !is_warned));
}

/// MinIO's distributed command makes one cluster, whichever hosts are silent or erased.
#[test]
fn listed_hosts() {
    let Some(lab) = Lab::start(4) else { return };
    let token = lab.run("h4", &["gossamer", "token", "generate"]).ok().text().trim().to_owned();
    let clients = Clients::new(&lab, token);
    let drive = |host: u8, number: &str| lab.path(&format!("h{host}")).join(format!("drive{number}"));
    let urls = [1, 2, 3, 4].map(|host| format!("http://10.1.0.{host}{}", drive(host, "{1...2}").display()));
    let command: Vec<&str> = [PROGRAM, "server", "--reserve", RESERVE_MIB]
        .into_iter()
        .chain(urls.iter().map(String::as_str))
        .collect();
    let start =
        |host| lab.spawn(host, "up", &command, &[ROOT[0], ROOT[1], ("GOSSAMER_TOKEN", &clients.token)]);
    let kill = |host| lab.process(host).kill().unwrap();
    let request = |method, host: u8, path: &str, body: &str| {
        signed(
            &lab,
            PASSWORD,
            &format!("http://10.1.0.{host}:9000/{path}"),
            &["-X", method, "--data-binary", body],
        )
    };
    let await_first_host_naming = |awaited: &str| {
        let line = format!("Waiting for {awaited}");
        wait_lasting(&line, || lab.log("h1", "up").lines().last()?.ends_with(&line).then_some(()));
        assert!(!drive(1, "1/.gossamer/queue-server/cluster").exists(), "nothing is founded");
    };
    let erase_first_host = || ["1", "2"].map(|number| fs::remove_dir_all(drive(1, number)).unwrap());

    ["h3", "h2", "h1"].into_iter().for_each(start);
    await_first_host_naming("10.1.0.4:4068 (silent)");
    // A host that has only waited still has no data.
    lab.end("h2");
    ["h2", "h4"].into_iter().for_each(start);
    assert_eq!(first_answer(|| request("PUT", 2, "app", "")), 200);
    let read_copies = || clients.run("h2", &["config", "get", "copies"]).ok().text();
    assert_eq!(read_copies(), "2+2\n");
    let large = lab.path("h4").join("large");
    fs::write(&large, vec![7; 3 << 20]).unwrap();
    assert_eq!(request("PUT", 2, "app/large", &format!("@{}", large.display())), 200);

    // From the first answer on, any host may die.
    kill("h1");
    assert_eq!(request("PUT", 3, "app/later", "text"), 200);
    assert_eq!([2, 3, 4].map(|host| first_answer(|| request("GET", host, "app/large", ""))), [200; 3]);

    erase_first_host();
    for host in ["h2", "h3", "h4"] {
        kill(host);
    }
    start("h1");
    await_first_host_naming("10.1.0.2:4068 (silent), 10.1.0.3:4068 (silent), 10.1.0.4:4068 (silent)");
    ["h2", "h3", "h4"].into_iter().for_each(start);
    for name in ["app/large", "app/later"] {
        assert_eq!(first_answer(|| request("GET", 1, name, "")), 200, "it has joined the former cluster");
    }
    // A host that has counted before all were back warns until its next count.
    wait("the end of the warning", || {
        clients.status("h1").filter(|status| !status.to_string().contains(LESS_REDUNDANCY))
    });

    // A cluster that is in use keeps its setting, even the default.
    clients.run("h2", &["config", "set", "copies", "default"]).ok();
    lab.end("h1");
    start("h1");
    assert_eq!(first_answer(|| request("GET", 1, "app/large", "")), 200);
    assert_eq!(read_copies(), "all\n");
}
