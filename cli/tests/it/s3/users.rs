//! Users and their policies, beside those of MinIO.

use std::path::Path;
use std::time::Duration;

use gossamer_testbed::lab::{Host, Lab, free_name};
use gossamer_testbed::{Need, install, lacks};

use super::{TEST_DIR, clients};
use crate::program::PROGRAM;

/// Each of its hundred calls of `mc` derives keys with Argon2.
const TIMEOUT: Duration = Duration::from_secs(900);

/// MinIO's `mc` administers both stores, and no user may do more here than there. Runs only with `GOSSAMER_LONG`.
#[test]
fn like_minio() {
    run_beside_minio("users.py");
}

/// No credential that `import --users` brings from MinIO may do more here than there. Runs only with `GOSSAMER_LONG`.
#[test]
fn imported_from_minio() {
    run_beside_minio("imported_users.py");
}

fn run_beside_minio(script: &str) {
    if lacks(&[Need::LongRun, Need::Lab]) {
        return;
    }
    let Some((clients, minio)) = clients().zip(install("cli/tests/it/s3/install-minio")) else { return };
    let dir = tempfile::tempdir().unwrap();
    let lab = Lab::start(&free_name(), "10.1.0.0/24", 1, dir.path(), Path::new(PROGRAM)).unwrap();
    let python = clients.join("python");
    let script = Path::new(TEST_DIR).join(script);
    let arguments = [&python, &script, dir.path(), Path::new(PROGRAM), &minio].map(|it| it.to_str().unwrap());
    // One script imports the other, which would leave a cache in the source tree.
    let command = [&["env", "PYTHONDONTWRITEBYTECODE=1"][..], &arguments[..]].concat();
    lab.run_within(TIMEOUT, Host(1), &command).unwrap().ok();
}
