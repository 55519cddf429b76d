//! Work that no call waits for. Each kind has a task of its own, so that a long one delays no other.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::content::reserve::Reserver;
use crate::content::saves::Finisher;
use crate::names::budget::trim_names;
use crate::names::find::Freshness;
use crate::state::FileSystem;
use crate::{Access, drops};

const INTERVAL: Duration = Duration::from_millis(500);
/// Leaves ten seconds for the commit, of the thirty that are promised.
const MAX_DRAFT_AGE: Duration = Duration::from_secs(20);
/// The people of a share expect to see each other's writes to open files, such as the name that Word writes into its owner file.
const SHARE_IDLE_TIME: Duration = Duration::from_millis(500);
/// How long a file has to be closed before its patches are merged.
const MERGE_DELAY: Duration = Duration::from_secs(10);

pub(crate) fn start(fs: &Arc<FileSystem>) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(repeat(fs.clone(), async |fs| {
        // Calls report the errors.
        let _ = fs.catch_up(Freshness::Recent).await;
        trim_names(&fs);
    }));
    tasks.spawn(repeat(fs.clone(), async |fs| fs.start_commits(MAX_DRAFT_AGE)));
    tasks.spawn(repeat(fs.clone(), async |fs| Finisher(&fs).start_settled()));
    tasks.spawn(repeat(fs.clone(), async |fs| fs.merge_patches(MERGE_DELAY).await));
    tasks.spawn(repeat(fs.clone(), async |fs| fs.tend_leases().await));
    tasks.spawn(repeat(fs.clone(), async |fs| Reserver(&fs).return_surplus().await));
    if matches!(fs.config.access, Access::Within(_)) {
        tasks.spawn(repeat(fs.clone(), async |fs| fs.start_idle_commits(SHARE_IDLE_TIME)));
        tasks.spawn(repeat(fs.clone(), async |fs| drops::forget_unused(&mut fs.state())));
    }
    tasks
}

async fn repeat<F: Future<Output = ()>>(fs: Arc<FileSystem>, work: impl Fn(Arc<FileSystem>) -> F) {
    loop {
        Box::pin(work(fs.clone())).await;
        tokio::time::sleep(INTERVAL).await;
    }
}
