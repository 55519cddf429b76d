//! `gossamer relay`: lets MQTT clients in at a machine that stores no files.

use gossamer_machine::relay;
use tokio_util::sync::CancellationToken;

use super::client_of;
use super::signals::until_signal;
use crate::args::{Common, Relay};
use crate::failure::{Failure, REFUSED};
use crate::show::tell;
use crate::whereabouts::{self, ClusterAccess};

/// Runs until a signal, and stops as other servers do.
pub(super) async fn serve(common: &Common, relay: Relay) -> Result<(), Failure> {
    let shutdown = CancellationToken::new();
    let running = shutdown.clone().run_until_cancelled_owned(Box::pin(run(common, relay)));
    until_signal(async { running.await.unwrap_or(Ok(())) }, shutdown).await
}

async fn run(common: &Common, relay: Relay) -> Result<(), Failure> {
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    if trust.token().is_some_and(|token| token.client().is_none()) {
        let text = "with the cluster's token, clients without a password could do everything; give the relay a key of its own: \
                    gossamer key add NAME --topics FILTER";
        return Err(Failure::new(REFUSED, text));
    }
    if trust.token().is_some() && common.token_file.is_none() && common.given_token()?.is_none() {
        let text = "with your login, clients without a password would have your rights; give the relay a key of its own in \
                    GOSSAMER_TOKEN: gossamer key add NAME --topics FILTER";
        return Err(Failure::new(REFUSED, text));
    }
    let client = client_of(common, queues, trust.clone())?;
    whereabouts::keep_searching(common, &client, &trust);
    let bound = relay::bind(relay.listen).await?;
    tell!("MQTT on {}", bound.addr());
    relay::serve(bound, client, trust, relay.parent, relay.children).await;
    Ok(())
}
