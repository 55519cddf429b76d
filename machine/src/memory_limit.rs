//! Tells the operator which memory limit the buffers follow (ADR 166).

use gossamer_proto::budget::{AMPLE_LIMIT_BYTES, REFERENCE_LIMIT_BYTES};
use gossamer_world::cgroup::memory_limit;

/// Logs nothing if the limit changes nothing.
pub(crate) fn log_limit() {
    let Some(limit) = memory_limit().filter(|limit| *limit < AMPLE_LIMIT_BYTES) else { return };
    let limit_mib = limit >> 20;
    if limit < REFERENCE_LIMIT_BYTES {
        let advised_mib = REFERENCE_LIMIT_BYTES >> 20;
        tracing::warn!("the memory limit is only {limit_mib} MiB; heavy load needs {advised_mib} MiB");
    } else {
        tracing::info!("the buffers are sized for the memory limit of {limit_mib} MiB");
    }
}
