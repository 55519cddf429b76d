//! Calls the services that a machine serves at its node's port (ADR 160). This machine is called like any other.
//!
//! # Invariants
//! - Every call has a deadline.
//!
//! # What it does not guarantee
//! - Any check of rights. The calls carry the credentials of this machine, so the caller has to check the session first.

use std::time::Duration;

use gossamer_actions::health::Wording;
use gossamer_client::NodeChannel;
use gossamer_proto::v1::{Code, Failure};
use tonic::{Response, Status};

use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};

/// A running machine of the cluster.
pub(crate) struct Member {
    /// What messages call it.
    pub(crate) name: String,
    channel: NodeChannel,
}

impl Member {
    /// Finds the machine of `node`. Refuses at once if it is not running.
    pub(crate) async fn find(page: &Page, node: u64) -> Result<Self, Refusal> {
        let description = page.description().await?;
        let name = Wording::of(&description).label(node);
        let running = description.nodes.iter().chain(&description.far).filter(|state| state.connected);
        let Some(report) = running.flat_map(|state| &state.report).find(|report| report.id == node) else {
            return Err(unavailable(format!("{name} does not answer; switch it on, and try again")));
        };
        let channel = gossamer_client::open_node_channel(page.clients.member(), &description, report);
        let channel = channel.map_err(|error| unavailable(format!("{name} cannot be reached: {error}")))?;
        Ok(Member { name, channel })
    }

    /// Returns the channel for the client of a service.
    pub(crate) fn channel(&self) -> NodeChannel {
        self.channel.clone()
    }

    /// Waits for the answer to a call, for at most `timeout`.
    pub(crate) async fn call<T>(
        &self,
        timeout: Duration,
        call: impl Future<Output = Result<Response<T>, Status>>,
    ) -> Result<T, Refusal> {
        match tokio::time::timeout(timeout, call).await {
            Ok(answer) => answer.map(Response::into_inner).map_err(|status| self.explain(status)),
            Err(_) => Err(unavailable(format!("{} has not answered in time", self.name))),
        }
    }

    /// Returns the refusal for a call that has failed. A service fails with a [`Failure`], whose message is meant for the user.
    pub(crate) fn explain(&self, status: Status) -> Refusal {
        let name = &self.name;
        if status.code() == tonic::Code::Unimplemented {
            return Refusal::invalid(format!(
                "{name} does not offer this in the web UI; it needs the latest release of Gossamer, started with `gossamer up`"
            ));
        }
        let failure = Failure::from(status);
        match failure.code() {
            Code::Invalid | Code::Refused | Code::NoSpace => Refusal::invalid(failure.message),
            Code::NotFound => Refusal::missing(failure.message),
            Code::Condition => Refusal::new(RefusalKind::Exists, failure.message),
            Code::Full => Refusal::new(RefusalKind::Busy, failure.message),
            Code::Unknown => unavailable(format!("{name} cannot be reached: {}", failure.message)),
            _ => unavailable(failure.message),
        }
    }
}

fn unavailable(message: String) -> Refusal {
    Refusal::new(RefusalKind::Unavailable, message)
}
