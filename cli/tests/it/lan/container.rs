//! The program as root without capabilities, beside what the image has for that. `deploy/check-image` tries the image itself.

use gossamer_testbed::{Need, lacks};

use super::lab::Lab;

/// Lays out the image's folders in this mount namespace, and sets `bare`, which runs a command as `cap_drop: [ALL]` does.
const IMAGE: &str = r#"
    set -eu
    exec 3<"$(command -v gossamer)"
    mount -t tmpfs -o mode=755 tmpfs /var/lib
    mount -t tmpfs -o mode=755 tmpfs /usr/libexec
    install -d -m 700 /usr/libexec/gossamer
    install -o 4068 -g 4068 -m 6555 "$(command -v setpriv)" /usr/libexec/gossamer
    install -d -o 4068 -g 4068 -m 700 /var/lib/gossamer
    install -d -o 4068 -g 4068 -m 777 /var/lib/gossamer-container
    install -d -m 755 /var/lib/bin
    install /dev/fd/3 /var/lib/bin/gossamer
    cd /
    export PATH=/var/lib/bin:$PATH GOSSAMER_KNOWN=/dev/null HOME=/var/lib/gossamer-container
    install -d -m 755 $HOME/.local $HOME/.local/share
    ln -s /var/lib/gossamer $HOME/.local/share/gossamer
    bare="setpriv --bounding-set -all --inh-caps -all"
"#;

/// Server and commands use the folder of the image's user as that user, and root's folder as root.
#[test]
fn without_capabilities_the_data_decides_the_user() {
    if lacks(&[Need::Mount, Need::Program("setpriv")]) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    let serve = r#"
        for dir in /var/lib/of-root /var/lib/gossamer; do
            $bare gossamer up --reserve 16 --dir $dir >/dev/null &
            timeout 60 sh -c "until $bare gossamer token --dir $dir >/dev/null 2>&1; do sleep 0.1; done"
            grep ^Uid: /proc/$!/status | tr '\t' ' '
            echo kept | $bare gossamer --token-file $dir/token put - file >&2
            $bare gossamer --token-file $dir/token cat file
            kill $! && wait $!
        done
    "#;
    let seen = lab.run("h1", &["sh", "-c", &format!("{IMAGE}{serve}")]).ok().text();
    assert_eq!(seen, "Uid: 0 0 0 0\nkept\nUid: 4068 4068 4068 4068\nkept\n");

    let forbidden = format!("{IMAGE} $bare --no-new-privs gossamer up");
    lab.run("h1", &["sh", "-c", &forbidden]).fails(1, r#"give the container `user: "4068"`"#);
}

/// Files for Bitnami's image have no command. The default one then stands in for MinIO, unless `up` has data.
#[test]
fn variables_of_minio_replace_the_default_command() {
    if lacks(&[Need::Mount, Need::Program("setpriv")]) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    let serve = r#"
        export MINIO_ROOT_PASSWORD=sixteen-or-more-letters MINIO_DATA_DIR=/var/lib/objects MINIO_API_PORT_NUMBER=9100
        export MINIO_DEFAULT_BUCKETS=files MC_CONFIG_DIR=/var/lib/mc
        gossamer up >&2 &
        timeout 60 gossamer sh -c "until gossamer mc ls local 2>/dev/null; do sleep 0.1; done"
        kill $! && wait $!
        gossamer token generate >/var/lib/gossamer/token && chown 4068 /var/lib/gossamer/token
        gossamer up 2>/var/lib/log &
        timeout 60 sh -c 'until grep ignores /var/lib/log; do sleep 0.1; done'
        kill -9 $!
    "#;
    let seen = lab.run("h1", &["sh", "-c", &format!("{IMAGE}{serve}")]).ok().text();
    assert!(seen.contains("files/") && seen.contains("`up` ignores MINIO_ROOT_PASSWORD"), "{seen}");
}

/// Jobs run `mc` without naming it. One gives the volume to another user, and one changes a password that only root can read. The container
/// serves on after each.
#[test]
fn jobs_beside_the_server() {
    if lacks(&[Need::Mount, Need::Program("setpriv")]) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    let serve = r#"
        export MINIO_ROOT_USER=app MINIO_ROOT_PASSWORD_FILE=/var/lib/password
        export MC_HOST_store=http://app:sixteen-or-more-letters@127.0.0.1:9000
        echo sixteen-or-more-letters | install -m 600 /dev/stdin /var/lib/password
        gossamer server /var/lib/objects >&2 &
        timeout 60 gossamer ready store >&2 && gossamer mb store/files >&2
        chown -R 1001:1001 /var/lib/objects
        timeout 60 sh -c 'until [ "$(stat -c %u $HOME/health)" = 1001 ]; do sleep 0.1; done'
        timeout 60 gossamer ready store >&2
        head -c 3000000 /dev/urandom | gossamer pipe store/files/large >&2
        echo the-next-long-password >/var/lib/password
        timeout 60 gossamer admin service restart --wait store >&2
        gossamer ls store || echo refused
        mount -t tmpfs tmpfs /tmp && mkdir $HOME/.mc && export MC_CONFIG_DIR=/tmp/.mc
        gossamer config host add saved http://127.0.0.1:9000 app the-next-long-password >&2
        test -f $HOME/.mc/config.json
        unshare --pid --fork gossamer ls saved/files
        kill $! && wait $!
    "#;
    let seen = lab.run("h1", &["sh", "-c", &format!("{IMAGE}{serve}")]).ok().text();
    assert!(seen.starts_with("refused\n") && seen.contains("large"), "{seen}");
}

/// A server that has given up root is not root after a restart. If its data then belongs to root, the container ends, although a first
/// start would stay root.
#[test]
fn restarted_server_never_stays_root() {
    if lacks(&[Need::Mount, Need::Program("setpriv")]) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    let serve = r#"
        export MINIO_ROOT_USER=app MINIO_ROOT_PASSWORD=sixteen-or-more-letters
        export MC_HOST_store=http://app:sixteen-or-more-letters@127.0.0.1:9000
        gossamer server /var/lib/objects >/var/lib/log 2>&1 &
        find_server() { grep -lsx "PPid:.$!" /proc/[0-9]*/status || true; }
        timeout 60 gossamer ready store >&2
        first=$(find_server)
        timeout 60 gossamer admin service restart --wait store >&2
        test "$(find_server)" != "$first"
        grep ^Uid: "$(find_server)" | tr '\t' ' '
        chown -R 0:0 /var/lib/objects
        timeout 60 sh -c 'until grep -q "belongs to root" /var/lib/log; do sleep 0.1; done'
        timeout 20 tail --pid $! -f /dev/null
        wait $! || echo ended
    "#;
    let seen = lab.run("h1", &["sh", "-c", &format!("{IMAGE}{serve}")]).ok().text();
    assert_eq!(seen, "Uid: 4068 4068 4068 4068\nended\n");
}
