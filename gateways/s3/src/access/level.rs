//! Keeps a policy out of a cluster until every machine understands it. The others would deny everything to its bucket or user.

use gossamer_client::Client;
use gossamer_proto::level;
use gossamer_proto::report::outage;

use crate::error::S3Error;

/// Fails unless the cluster has the level that a policy needs.
pub(crate) async fn require(client: &Client, needed: u32) -> Result<(), S3Error> {
    if needed <= level::OLDEST_SERVED {
        return Ok(());
    }
    let cluster = Box::pin(client.describe()).await?;
    let leader = outage::leader(&cluster).ok_or_else(|| S3Error::slow_down("the cluster has no leader"))?;
    if leader.level >= needed {
        return Ok(());
    }
    Err(S3Error::unsupported(&format!(
        "such conditions in policies below level {needed}, which requires {} on every machine",
        level::program(needed)
    )))
}
