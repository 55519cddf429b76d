//! What the planner asks of a batch, and what a batch tells the planner.

use super::repository::Ending;
use super::row::{Agreed, Content, Here, Local, Synced, There};
use crate::{Action, Attributes, Condition, Hash, LocalFile, Name, Record, Side, Stamp, Trouble, Verb};

/// The next thing to do with a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The base describes both sides.
    Rest,
    /// Another name has to go first.
    Wait,
    /// A side is unknown.
    Skip(Trouble),
    /// Read the local file.
    Hash(LocalFile),
    /// Ask the store. A version below the one in the base shows that it has gone back in time.
    Stat {
        noted: Option<u64>,
    },
    /// The sides agree: write that into the base.
    Note(Option<Agreed>),
    Put {
        local: Local,
        attributes: Attributes,
        condition: Condition,
    },
    PutFolder,
    /// Delete a file or the record of a folder in the store.
    Delete {
        version: u64,
    },
    /// The file in the store makes way for a folder, or for a later version after a restore.
    SetAsideThere(Record),
    /// The file in the store is kept as a conflict copy, before an edit replaces it that may not have been made from it.
    CopyAsideThere(Record),
    /// The file was moved here, and edited in the store under the name of the source. That record is renamed.
    MoveEdit {
        record: Record,
        /// The local file, with the version that it had under its former name.
        base: Synced,
    },
    Fetch {
        record: Record,
        displaced: Option<Displaced>,
    },
    /// The content is the same: take the attributes of the store.
    Adopt {
        record: Record,
        file: LocalFile,
        /// As in [`Displaced`].
        own_bit: Option<bool>,
    },
    /// The file was edited here, and only its executable bit was changed in the store. It takes that bit before it is sent.
    AdoptBit {
        file: LocalFile,
        executable: bool,
        /// The former content, with the present version of the store.
        base: Synced,
    },
    MakeFolder {
        version: Option<u64>,
    },
    /// The local file goes, and nothing takes its place.
    Displace(Displaced),
    RemoveFolder,
}

/// A local file that has to leave its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Displaced {
    pub(crate) stamp: Stamp,
    pub(crate) hash: Hash,
    pub(crate) fate: Fate,
    /// The executable bit, if only the user has changed it. The file that takes the name keeps it.
    pub(crate) own_bit: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// The store has had this content, and somebody has replaced or deleted it.
    Trash,
    ConflictCopy,
    /// It has come from a backup, and the user wants what the store has.
    Rejected,
}

/// A step that a batch has claimed.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub(crate) name: Name,
    pub(crate) step: Step,
    /// For a put or a fetch: a file with the same content on the side that is written.
    pub(crate) source: Option<Box<Source>>,
    /// The store has content under a name that a journal of one of its files would have.
    pub(crate) has_stored_journal: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Source {
    pub(crate) name: Name,
    /// For a fetch, other content than that of the record is an edit, which follows its file.
    pub(crate) synced: Synced,
    /// It is to be deleted, so this is a rename. The task has claimed it too.
    pub(crate) is_leaving: bool,
}

/// What a batch has done or found out.
#[derive(Debug)]
pub(crate) enum Fact {
    Base(Name, Option<Agreed>),
    Here(Name, Here),
    /// The answer to [`Step::Stat`].
    Answered(Name, There),
    Wrote(Name, Record),
    Deleted(Name, u64),
    /// The disk has to be looked at.
    Touched(Name),
    /// The store has to be asked.
    Doubted(Name),
    Failed(Name, StepError),
    /// A folder was not removed, because it holds excluded names.
    Leftover(Name),
    /// A file in the trash, and the stamp under which it has the content that its name says, if that is certain.
    InTrash(Name, Option<Stamp>),
    LeftTrash(Name),
    Did(Action),
    /// The job of this repository has ended.
    Repository(Name, Ending),
}

/// Why a step was not finished.
#[derive(Clone, Debug)]
pub(crate) enum StepError {
    /// A side is not as the plan expected, or may not be.
    Changed,
    Trouble(Trouble),
}

impl Step {
    /// The side that it changes.
    pub(crate) fn side(&self) -> Option<Side> {
        match self {
            Step::Rest | Step::Wait | Step::Skip(_) | Step::Hash(_) | Step::Stat { .. } | Step::Note(_) => {
                None
            }
            Step::Put { .. }
            | Step::PutFolder
            | Step::Delete { .. }
            | Step::SetAsideThere(_)
            | Step::CopyAsideThere(_)
            | Step::MoveEdit { .. } => Some(Side::There),
            Step::Fetch { .. }
            | Step::Adopt { .. }
            | Step::AdoptBit { .. }
            | Step::MakeFolder { .. }
            | Step::Displace(_)
            | Step::RemoveFolder => Some(Side::Here),
        }
    }

    pub(crate) fn is_deletion(&self) -> bool {
        matches!(
            self,
            Step::Delete { .. } | Step::RemoveFolder | Step::Displace(Displaced { fate: Fate::Trash, .. })
        )
    }

    /// How much content it reads or sends.
    pub(crate) fn bytes(&self) -> u64 {
        match self {
            Step::Hash(file) | Step::Put { local: Local { file, .. }, .. } => file.stamp.size,
            Step::Fetch { record, displaced } => record.size.max(displaced.map_or(0, |old| old.stamp.size)),
            Step::Displace(old) => old.stamp.size,
            _ => 0,
        }
    }
}

impl Fact {
    pub(crate) fn did(side: Side, name: &Name, verb: Verb) -> Fact {
        Fact::Did(Action { side, name: name.clone(), verb })
    }

    /// Both sides have this file now.
    pub(crate) fn agree(name: &Name, synced: Synced) -> [Fact; 2] {
        [
            Fact::Base(name.clone(), Some(Agreed::File(synced))),
            Fact::Here(name.clone(), Here::File(synced.local())),
        ]
    }

    /// Neither side has this name now.
    pub(crate) fn forget(name: &Name) -> [Fact; 2] {
        [Fact::Base(name.clone(), None), Fact::Here(name.clone(), Here::Absent)]
    }
}

impl Task {
    pub(super) fn new(name: Name, step: Step, source: Option<Source>) -> Task {
        Task { name, step, source: source.map(Box::new), has_stored_journal: false }
    }

    /// The former name of a renamed file.
    pub(crate) fn leaving(&self) -> Option<&Source> {
        self.source.as_deref().filter(|source| source.is_leaving)
    }

    /// The names that it has claimed.
    pub(crate) fn names(&self) -> impl Iterator<Item = &Name> {
        std::iter::once(&self.name).chain(self.leaving().map(|source| &source.name))
    }

    /// What a batch would report if nothing went wrong, for a dry run. A step that only reads has to be run instead.
    pub(crate) fn predict(&self, name_copy: impl Fn(&Name, Hash) -> Name) -> Vec<Fact> {
        let name = &self.name;
        let mut facts = Vec::new();
        let written = |size: u64| match self.source.as_deref() {
            Some(source) if source.is_leaving => Verb::Move { from: source.name.clone() },
            source => Verb::Write { sent_bytes: if source.is_some() { 0 } else { size } },
        };
        let arrived = |record: Record| {
            let content = Content { hash: record.hash, is_racy: false };
            Fact::agree(name, Synced { version: record.version, file: LocalFile::unseen(record), content })
        };
        if let Step::Displace(old) | Step::Fetch { displaced: Some(old), .. } = &self.step
            && old.fate == Fate::ConflictCopy
        {
            let copy = name_copy(name, old.hash);
            let content = Some(Content { hash: old.hash, is_racy: false });
            let file = LocalFile { stamp: old.stamp, executable: None };
            facts.push(Fact::Here(copy.clone(), Here::File(Local { file, content })));
            facts.push(Fact::did(Side::Here, name, Verb::Conflict { copy }));
        }
        let verb = match self.step {
            Step::Rest | Step::Wait | Step::Skip(_) | Step::Hash(_) | Step::Stat { .. } => None,
            Step::Note(base) => {
                facts.push(Fact::Base(name.clone(), base));
                None
            }
            Step::Put { local, attributes, .. } => {
                let content = local
                    .content
                    .unwrap_or_else(|| Content { hash: Hash::of(name.as_str().as_bytes()), is_racy: false });
                let synced = Synced { version: PREDICTED_VERSION, file: local.file, content };
                facts.push(Fact::Wrote(name.clone(), synced.record(attributes)));
                facts.extend(Fact::agree(name, synced));
                facts.extend(
                    self.leaving().map(|source| Fact::Deleted(source.name.clone(), source.synced.version)),
                );
                Some(written(local.file.stamp.size))
            }
            Step::PutFolder => {
                facts.push(Fact::Wrote(name.clone(), Record::of_folder(PREDICTED_VERSION)));
                Some(written(0))
            }
            Step::Delete { version } => {
                facts.push(Fact::Deleted(name.clone(), version));
                Some(Verb::Delete)
            }
            Step::SetAsideThere(record) => {
                let copy = name_copy(name, record.hash);
                facts.push(Fact::Wrote(copy.clone(), Record { version: PREDICTED_VERSION, ..record }));
                facts.push(Fact::Deleted(name.clone(), record.version));
                Some(Verb::Conflict { copy })
            }
            Step::CopyAsideThere(record) => {
                let copy = name_copy(name, record.hash);
                facts.push(Fact::Wrote(copy.clone(), Record { version: PREDICTED_VERSION, ..record }));
                Some(Verb::Conflict { copy })
            }
            Step::MoveEdit { record, base } => {
                facts.push(Fact::Wrote(name.clone(), Record { version: PREDICTED_VERSION, ..record }));
                facts.push(Fact::Base(name.clone(), Some(Agreed::File(base))));
                facts.extend(self.leaving().map(|source| Fact::Deleted(source.name.clone(), record.version)));
                Some(written(0))
            }
            Step::Fetch { record, .. } => {
                facts.extend(arrived(record));
                let edit = self.leaving().filter(|source| source.synced.content.hash != record.hash);
                facts.extend(edit.map(|source| Fact::Here(name.clone(), Here::File(source.synced.local()))));
                facts.extend(self.leaving().into_iter().flat_map(|source| Fact::forget(&source.name)));
                Some(written(record.size))
            }
            Step::Adopt { record, .. } => {
                facts.extend(arrived(record));
                Some(written(0))
            }
            Step::AdoptBit { base, .. } => {
                facts.push(Fact::Base(name.clone(), Some(Agreed::File(base))));
                None
            }
            Step::MakeFolder { version } => {
                facts.push(Fact::Base(name.clone(), Some(Agreed::Folder(version))));
                facts.push(Fact::Here(name.clone(), Here::Folder));
                Some(written(0))
            }
            Step::Displace(Displaced { fate: Fate::Rejected, .. }) => {
                facts.extend(Fact::forget(name));
                Some(Verb::Delete)
            }
            Step::Displace(_) | Step::RemoveFolder => {
                facts.extend(Fact::forget(name));
                self.step.is_deletion().then_some(Verb::Delete)
            }
        };
        facts.extend(self.step.side().zip(verb).map(|(side, verb)| Fact::did(side, name, verb)));
        facts
    }
}

/// Later than any real version.
const PREDICTED_VERSION: u64 = u64::MAX / 2;
