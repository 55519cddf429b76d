//! Removes nodes from the cluster.

use gossamer_proto::limits::RPC;
use gossamer_proto::v1::{Code, Failure, NodeRemoval, RemoveNode, task};

use crate::Client;
use crate::kind::Kind;
use crate::retry::AskError;

/// The state of a node's removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Removal {
    /// The node is no longer a member, and can never become one again.
    Done {
        /// The node had been removed before.
        before: bool,
    },
    /// Nothing was done: fewer nodes would vote, and the caller did not agree to that.
    FewerVoters {
        /// Number of voters now.
        now: u64,
        /// Number of voters after the removal.
        then: u64,
    },
}

/// What became of the token that the machine of a removed node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exposure {
    /// There is none, or the cluster says nothing about it.
    None,
    /// The cluster has a new token, or soon will.
    Renewed,
    /// It is still valid. [`Client::renew_token`] replaces it.
    Lasts,
}

/// Why a node was not removed, or has not left yet.
#[derive(Debug, thiserror::Error)]
pub enum RemoveNodeError {
    /// No node has this id; the text lists the ids that exist.
    #[error("{0}")]
    NotFound(String),
    /// The cluster cannot do without the node.
    #[error("node {node} was not removed: {why}")]
    Refused {
        /// Its id.
        node: u64,
        /// The reason.
        why: String,
    },
    /// The node is marked as removed, but is still a member.
    #[error(
        "node {0} is marked as removed, and leaves as soon as the remaining nodes hold everything. This takes longer than \
         this command waits, but needs nothing from you: `gossamer nodes` shows when it is gone"
    )]
    Leaving(u64),
    /// The cluster did not answer, or answered with a failure.
    #[error(transparent)]
    Ask(AskError),
}

impl RemoveNodeError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            RemoveNodeError::NotFound(_) => Kind::NotFound,
            RemoveNodeError::Refused { .. } => Kind::Refused,
            RemoveNodeError::Leaving(_) => Kind::Unavailable,
            RemoveNodeError::Ask(error) => error.kind(),
        }
    }
}

impl Exposure {
    fn of(removal: &NodeRemoval) -> Self {
        match removal {
            NodeRemoval { token_renewed: true, .. } => Exposure::Renewed,
            NodeRemoval { token_exposed: true, .. } => Exposure::Lasts,
            _ => Exposure::None,
        }
    }
}

impl Client {
    /// Whether this client has a token or a key. A cluster that admits it without one has no token that a removal would replace.
    #[doc(hidden)]
    pub fn has_token(&self) -> bool {
        !self.0.channels.cluster().is_empty()
    }

    /// Removes a node for ever: it leaves the cluster, and its folder is not admitted again. A replica that holds
    /// everything takes the place of a voter. Without such a replica there will be fewer voters, which needs
    /// `fewer_voters`.
    ///
    /// Returns what became of the token, once the node has left. The removal is applied once, however often it is sent.
    pub async fn remove_node(
        &self,
        node: u64,
        fewer_voters: bool,
    ) -> Result<(Removal, Exposure), RemoveNodeError> {
        self.remove_as(RemoveNode { node, fewer_voters, ..RemoveNode::default() }).await
    }

    /// Switches away from the queue server on the machine of `node`. That server stops with the node, and by then a new connection to
    /// another one would need the new token.
    async fn leave_machine_of(&self, node: u64) {
        let Ok(Ok(description)) = tokio::time::timeout(RPC, self.0.queue_servers.reach()).await else {
            return;
        };
        let mut reports =
            description.nodes.iter().chain(&description.far).filter_map(|node| node.report.as_ref());
        if let Some(report) = reports.find(|report| report.id == node)
            && let Some((host, _)) = report.control_addr.rsplit_once(':')
        {
            self.0.queue_servers.leave_machine(host);
        }
    }

    /// Removes a node as [`Client::remove_node`] does. Within a second, the cluster then replaces its token as one that has
    /// [leaked](crate::Renewal::Leaked), even if the node was removed before.
    pub async fn remove_stolen_node(
        &self,
        node: u64,
        fewer_voters: bool,
    ) -> Result<Removal, RemoveNodeError> {
        let remove = RemoveNode { node, fewer_voters, stolen: true, ..RemoveNode::default() };
        Ok(self.remove_as(remove).await?.0)
    }

    async fn remove_as(&self, remove: RemoveNode) -> Result<(Removal, Exposure), RemoveNodeError> {
        let node = remove.node;
        let mut budget = self.budget(&*self.0.progress, format!("remove node {node}"));
        let operation = Some(self.operation(&mut budget).await.map_err(RemoveNodeError::Ask)?);
        let task = task::Kind::RemoveNode(RemoveNode { operation, ..remove });
        self.leave_machine_of(node).await;
        let (mut marked, mut has_reconnected) = (false, false);
        loop {
            match self.ask_for::<NodeRemoval>(task.clone(), &mut budget).await {
                Ok(removal @ NodeRemoval { gone: true, before, .. }) => {
                    return Ok((Removal::Done { before }, Exposure::of(&removal)));
                }
                // The replica that was to take its place is gone. The node still leaves, but later.
                Ok(NodeRemoval { fewer_voters: true, .. }) if marked => {
                    return Err(RemoveNodeError::Leaving(node));
                }
                Ok(NodeRemoval { fewer_voters: true, voters, voters_then, .. }) => {
                    return Ok((Removal::FewerVoters { now: voters, then: voters_then }, Exposure::None));
                }
                Ok(_) => marked = true,
                Err(AskError::Failure { failure, .. }) if failure.code() == Code::NotFound => {
                    return Err(RemoveNodeError::NotFound(failure.message));
                }
                Err(AskError::Failure { failure, .. }) if failure.code() == Code::Refused && !marked => {
                    // The connection has a former token, but this client may have the new one. Reading the settings makes it reconnect.
                    if failure.retry_after_ms > 0
                        && !std::mem::replace(&mut has_reconnected, true)
                        && self.settings().await.is_ok()
                    {
                        continue;
                    }
                    return Err(RemoveNodeError::Refused { node, why: failure.message });
                }
                // The cluster does not answer, but the node stays marked.
                Err(AskError::Unavailable { .. } | AskError::Unknown { .. } | AskError::Failure { .. })
                    if marked =>
                {
                    return Err(RemoveNodeError::Leaving(node));
                }
                Err(error) => return Err(RemoveNodeError::Ask(error)),
            }
            let why = Failure::new(Code::Unavailable, format!("node {node} to leave"));
            if budget.wait(&why).await.is_err() {
                return Err(RemoveNodeError::Leaving(node));
            }
        }
    }
}
