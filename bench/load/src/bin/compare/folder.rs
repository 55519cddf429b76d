//! Measures how long each store's own command takes for a folder of small files.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::Result;
use gossamer_load::command::output;
use gossamer_load::content::Noise;

use crate::system::gossamer;
use crate::work::Figure;

/// Number of files in each subfolder.
const FILES_PER_FOLDER: u64 = 100;
/// Options that give rclone the same concurrency as `gossamer put -r`. They also turn off requests that only double-check something.
const RCLONE_OPTIONS: [&str; 8] = [
    "copy",
    "--transfers=32",
    "--checkers=32",
    "--s3-no-check-bucket",
    "--s3-no-head",
    "--s3-no-head-object",
    "--config=/dev/null",
    "--s3-provider=Other",
];

/// The variables that tell rclone how to reach a store. `bench/peers` prints their values in this order.
const RCLONE_VARIABLES: [&str; 4] =
    ["RCLONE_S3_ENDPOINT", "RCLONE_S3_ACCESS_KEY_ID", "RCLONE_S3_SECRET_ACCESS_KEY", "RCLONE_S3_REGION"];

/// Measures files per second, into a store and out of it: with this build of Gossamer, or with rclone. The fetched files must
/// equal the stored ones.
pub(crate) fn measure(
    build: Option<&Path>,
    access: &str,
    scratch: &Path,
    count: u64,
) -> Result<Vec<(Figure, f64)>> {
    let (folder, fetched) = (create_folder(scratch, count)?, scratch.join("fetched"));
    let [put, get] = commands(build, access, &folder, &fetched);
    let speeds = vec![(Figure::Put, timed(put, count)?), (Figure::Get, timed(get, count)?)];
    output(Command::new("diff").args(["--recursive", "--brief"]).args([&folder, &fetched]))?;
    fs::remove_dir_all(&fetched)?;
    Ok(speeds)
}

/// Creates the folder, unless it exists already.
fn create_folder(scratch: &Path, count: u64) -> Result<PathBuf> {
    let folder = scratch.join("folder");
    if !folder.is_dir() {
        let noise = Noise::new();
        for number in 0..count {
            let within = folder.join((number / FILES_PER_FOLDER).to_string());
            fs::create_dir_all(&within)?;
            let size = rand::random_range(1 << 10..=16 << 10);
            fs::write(within.join(number.to_string()), noise.file(number, size).concat())?;
        }
    }
    Ok(folder)
}

/// The commands that store the folder and fetch it.
fn commands(build: Option<&Path>, access: &str, folder: &Path, fetched: &Path) -> [Command; 2] {
    if let Some(build) = build {
        let [mut put, mut get] = [(); 2].map(|()| gossamer(build, access));
        put.args(["put", "-r", "-q"]).arg(folder.join("")).arg("bench/folder/");
        get.args(["get", "-r", "-q", "bench/folder/"]).arg(fetched);
        return [put, get];
    }
    let [mut put, mut get] = [(); 2].map(|()| {
        let mut rclone = Command::new("rclone");
        rclone.args(RCLONE_OPTIONS).envs(RCLONE_VARIABLES.into_iter().zip(access.split(' ')));
        rclone
    });
    put.arg(folder).arg(":s3:bench/folder");
    get.arg(":s3:bench/folder").arg(fetched);
    [put, get]
}

fn timed(mut command: Command, count: u64) -> Result<f64> {
    let began = Instant::now();
    output(&mut command)?;
    Ok(count as f64 / began.elapsed().as_secs_f64())
}
