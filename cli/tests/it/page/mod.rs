//! The page, used in Chromium by people at a fourth machine.

mod proxy;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use gossamer_proto::level;
use gossamer_testbed::lab::{self, Host, Lab};
use gossamer_testbed::{Need, install, lacks, turn};
use tempfile::TempDir;

use crate::cluster::wait_lasting;
use crate::program::PROGRAM;

/// The machines of the cluster, which accept browsers without encryption. The last one has a certificate, too.
const MACHINES: [Host; 3] = [Host(1), Host(2), Host(3)];
/// Where the browser is.
const DEVICE: Host = Host(4);
const UP_OPTIONS: [&str; 4] = ["--cluster=lab", "--plain", "--reserve", "16"];
const TEST_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/page");
/// Number of files in the largest folder, unless `GOSSAMER_NAMES` says otherwise: two pages of names, and some more.
const FOLDER_FILES: u64 = 1300;
/// Size of the film that is uploaded while a machine dies, in MB, unless `GOSSAMER_FILM` says otherwise.
const FILM_MB: u64 = 64;
/// Speed of the device's network while the film is uploaded: the upload has to take longer than the test needs to kill a machine.
const LINK_RATE: &str = "200mbit";
/// Timeout for a script, not counting the time for its large files. It ends a browser that hangs: each wait within a script has a timeout
/// of its own.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(400);

fn size(variable: &str, usual: u64) -> u64 {
    std::env::var(variable).map_or(usual, |size| size.parse().unwrap())
}

/// Makes a certificate that no browser trusts, and its key. Returns their files.
fn certificate(dir: &Path) -> [String; 2] {
    let files = ["machine.pem", "machine.key"].map(|name| dir.join(name).to_str().unwrap().to_owned());
    let mut openssl = Command::new("openssl");
    openssl.args(["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]);
    let made = openssl.args(["-subj", "/CN=lab", "-out", &files[0], "-keyout", &files[1]]).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    files
}

/// Three machines that run as one cluster, and a device with a browser.
struct Household {
    lab: Lab,
    /// The folder with the Python that drives the browser.
    programs: PathBuf,
    /// The token, as a variable of the environment.
    token: String,
    /// The folder of the scripts' files.
    files: PathBuf,
    _dir: TempDir,
}

impl Household {
    fn start(programs: PathBuf) -> Household {
        let dir = tempfile::Builder::new().prefix("gossamer-page-").tempdir().unwrap();
        let lab = Lab::start(&lab::free_name(), "10.1.0.0/24", 4, dir.path(), Path::new(PROGRAM)).unwrap();
        let up = |host: Host, args: &[&str]| {
            lab.call(&[&["up", &host.to_string()], &UP_OPTIONS[..], args].concat()).unwrap();
        };
        up(MACHINES[0], &[]);
        let token = lab.token(MACHINES[0]).unwrap();
        up(MACHINES[1], &["--token", &token]);
        let [cert, key] = certificate(dir.path());
        up(MACHINES[2], &["--token", &token, "--cert", &cert, "--key", &key]);
        let token = format!("GOSSAMER_TOKEN={token}");
        lab.run(DEVICE, &["env", &token, "gossamer", "status", "--wait", "3"]).unwrap().ok();
        wait_lasting("the highest level", || {
            let status = lab.run(DEVICE, &["env", &token, "gossamer", "status", "--json"]).unwrap();
            (status.json().first()?["level"].as_u64() == Some(level::HIGHEST.into())).then_some(())
        });
        let files = dir.path().join("files");
        std::fs::create_dir(&files).unwrap();
        Household { lab, programs, token, files, _dir: dir }
    }

    fn run_script(&self, limit: Duration, script: &str, args: &[&str]) {
        let python = self.programs.join("python");
        let script = format!("{TEST_DIR}/{script}");
        let words =
            ["env", &self.token, python.to_str().unwrap(), "-B", &script, self.files.to_str().unwrap()];
        let ran = self.lab.run_within(limit, DEVICE, &[&words[..], args].concat()).unwrap();
        print!("{}", ran.ok().text());
    }
}

/// A person sees that all is well, signs in, stores, finds, plays, changes and shares files, uses topics, changes settings and makes a key,
/// with and without the mouse. Pages from other servers can do none of that. When the machine that serves the page dies, the page says so,
/// and an upload goes on. The scripts print how long the page takes to open a large folder, and to show a dead machine.
#[test]
fn people() {
    if lacks(&[Need::Lab]) {
        return;
    }
    let Some(programs) = install("cli/tests/it/page/install") else { return };
    let _turn = turn();
    let household = Household::start(programs);
    let Household { lab, files, .. } = &household;
    let elsewhere = ["python3", "-m", "http.server", "8000", "--directory", files.to_str().unwrap()];
    lab.spawn(MACHINES[0], "elsewhere", &elsewhere).unwrap();
    let process = lab.process(MACHINES[0], "up").unwrap().pid.to_string();
    let (names, film) = (size("GOSSAMER_NAMES", FOLDER_FILES), size("GOSSAMER_FILM", FILM_MB));
    let limit = SCRIPT_TIMEOUT + Duration::from_secs(names / 100 + film / 2);
    household.run_script(limit, "people.py", &[&names.to_string()]);
    lab.call(&["slow", &DEVICE.to_string(), LINK_RATE]).unwrap();
    household.run_script(limit, "dead_machine.py", &[&process, &film.to_string()]);
}

/// An administrator runs the cluster from its screens. Harmful changes are confirmed, a button acts once, and each screen shows what is
/// stored. `GOSSAMER_SCREENS` can name the screens to check.
#[test]
fn screens() {
    if lacks(&[Need::Lab]) {
        return;
    }
    let Some(programs) = install("cli/tests/it/page/install") else { return };
    let _turn = turn();
    let screens = std::env::var("GOSSAMER_SCREENS").unwrap_or_default();
    let screens: Vec<&str> = screens.split_whitespace().collect();
    Household::start(programs).run_script(SCRIPT_TIMEOUT, "screens.py", &screens);
}
