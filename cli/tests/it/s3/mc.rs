//! The small `mc`, as init jobs use it.

use std::process::Command;

use super::Dev;
use crate::hosts::Hosts;
use crate::program::PROGRAM;

/// Lines of a shell, with the exit codes that scripts expect of them.
const SCRIPT: &[(i32, &str)] = &[
    (1, "mc ready m"),
    (0, "mc ls m"),
    (1, "mc ls m/one"),
    (1, "mc alias set m $URL $ID wrong-secret"),
    (1, "mc alias list m"),
    (0, "mc alias set --api S3v4 unchecked $URL $ID -wrong-secret && mc alias rm unchecked"),
    (
        0,
        "mc config host add --quiet --no-color m $URL/ $ID $SECRET && test $(stat -c %a .mc/config.json) = 600",
    ),
    (0, "timeout 60 mc ready m && mc ping -c 1 m && mc admin info m"),
    (1, "mc rm -r --force m/one"),
    (0, "mc mb m/one m/two/folder && mc mb -p m/one && mc mb m/one --ignore-existing"),
    (1, "mc mb m/one m/three"),
    (0, "test \"$(mc ls m | awk '{printf $5}')\" = one/three/two/"),
    (0, "MC_HOST_e=http://$ID:$SECRET@${URL#http://} mc stat e/two/folder"),
    (1, "mc ls m/none"),
    (1, "mc stat m/one/none"),
    (0, "mc mb -p seed/pub && echo text >'seed/pub/a +%é?' && head -c 17M /dev/urandom >seed/large"),
    (0, "mc cp -r seed/ m/one && mc mirror m/one back && diff -r seed back"),
    (0, "mc cp -r seed/pub/. m/two/dot/ && mc stat 'm/two/dot/pub/a +%é?'"),
    (1, "mc rm -r --force seed"),
    (0, "echo secret | mc pipe m/one/public && mc anonymous set download m/one/pub/"),
    (0, "mc cat 'stranger/one/pub/a +%é?' | grep -x text"),
    (1, "mc cat stranger/one/public"),
    (0, "mc share download -E 1h m/two/dot/pub | sed -n 's/^Share: //p' | xargs curl -fsS | grep -x text"),
    (1, "mc share download m/one/none"),
    (1, "mc share download --expire 169h m/one/public"),
    (
        0,
        "mc share upload -r m/two/in/ | sed -n 's/^Share: curl/curl -fsS/; s/<NAME>/a/; s/<FILE>/note/p' >post",
    ),
    (0, "echo posted >note && sh post && mc cat m/two/in/a | grep -x posted"),
    (22, "sed 's,key=in/,key=out/,' post | sh"),
    (1, "echo new | mc pipe stranger/one/pub/new"),
    (0, "mc policy public m/one/pub/ && mc policy set upload m/one | grep 'mc anonymous set upload m/one'"),
    (1, "echo new | mc pipe stranger/one/pub/new"),
    (0, "mc anonymous public m/one/pub/ && echo new | mc pipe stranger/one/pub/new"),
    (0, "mc policy set none m/one/pub/ && mc anonymous get m/one | grep private"),
    (1, "mc cat stranger/one/pub/new"),
    (0, "mc version enable m/one && mc version info m/one | grep enabled"),
    (
        0,
        r#"echo '{"Rules": [{"ID": "a", "Status": "Enabled", "Expiration": {"Days": 9}}]}' | mc ilm import m/one"#,
    ),
    (
        0,
        "for _ in 1 2; do mc ilm rule add --expire-days 3 m/one/tmp/; done; test $(mc ilm ls m/one | wc -l) = 2",
    ),
    (
        0,
        r#"! echo '{"Rules": [{"Expiry": 9}]}' | mc ilm import m/one 2>said && grep Expiry said && ! grep XML said"#,
    ),
    (1, "mc rm -r m/one"),
    (0, "mc rm -r --force m/one/pub && test \"$(mc find m/one | xargs)\" = 'm/one/large m/one/public'"),
    (1, "mc rb m/one"),
    (0, "mc rb --force m/one m/none && ! mc stat m/one"),
    (0, "mc mb -l m/kept && mc retention set --default GOVERNANCE 1d m/kept && mc tag set m/kept 'a=1&b=2'"),
    (1, "mc retention set GOVERNANCE 1d m/kept"),
    (0, "! mc admin heal m 2>said && grep 'gossamer verify' said"),
];

#[test]
fn init_job() {
    let (dev, home) = (Dev::start(), tempfile::tempdir().unwrap());
    std::os::unix::fs::symlink(PROGRAM, home.path().join("mc")).unwrap();
    let url = dev.word("AWS_ENDPOINT_URL=", ' ');
    for (code, line) in SCRIPT {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", line]).current_dir(&home).env_clear().env("HOME", home.path());
        shell
            .env("PATH", format!("{}:/usr/bin:/bin", home.path().display()))
            .env("URL", url)
            .env("MC_HOST_stranger", url);
        shell
            .env("ID", dev.word("AWS_ACCESS_KEY_ID=", ' '))
            .env("SECRET", dev.word("AWS_SECRET_ACCESS_KEY=", '\n'));
        let output = shell.output().unwrap();
        assert_eq!(output.status.code(), Some(*code), "{line}\n{output:?}");
    }
}

/// `gossamer access` and the audit log know what a user has through its group.
#[test]
fn groups_of_users() {
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let token = hosts.found_with("h1", &["--cluster", "lab", "--s3"]);
    token.wait_level("h1", gossamer_proto::level::GROUPS);
    token.put("h1", "photos/a", 1, 100);
    let secret = token.add_key("h1", &["root", "--id", "root", "--own", "/"]).token;
    let mc = hosts.path("h1").join("mc");
    std::os::unix::fs::symlink(PROGRAM, &mc).unwrap();
    let script = format!(
        "export MC_HOST_m=http://root:{secret}@127.0.0.1:4070 GOSSAMER_TOKEN={}; alias mc={}
         mc ready m
         mc admin user add m door 'a long secret'
         mc admin group add m team door
         mc admin policy attach m readonly --group team
         test $(mc admin group ls m) = team
         mc admin group info m team | grep -x 'Policy: readonly'
         mc admin user info m door | grep -F 'MemberOf: [team]'
         gossamer access photos/ | grep 'readonly of the group team'
         mc admin group disable m team
         test $(gossamer access photos/ | grep -c door) = 0
         mc admin group rm m team door
         mc admin group rm m team
         gossamer audit | grep -E 'user group removed +team'",
        token.token,
        mc.display()
    );
    hosts.run("h1", &["sh", "-exc", &script]).ok();
}
