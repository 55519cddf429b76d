//! What the planner asks for a repository, and what it is told.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::compare::Verdict;
use super::pruning::{PackLists, PackSearch};
use super::view::{Member, View};
use crate::base::Notes;
use crate::plan::row::Here;
use crate::plan::task::StepError;
use crate::plan::tree::Tree;
use crate::sets::git::{self, Role};
use crate::{Found, Hash, Name, Side, Stamp};

pub(crate) struct Job {
    pub(crate) repository: Name,
    pub(crate) work: Work,
}

pub(crate) enum Work {
    /// Read the digests of these files.
    Digest(Vec<(Member, Side)>),
    /// Read these pack lists.
    ReadPackLists(Vec<Member>, Side),
    /// Read the indexes of packs.
    SearchPacks(Vec<PackSearch>),
    /// Ask whether the cluster has transactions. Without them, the objects would be stored in vain.
    Probe,
    /// List the repository on the disk.
    Scan(Rc<KnownFolders>),
    Act(Box<Plan>),
    /// Report what acting would do, for a dry run.
    Predict(Verdict, Box<View>),
}

/// A change of one side, with all that it expects.
pub(crate) struct Plan {
    pub(crate) verdict: Verdict,
    pub(crate) view: View,
    /// It has agreed with the rows of `view`.
    pub(crate) scan: Scan,
    pub(crate) known: Rc<KnownFolders>,
    /// The records that are deleted after the state, with their versions.
    pub(crate) deletions: Vec<(Name, u64)>,
    /// With the journal for this change.
    pub(crate) notes: Notes,
}

/// How a job has ended.
#[derive(Debug)]
pub(crate) enum Ending {
    /// With the hash and the digest of each content.
    Digested(Vec<(Hash, Hash)>),
    ReadPackLists(PackLists),
    /// With the missing files that are packed.
    SearchedPacks(Vec<PackSearch>, BTreeSet<Name>),
    /// The cluster has transactions.
    Probed,
    Scanned(Scan),
    /// With the version of the last transaction.
    Sent(u64),
    /// With the digests of what has arrived.
    Received(Vec<(Hash, Hash)>),
    /// A conflict copy has these contents.
    Copied(Vec<(Name, Option<Hash>)>),
    Predicted,
    /// The store is not as the rows say.
    OutdatedThere,
    Failed(StepError),
}

/// Folders of objects that the rows describe, as long as they keep their stamps. Each has its subfolders.
pub(crate) type KnownFolders = BTreeMap<Name, (Stamp, Vec<Name>)>;

/// A repository on the disk. Git may have written objects that the system has not reported yet, so the rows alone would not do.
#[derive(Debug, Default)]
pub(crate) struct Scan {
    /// The folders of the state, and those of objects that are not known. Locks and private names are left out.
    pub(crate) folders: BTreeMap<Name, BTreeMap<Name, Found>>,
    /// The folders of objects among these that have been left alone for a while.
    pub(crate) settled: KnownFolders,
    pub(crate) locks: BTreeSet<Name>,
    /// Those among them that an unfinished job has left.
    pub(crate) own_locks: BTreeSet<Name>,
}

impl Scan {
    /// The names whose rows say something else.
    pub(super) fn list_outdated(&self, tree: &Tree) -> Vec<Name> {
        let mut outdated = Vec::new();
        for (folder, entries) in &self.folders {
            let rows = tree.list_children(folder).filter(|name| !entries.contains_key(name));
            for name in rows.chain(entries.keys().cloned()) {
                let is_expected = match (tree.row(name.as_str()).here, entries.get(&name), git::locate(&name))
                {
                    (_, _, Some((_, Role::Lock | Role::Private))) => true,
                    (Here::File(local), Some(found), _) => {
                        is_unchanged(&name, &Found::File(local.file), found)
                    }
                    (Here::Absent, None, _) | (Here::Folder, Some(Found::Folder), _) => true,
                    (here, found, _) => matches!(here, Here::Unknown(_)) && found.is_some(),
                };
                outdated.extend((!is_expected).then_some(name));
            }
        }
        outdated
    }

    /// Whether a later scan has found nothing new, apart from locks.
    pub(crate) fn is_confirmed_by(&self, later: &Scan) -> bool {
        later.folders.iter().all(|(folder, entries)| {
            self.folders.get(folder).is_some_and(|earlier| {
                earlier.keys().eq(entries.keys())
                    && earlier
                        .iter()
                        .zip(entries.values())
                        .all(|((name, old), new)| is_unchanged(name, old, new))
            })
        })
    }
}

/// Git sets the times of objects and shared indexes without changing them.
fn is_unchanged(name: &Name, old: &Found, new: &Found) -> bool {
    let is_immutable = || matches!(git::locate(name), Some((_, Role::Object))) || git::is_shared_index(name);
    match (old, new) {
        (Found::File(old), Found::File(new)) if is_immutable() => old.stamp.size == new.stamp.size,
        _ => old == new,
    }
}
