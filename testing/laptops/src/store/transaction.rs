//! A transaction in the modelled cluster: all conditions are checked, and then all changes share one index.

use gossamer_pair::{Attributes, Condition, Name, Transacted};

use super::Cluster;
use crate::content::Content;

#[derive(Clone, Default)]
pub(crate) struct Transaction {
    pub(super) conditions: Vec<(Name, Condition)>,
    pub(super) writes: Vec<(Name, Option<(Content, Attributes)>)>,
    /// Folders that hold no other names, each with its exceptions.
    pub(super) closed: Vec<(Name, Vec<Name>)>,
}

impl Transaction {
    pub(crate) fn apply(&self, cluster: &mut Cluster) -> Transacted {
        cluster.index += 1;
        let is_unmet = |(name, condition): &&(Name, Condition)| {
            let found = cluster.files.get(name.as_str());
            *condition != found.map_or(Condition::IfAbsent, |file| Condition::IfVersion(file.version))
        };
        let is_unexpected = |name: &&String| {
            let is_closed = self.closed.iter().any(|(folder, except)| {
                name.starts_with(folder.as_str())
                    && !except.iter().any(|start| name.starts_with(start.as_str()))
            });
            is_closed && !self.conditions.iter().any(|(named, _)| named.as_str() == *name)
        };
        let unmet = self.conditions.iter().find(is_unmet).map(|(name, _)| name.as_str());
        if let Some(name) = unmet.or_else(|| cluster.files.keys().find(is_unexpected).map(String::as_str)) {
            return Transacted::ConditionFailed { name: Name::parse(name).ok() };
        }
        self.writes.iter().for_each(|(name, file)| cluster.set(name.as_str(), *file));
        Transacted::Applied { version: cluster.index }
    }
}
