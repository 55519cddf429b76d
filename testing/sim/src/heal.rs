//! Checks what must hold once all faults are over: the cluster works, and all nodes hold the same data.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use gossamer_client::Client;
use gossamer_history::{Call, Condition, Return};
use gossamer_proto::v1::NodeReport;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use tokio::time::Instant;

use crate::faults::lasting::LastingFault;
use crate::faults::members::Removals;
use crate::ledger::Ledger;
use crate::mounts;
use crate::setup::Setup;
use crate::transactions::Transactor;
use crate::workload::{NAMES, Phase, RunState, perform};
use crate::{snapshots, spread, takeover};

/// The cluster must have formed within this simulated time.
const FORMATION_TIMEOUT: Duration = Duration::from_secs(30);
/// Every name must have been written and read again within this simulated time.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(10);
/// The whole cluster must have recovered within this simulated time.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// The shortest scrub interval that can be set, milliseconds.
const SCRUB_INTERVAL_MS: u64 = 1000;
/// Interval between two checks.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Starts the clients' work when the cluster has formed, and judges the cluster when the faults are over.
pub async fn judge(
    client: Client,
    setup: &Setup,
    removals: &Removals,
    lasting: &LastingFault,
    ledger: &Ledger,
    state: Rc<RunState>,
) -> Result<()> {
    let nodes = setup.nodes;
    tokio::time::timeout(FORMATION_TIMEOUT, wait_until_formed(&client, nodes))
        .await
        .map_err(|_| anyhow::anyhow!("no cluster of {nodes} voters within {FORMATION_TIMEOUT:?}"))?;
    if setup.scrubs {
        client.configure("scrub-every", SCRUB_INTERVAL_MS).await?;
    }
    if setup.spread.is_some() {
        spread::begin(&client, setup).await?;
    }
    state.phase.set(Phase::Working);
    if let Some(seed) = setup.spread {
        spread::administer(&client, setup, &state, SmallRng::seed_from_u64(seed)).await;
        spread::end_drains(&client, Instant::now() + RECOVERY_TIMEOUT).await?;
    }
    state.reaches(Phase::Repaired).await;
    // A node checks its free space ten times a second, so for that long it may still refuse writes because of a full disk.
    tokio::time::sleep(POLL_INTERVAL).await;
    let until = Instant::now() + RECOVERY_TIMEOUT;
    let service_deadline = Instant::now() + SERVICE_TIMEOUT;
    for name in NAMES {
        let put = Call::Put { value: state.value(), condition: Condition::None };
        let outcome = perform(&client, &state, name, put).await;
        ensure!(matches!(outcome, Return::Written(_)), "after the faults, a put of {name} gives {outcome:?}");
        let outcome = perform(&client, &state, name, Call::Get).await;
        // The clients are still finishing their last operations, one of which may have deleted the name.
        let answered = matches!(outcome, Return::Found { .. } | Return::Nothing);
        ensure!(answered, "after the faults, a get of {name} gives {outcome:?}");
    }
    ensure!(
        Instant::now() < service_deadline,
        "not every name was written and read within {SERVICE_TIMEOUT:?} after the faults"
    );
    while state.working.get() > 0 || !removals.is_empty() {
        ensure!(Instant::now() < until, "{} clients are stuck", state.working.get());
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    if setup.has_transactions {
        Transactor::new(client.clone(), state.clone(), setup).check().await?;
    }
    wait_until_equal(&client, setup.nodes + setup.spares, until).await?;
    if setup.spread.is_some() || setup.arbiter {
        spread::wait_until_dropped(&client, until).await?;
    }
    let description = client.describe().await?;
    if description.nodes.iter().filter_map(|node| node.report.as_ref()).any(|report| report.bad_found > 0) {
        state.counter.happened("damage found by a node");
    }
    mounts::check(&client, &state, setup.collect_every).await?;
    lasting.check(&client, &state.counter).await?;
    wait_until_equal(&client, setup.nodes + setup.spares, Instant::now() + RECOVERY_TIMEOUT).await?;
    snapshots::check(&client, ledger, &state).await?;
    if setup.nodes == 2 && setup.spares == 0 {
        takeover::check(&client, ledger, &state, SmallRng::seed_from_u64(lasting.seed())).await?;
    }
    state.phase.set(Phase::Over);
    Ok(())
}

async fn wait_until_formed(client: &Client, nodes: usize) {
    let is_formed = |leader: &NodeReport| match nodes {
        2 => leader.paired_partner().is_some(),
        _ => leader.voters.len() == nodes && !leader.joint,
    };
    loop {
        if let Ok(description) = client.describe().await {
            let leads =
                description.nodes.iter().filter_map(|node| node.report.as_ref()).find(|it| it.leading);
            if leads.is_some_and(is_formed) {
                return;
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until every node has every chunk. Fails at once if catalogues differ at the same index, because that never goes away.
async fn wait_until_equal(client: &Client, nodes: usize, until: Instant) -> Result<()> {
    loop {
        let report = client.verify(&mut |_| {}).await?;
        let digests: Vec<_> = report.nodes.iter().filter(|node| node.done).map(|node| &node.digest).collect();
        ensure!(digests.iter().all(|digest| *digest == digests[0]), "catalogues differ: {:?}", report.nodes);
        let is_healthy = |node: &gossamer_client::NodeVerify| node.done && node.bad.is_empty();
        if report.nodes.len() == nodes && report.nodes.iter().all(is_healthy) {
            return Ok(());
        }
        if Instant::now() > until {
            bail!("not all nodes are well after {RECOVERY_TIMEOUT:?}: {:?}", report.nodes);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
