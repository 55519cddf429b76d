//! `gossamer import` of an export of MinIO's users, into a cluster that has some of their names already.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use serde_json::{Value, json};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use crate::hosts::Hosts;
use crate::program::PROGRAM;

/// Every imported credential has this secret.
const SECRET: &str = "s3cret-of-minio";

/// `can ID` and `cannot ID` try to read `photos/a`.
const SCRIPT: &str = r#"
reads() { MC_HOST_u=http://$1:$SECRET@127.0.0.1:4070 mc cat u/photos/a >/dev/null; }
can() { for id; do reads $id || exit 1; done; }
cannot() { for id; do if reads $id; then exit 1; fi; done; }
ends() { wanted=$1; shift; code=0; gossamer import "$@" >said 2>&1 || code=$?; cat said; test $code = $wanted; }
says() { grep -q "$1" said; }

mc ready m
mc admin user add m taken 'another secret'
echo '{"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}' >all.json
mc admin policy create m elsewhere all.json
mc admin group add m staff taken
mc admin policy attach m readwrite --group staff

ends 2 all.json
ends 2 partial.zip
says group_mappings.json
ends 1 iam.zip --dry-run
says 'user anna: added'
says 'access key of-root: skipped: .*--root-user'
cannot anna

ends 1 iam.zip --root-user root
test $(grep -c $SECRET said) = 0
says 'policy elsewhere: added, as elsewhere-'
says 'policy guarded: .*aws:UserAgent; see statement 2; .* denies unconditionally'
says 'user a b: skipped'
says 'user taken: skipped: .*--overwrite'
says 'policy mapping openid-user: skipped'
can anna member partly anna-key of-root
cannot off paused guarded elsewhere writer staffer taken
cannot off-key expired limited of-taken of-former-root of-ldap

mc admin user disable m anna
ends 1 iam.zip --root-user root
says '^0 added, 0 replaced'
says 'user anna: skipped: .*status'
cannot anna

mc admin user svcacct add m taken --access-key local --secret-key $SECRET
ends 1 iam.zip --root-user root --overwrite
# Gateways use what they know of a user for a moment longer.
sleep 0.3
can anna anna-key taken of-taken
cannot local
"#;

#[test]
fn nobody_gains_a_right() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let token = hosts.found_with("h1", &["--cluster", "lab", "--s3"]);
    token.wait_level("h1", gossamer_proto::level::GROUPS);
    token.put("h1", "photos/a", 1, 100);
    let root_secret = token.add_key("h1", &["root", "--id", "root", "--own", "/"]).token;
    let dir = hosts.path("h1");
    std::os::unix::fs::symlink(PROGRAM, dir.join("mc")).unwrap();
    let files = describe_export();
    write_archive(&dir.join("iam.zip"), &files);
    write_archive(&dir.join("partial.zip"), &files[..5]);
    let script = format!(
        "cd {dir}; export PATH={dir}:$PATH SECRET={SECRET} GOSSAMER_TOKEN={token}
         export MC_HOST_m=http://root:{root_secret}@127.0.0.1:4070
         {SCRIPT}",
        dir = dir.display(),
        token = token.token,
    );
    hosts.run("h1", &["sh", "-exc", &script]).ok();
}

/// Machines of the previous level would deny everything under a condition on the time. A later run completes the import.
#[test]
fn new_conditions_wait_for_their_level() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let token = hosts.found_with("h1", &["--cluster", "lab", "--hold-level"]);
    let timed = json!({ "Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::photos/*"],
        "Condition": { "DateLessThan": { "aws:CurrentTime": ["2999-01-01T00:00:00Z"] } },
    }] });
    let mut files = describe_export();
    let [(_, policies), _, _, (_, keys), ..] = &mut files;
    policies["partly"] = timed.clone();
    keys["limited"]["sessionPolicy"] = timed;
    let archive = hosts.path("h1").join("iam.zip");
    write_archive(&archive, &files);
    let import = || token.run("h1", &["import", archive.to_str().unwrap(), "--json"]).json();
    let outcomes = |items: &[Value]| {
        let find = |(kind, name): (&str, &str)| {
            items.iter().find(|item| item["kind"] == kind && item["name"] == name).unwrap()["outcome"].clone()
        };
        [("policy", "partly"), ("user", "partly"), ("access_key", "limited"), ("user", "anna")].map(find)
    };

    assert_eq!(outcomes(&import()), ["skipped", "skipped", "skipped", "added"]);
    token.run("h1", &["config", "set", "level", "now"]).ok();
    token.wait_level("h1", gossamer_proto::level::TIME_AND_USER_CONDITIONS);
    assert_eq!(outcomes(&import()), ["added", "added", "added", "unchanged"]);
}

fn describe_export() -> [(&'static str, Value); 7] {
    let statement = |effect: &str, actions: &[&str], bucket: &str| {
        let resource = format!("arn:aws:s3:::{bucket}/*");
        json!({ "Effect": effect, "Action": actions, "Resource": [resource] })
    };
    let policy = |statements: &[&Value]| json!({ "Version": "2012-10-17", "Statement": statements });
    let read = statement("Allow", &["s3:GetObject"], "photos");
    let read_other = statement("Allow", &["s3:GetObject"], "other");
    let mut guard = statement("Deny", &["s3:GetObject"], "photos");
    guard["Condition"] = json!({ "StringNotLike": { "aws:UserAgent": ["app*"] } });
    let policies = json!({
        "reader": policy(&[&read]),
        "guarded": policy(&[&read, &guard]),
        "partly": policy(&[&statement("Allow", &["s3:GetObject", "s3express:CreateSession"], "photos")]),
        "elsewhere": policy(&[&read_other]),
        "readwrite": policy(&[&read_other]),
    });

    let mut users = json!({});
    let mut user_mappings = json!({});
    for (id, attached) in [
        ("anna", "reader,deleted"),
        ("off", "reader"),
        ("paused", "reader"),
        ("taken", "reader"),
        ("a b", "reader"),
        ("guarded", "guarded"),
        ("partly", "partly"),
        ("elsewhere", "elsewhere"),
        ("writer", "readwrite"),
        ("member", ""),
        ("staffer", ""),
    ] {
        users[id] = json!({ "secretKey": SECRET, "status": "enabled" });
        user_mappings[id] = json!({ "policy": attached });
    }
    users["off"]["status"] = "disabled".into();
    let groups = json!({
        "team": { "status": "enabled", "members": ["member"] },
        "staff": { "status": "enabled", "members": ["staffer"] },
        "paused": { "status": "disabled", "members": ["paused"] },
    });

    let mut keys = json!({});
    for (id, parent) in [
        ("anna-key", "anna"),
        ("off-key", "anna"),
        ("expired", "anna"),
        ("limited", "anna"),
        ("of-ldap", "anna"),
        ("of-taken", "taken"),
        ("of-root", "root"),
        ("of-former-root", "minioadmin"),
    ] {
        keys[id] = json!({
            "parent": parent,
            "secretKey": SECRET,
            "claims": { "sa-policy": "inherited-policy" },
            "sessionPolicy": null,
            "status": "on",
            "expiration": "1970-01-01T00:00:00Z",
        });
    }
    keys["off-key"]["status"] = "off".into();
    keys["expired"]["expiration"] = "2020-01-01T00:00:00Z".into();
    keys["limited"]["sessionPolicy"] = policy(&[&read_other]);
    keys["of-ldap"]["claims"]["ldapUser"] = "anna".into();

    [
        ("policies", policies),
        ("users", users),
        ("groups", groups),
        ("svcaccts", keys),
        ("user_mappings", user_mappings),
        ("group_mappings", json!({ "team": { "policy": "reader" } })),
        ("stsuser_mappings", json!({ "openid-user": { "policy": "reader" } })),
    ]
}

fn write_archive(path: &Path, files: &[(&str, Value)]) {
    let mut archive = ZipWriter::new(File::create(path).unwrap());
    for (name, content) in files {
        archive.start_file(format!("iam-assets/{name}.json"), SimpleFileOptions::default()).unwrap();
        archive.write_all(content.to_string().as_bytes()).unwrap();
    }
    archive.finish().unwrap();
}
