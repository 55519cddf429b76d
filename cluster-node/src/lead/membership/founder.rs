//! The founder chose its own id, so it records in the log which folder has that id. No other folder can then claim to
//! have been that node, and the founder's own folder can prove it.

use bytes::Bytes;
use gossamer_proto::v1::{self, command};

use crate::lead::Lead;
use crate::raft::ProposeError;
use crate::storage::catalogue::FOUNDER;

/// Whether the log is known to contain the founder's row.
#[derive(Default)]
pub(super) struct Founder {
    noted: bool,
}

impl Founder {
    /// Proposes the founder's row if this node is the founder and the row is missing. Called before the voters change: while the founder is
    /// the only voter no other node can lead, so the row exists before another leader could need it.
    pub(super) async fn note(&mut self, lead: &Lead, term: u64) -> Result<(), ProposeError> {
        if self.noted || lead.node.raft.id() != FOUNDER {
            return Ok(());
        }
        let catalogue = lead.node.catalogue.clone();
        let members = lead.node.world.blocking.run(move || catalogue.members()).await;
        let members = members.map_err(|error| ProposeError::Refused(error.to_string()))?;
        if !members.iter().any(|(node, _)| *node == FOUNDER) {
            let storage_id = lead.reporter.latest().borrow().storage_id.clone();
            let kind = command::Kind::Admit(v1::Admit {
                storage_id,
                founder: true,
                capacity: lead.node.config.children,
                // The level may not have keys yet. The founder shows its key like every other member.
                machine_key: Bytes::new(),
            });
            lead.propose(kind, term).await?;
        }
        self.noted = true;
        Ok(())
    }
}
