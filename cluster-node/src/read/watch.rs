//! Tickets to follow the changes of files.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::name;
use gossamer_proto::v1::{self, Code, outcome};

use super::serve::Server;
use crate::data::ticket::Grant;
use crate::steal::Answer;
use crate::steal::answer::definite;

impl Server {
    /// Returns a ticket if this node has all changes that the client does not know. The caller has passed a read barrier, so every entry
    /// that the client can know is applied here.
    pub(super) fn watch(&self, watch: &v1::Watch) -> Answer {
        if let Err(error) = name::check_prefix(&watch.prefix) {
            return definite(Code::Invalid, error);
        }
        let applied = self.node.catalogue.applied().at.map_or(0, |at| at.index);
        let has_all = watch.after.is_none_or(|after| after <= applied && self.node.changes.reaches(after));
        let prefix = Hash::of(watch.prefix.as_bytes());
        let ticket = if has_all { self.node.tickets.issue(&Grant::Watch { prefix }) } else { Bytes::new() };
        let data_addr = self.node.own_address.data();
        Answer::Done(outcome::Kind::Watching(v1::Watching { ticket, data_addr, applied }))
    }
}
