//! Tests with certificates and keys as OpenSSL makes them, and as people then save them.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use gossamer_testbed::{Need, lacks};
use rustls::pki_types::{CertificateDer, UnixTime};
use tempfile::TempDir;

use super::Contents;
use super::chain::certified_key;
use super::verifier::Verifier;

/// A folder with the authorities `root` and `middle`, and the server `leaf`.
struct Folder(TempDir);

impl Folder {
    fn new() -> Folder {
        let folder = Folder(tempfile::tempdir().unwrap());
        folder.output(
            "new root; new middle -CA root.pem -CAkey root.key; signed leaf -addext subjectAltName=DNS:leaf",
        );
        folder
    }

    fn output(&self, script: &str) -> Vec<u8> {
        let functions = r#"
            new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $1.key -out $1.pem -subj /CN="$@"; }
            signed() { new "$@" -CA middle.pem -CAkey middle.key -addext basicConstraints=CA:FALSE; }
            request() { openssl req -new -key leaf.key -subj /CN=leaf; }
        "#;
        let ran = Command::new("sh")
            .args(["-ec", &format!("{functions}{script}")])
            .current_dir(&self.0)
            .output()
            .unwrap();
        assert!(ran.status.success(), "{script}: {}", String::from_utf8_lossy(&ran.stderr));
        ran.stdout
    }

    fn certificates(&self, script: &str) -> Vec<CertificateDer<'static>> {
        Contents::of(&self.output(script)).certificates().unwrap()
    }

    fn served(&self, chain: &str, key: &str) -> Result<Vec<CertificateDer<'static>>, String> {
        served(&[self.output(chain), self.output(key)])
    }
}

fn served(files: &[Vec<u8>; 2]) -> Result<Vec<CertificateDer<'static>>, String> {
    let certified = certified_key(files, Path::new("CHAIN"), Path::new("KEY"), UnixTime::now().as_secs());
    certified.map(|certified| certified.cert).map_err(|error| error.to_string())
}

/// Files that different programs have saved are joined in any order, and the same chain is served.
#[test]
fn joined_in_any_way() {
    if lacks(&[Need::Program("openssl")]) {
        return;
    }
    let folder = Folder::new();
    let expected = folder.certificates("cat leaf.pem middle.pem root.pem");
    assert_eq!(expected.len(), 3);
    let mut files = ["leaf.pem", "middle.pem", "root.pem", "leaf.key"]
        .map(|name| String::from_utf8(folder.output(&format!("cat {name}"))).unwrap());
    let ways: [fn(&str) -> Vec<u8>; 9] = [
        |text| text.trim_end().into(),
        |text| format!("\u{feff}{text}").into(),
        |text| text.replace('\n', "\r").into(),
        |text| text.replace('\n', " ").into(),
        |text| text.replace('\n', " \r\n\n\t\u{a0}").into(),
        |text| format!("{text:?}").into(),
        |text| {
            format!("Bag Attributes\n  friendlyName: Büro\n# {}\n{text}", text.replace('\n', "\n# ")).into()
        },
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for seed in 0..300_u32 {
        let random = blake3::hash(&seed.to_le_bytes()).as_bytes().map(usize::from);
        files.swap(random[30] % 4, random[31] % 4);
        let all: Vec<u8> =
            files.iter().zip(random).flat_map(|(file, way)| ways[way % ways.len()](file)).collect();
        assert_eq!(served(&[all.clone(), all]).as_ref(), Ok(&expected), "seed {seed}");
    }
}

/// Renewals were appended to the file. They are served once the former certificates have expired, and the server's own at once.
#[test]
fn appended_renewals() {
    let folder = Folder::new();
    folder.output(
        "openssl req -x509 -key leaf.key -subj /CN=leaf -CA middle.pem -CAkey middle.key -days 90 -out leaf2.pem
         openssl req -x509 -key middle.key -subj /CN=middle -CA root.pem -CAkey root.key -days 90 -out middle2.pem",
    );
    let files =
        ["cat leaf.pem middle.pem leaf2.pem middle2.pem", "cat leaf.key"].map(|script| folder.output(script));
    for (day, expected) in [(1, "cat leaf2.pem middle.pem"), (60, "cat leaf2.pem middle2.pem")] {
        let now_s = UnixTime::now().as_secs() + day * 86_400;
        let served = certified_key(&files, Path::new("CHAIN"), Path::new("KEY"), now_s).unwrap();
        assert_eq!(served.cert[..2], folder.certificates(expected), "day {day}");
    }
}

/// Other formats than plain PEM work too.
#[test]
fn other_formats() {
    if lacks(&[Need::Program("openssl")]) {
        return;
    }
    let folder = Folder::new();
    let expected = folder.certificates("cat leaf.pem middle.pem");
    for (chain, key) in [
        (
            "for n in leaf middle; do openssl x509 -in $n.pem -outform der; done",
            "openssl pkey -in leaf.key -outform der",
        ),
        (
            "openssl crl2pkcs7 -nocrl -certfile middle.pem -certfile leaf.pem",
            "openssl ecparam -name P-256; openssl ec -in leaf.key",
        ),
        ("cat leaf.pem middle.pem | base64", "grep -v -e --- leaf.key"),
        (
            "cat leaf.pem; openssl x509 -in middle.pem -text -addtrust serverAuth",
            "sed 's/PRIVATE/RSA &/' leaf.key",
        ),
    ] {
        assert_eq!(folder.served(chain, key).as_ref(), Ok(&expected), "{chain}");
    }
    folder.served("request | openssl x509 -req -CA root.pem -CAkey root.key", "cat leaf.key").unwrap();
}

/// What cannot be used is refused with its file and its own cause.
#[test]
fn causes() {
    if lacks(&[Need::Program("openssl")]) {
        return;
    }
    let folder = Folder::new();
    for (chain, cause) in [
        ("echo", "is empty"),
        ("cat leaf.key", "belongs after --key"),
        ("request", "signing request"),
        ("cat leaf.pem; head -n 3 middle.pem; cat root.pem", "cut off"),
        ("cat leaf.pem; sed 1d middle.pem", "no BEGIN line"),
        ("echo; sed 3d middle.pem; cat leaf.pem", "line 2 is damaged"),
        ("openssl pkcs12 -export -in leaf.pem -inkey leaf.key -passout pass:", "PKCS #12"),
        ("openssl x509 -in leaf.pem -addreject serverAuth", "not trusted"),
    ] {
        let error = folder.served(chain, "cat leaf.key").unwrap_err();
        assert!(error.contains("CHAIN") && error.contains(cause), "{chain}: {error}");
    }
    for (key, cause) in [
        ("cat leaf.pem", "belongs after --cert"),
        ("cat root.key", "does not match"),
        ("cat middle.key", "of the authority"),
        ("openssl pkey -in leaf.key -pubout", "public key"),
        ("openssl pkey -in leaf.key -aes128 -passout pass:word", "passphrase"),
        ("openssl ec -in leaf.key -aes128 -passout pass:word", "passphrase"),
        ("openssl pkcs8 -topk8 -in leaf.key -outform der -passout pass:word", "passphrase"),
        ("openssl ec -in leaf.key -no_public", "public part"),
        ("openssl genrsa 1024", "1024 bits"),
        ("openssl ecparam -genkey -name secp521r1", "P-521"),
        ("openssl genpkey -algorithm ed448", "Ed448"),
    ] {
        let error = folder.served("cat leaf.pem middle.pem", key).unwrap_err();
        assert!(error.contains("KEY") && error.contains(cause), "{key}: {error}");
    }
}

/// A self-signed certificate is accepted only if it is trusted, and then only for its host, dates and purpose.
#[test]
fn servers() {
    if lacks(&[Need::Program("openssl")]) {
        return;
    }
    let folder = Folder::new();
    folder.output(
        "new own; mv own.pem twin.pem; new own; new named -addext subjectAltName=IP:10.0.0.1; signed unnamed
         new client -addext extendedKeyUsage=clientAuth
         request | openssl x509 -req -CA middle.pem -CAkey middle.key -out old.pem",
    );
    let verifier = Verifier::new(folder.certificates("cat root.pem own.pem named.pem client.pem"), "--ca");
    for (shown, host, days, cause) in [
        ("leaf.pem middle.pem", "leaf", 0, "accepted"),
        ("own.pem", "own", 0, "accepted"),
        ("named.pem", "10.0.0.1", 0, "accepted"),
        ("named.pem", "named", 0, "another host"),
        ("own.pem", "other", 0, "another host"),
        ("leaf.pem middle.pem", "other", 0, "another host"),
        ("own.pem", "own", 31, "expired"),
        ("own.pem", "own", -1, "not valid yet"),
        ("twin.pem own.pem", "own", 0, "self-signed"),
        ("client.pem", "client", 0, "not for servers"),
        ("leaf.pem", "leaf", 0, "authority that is not trusted"),
        ("middle.pem", "middle", 0, "CA:TRUE"),
        ("unnamed.pem middle.pem", "unnamed", 0, "no subjectAltName"),
        ("old.pem middle.pem", "leaf", 0, "no subjectAltName"),
    ] {
        let chain = folder.certificates(&format!("cat {shown}"));
        let now = Duration::from_secs(UnixTime::now().as_secs().saturating_add_signed(days * 86_400));
        let judged = verifier.verify(
            &chain[0],
            &chain[1..],
            &host.try_into().unwrap(),
            UnixTime::since_unix_epoch(now),
        );
        let judged = judged.map_or_else(|why| why.to_string(), |()| "accepted".to_owned());
        assert!(judged.contains(cause), "{shown} for {host}: {judged}");
    }
}
