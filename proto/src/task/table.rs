//! Every kind of task, declared once: its queue, whether it has an operation, and who may have it carried out, and when.
//!
//! # Invariants
//! - A task without a row does not compile, and neither does a row without an arm in the node that serves its queue.
//!
//! # What it does not guarantee
//! - A [`Need`] is what a node checks before it begins. Apply checks the rights again, and reads leave out what a key may not see.

use std::fmt;

use Audience::{AlsoGuests, NoGuests};
use Availability::{AfterRestore, DuringRestore};

use crate::limits::NAME_BYTES;
use crate::name::internal;
use crate::rights::{EVERYTHING, Rights, to_write};
use crate::subscription;
use crate::v1::task::Kind;
use crate::v1::{self, Operation, Queue, backup_change};

/// On which terms a task is carried out.
#[derive(Debug)]
pub struct Terms<'a> {
    /// Whether guests may submit it.
    pub audience: Audience,
    /// Whether it is carried out while a restore is still reading chunks.
    pub availability: Availability,
    /// What a requester without the token needs for it.
    pub need: Need<'a>,
}

/// Guests are clients of other clusters. They may use files, but may not manage the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// Guests too, as far as their rights go.
    AlsoGuests,
    /// Only the cluster's own clients.
    NoGuests,
}

/// During a restore, files would look damaged, and `verify --drop-lost` would give them up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Availability {
    /// It is needed to set up machines.
    DuringRestore,
    /// It is refused until the restore has ended.
    AfterRestore,
}

/// What a requester has to have.
#[derive(Debug)]
pub enum Need<'a> {
    /// Nothing in advance. Each name or put in the task is judged when its turn comes.
    Nothing,
    /// The token of the cluster.
    Token,
    /// The token, or to be an administrator.
    Administrator,
    /// These rights for this name or folder.
    Rights(Rights, &'a str),
    /// The right to read some name with this prefix.
    Prefix(&'a str),
    /// The rights for both ends of a copy or move.
    Copy(&'a v1::Copy),
    /// Whatever this change of a mount needs.
    Mount(&'a v1::ChangeMount),
    /// Whatever this change of history needs.
    History(&'a v1::ChangeHistory),
    /// Whatever this change of a key needs.
    Key(&'a v1::ChangeKey),
    /// Whatever this change of a hook or mirror needs.
    Subscription(&'a v1::ChangeSubscription),
}

/// Turns the table into exhaustive matches. A plain `match` could not both borrow the names of a task and lend out its operation.
macro_rules! declare_tasks {
    (@Operation $task:ident) => { $task.operation.as_mut() };
    (@NoOperation $task:ident) => { None };
    ($(
        $(#[$doc:meta])*
        $queue:ident as $pattern:ident {
            $($kind:ident($task:pat) => $operation:ident, $audience:expr, $availability:expr, $need:expr;)+
        }
    )+) => {
        impl Kind {
            /// The queue to which the task is submitted.
            pub fn queue(&self) -> Queue {
                match self {
                    $($(Kind::$kind(_))|+ => Queue::$queue,)+
                }
            }

            /// The name of this kind, for logs.
            pub fn name(&self) -> &'static str {
                match self {
                    $($(Kind::$kind(_) => stringify!($kind),)+)+
                }
            }

            /// On which terms the task is carried out.
            pub fn terms(&self) -> Terms<'_> {
                match self {
                    $($(Kind::$kind($task) => Terms { audience: $audience, availability: $availability, need: $need },)+)+
                }
            }

            /// The name under which a change is applied once, however often it is sent. `None` if the task has none.
            pub fn operation_mut(&mut self) -> Option<&mut Operation> {
                match self {
                    $($(Kind::$kind(_task) => declare_tasks!(@$operation _task),)+)+
                }
            }
        }

        $(
            $(#[$doc])*
            #[macro_export]
            macro_rules! $pattern {
                () => { $($crate::v1::task::Kind::$kind(_))|+ };
            }
        )+
    };
}

declare_tasks! {
    /// A pattern for all tasks of the leader queue. Unlike `_`, it keeps a `match` over the other tasks exhaustive.
    LeaderQueue as leader_tasks {
        OpenWrite(task)          => NoOperation, AlsoGuests, AfterRestore,  Need::Rights(to_write(&task.name), &task.name);
        Put(task)                => Operation,   AlsoGuests, AfterRestore,  Need::Rights(to_write(&task.name), &task.name);
        PutMany(_)               => NoOperation, AlsoGuests, AfterRestore,  Need::Nothing;
        CommitWrite(task)        => Operation,   AlsoGuests, AfterRestore,  Need::Rights(to_write(&task.name), &task.name);
        Transact(_)              => Operation,   AlsoGuests, AfterRestore,  Need::Nothing;
        Delete(task)             => Operation,   AlsoGuests, AfterRestore,  Need::Rights(to_write(&task.name), &task.name);
        Copy(task)               => Operation,   AlsoGuests, AfterRestore,  Need::Copy(task);
        SendFile(_)              => NoOperation, AlsoGuests, AfterRestore,  need_all_files();
        Ping(_)                  => NoOperation, AlsoGuests, DuringRestore, Need::Nothing;
        ReadSubscriptions(_)     => NoOperation, AlsoGuests, DuringRestore, Need::Nothing;
        ChangeSubscription(task) => Operation,   NoGuests,   AfterRestore,  Need::Subscription(task);
        ChangeHistory(task)      => Operation,   NoGuests,   AfterRestore,  Need::History(task);
        ChangeMount(task)        => Operation,   NoGuests,   AfterRestore,  Need::Mount(task);
        RenewMount(_)            => NoOperation, NoGuests,   AfterRestore,  Need::Nothing;
        ReadMounts(_)            => NoOperation, NoGuests,   AfterRestore,  Need::Nothing;
        HandOver(task)           => NoOperation, NoGuests,   AfterRestore,  Need::Rights(Rights::OWN, &task.folder);
        ReportSmb(_)             => NoOperation, NoGuests,   AfterRestore,  Need::Token;
        ReadShares(_)            => NoOperation, NoGuests,   AfterRestore,  Need::Nothing;
        ChangeKey(task)          => Operation,   NoGuests,   DuringRestore, Need::Key(task);
        Mark(_)                  => NoOperation, NoGuests,   AfterRestore,  Need::Token;
        ListLost(_)              => NoOperation, NoGuests,   AfterRestore,  Need::Token;
        Join(_)                  => NoOperation, NoGuests,   DuringRestore, Need::Token;
        DrainNode(_)             => NoOperation, NoGuests,   DuringRestore, Need::Token;
        RemoveNode(_)            => Operation,   NoGuests,   DuringRestore, Need::Token;
        Configure(_)             => Operation,   NoGuests,   DuringRestore, Need::Administrator;
        RenewToken(_)            => Operation,   NoGuests,   DuringRestore, Need::Token;
        ReadQueueServers(_)      => NoOperation, NoGuests,   DuringRestore, Need::Token;
        ChangeAlerts(_)          => Operation,   NoGuests,   AfterRestore,  Need::Administrator;
        ReadAlerts(_)            => NoOperation, NoGuests,   AfterRestore,  Need::Administrator;
        TestReceiver(_)          => NoOperation, NoGuests,   AfterRestore,  Need::Administrator;
        BeginSignIn(_)           => NoOperation, NoGuests,   AfterRestore,  Need::Token;
        FinishSignIn(_)          => NoOperation, NoGuests,   AfterRestore,  Need::Token;
        ChangeRoots(_)           => Operation,   NoGuests,   DuringRestore, Need::Token;
        ChangeBackup(task)       => Operation,   NoGuests,   classify_backup(task), Need::Token;
    }

    /// A pattern for all tasks of the read queue. Unlike `_`, it keeps a `match` over the other tasks exhaustive.
    ReadQueue as read_tasks {
        Read(task)               => NoOperation, AlsoGuests, AfterRestore,  Need::Rights(Rights::READ, &task.name);
        ReadMany(_)              => NoOperation, AlsoGuests, AfterRestore,  Need::Nothing;
        Serve(_)                 => NoOperation, AlsoGuests, AfterRestore,  Need::Nothing;
        List(task)               => NoOperation, AlsoGuests, AfterRestore,  Need::Prefix(&task.prefix);
        Watch(task)              => NoOperation, AlsoGuests, AfterRestore,  Need::Prefix(&task.prefix);
        LookUp(task)             => NoOperation, NoGuests,   AfterRestore,  Need::Prefix(&task.folder);
        ReadPast(_)              => NoOperation, NoGuests,   AfterRestore,  Need::Nothing;
        ReadHistory(_)           => NoOperation, NoGuests,   DuringRestore, Need::Nothing;
        ReadPublished(task)      => NoOperation, NoGuests,   AfterRestore,  need_folder_of(&task.prefix);
        ReadAccess(_)            => NoOperation, NoGuests,   AfterRestore,  Need::Nothing;
        ReadProvider(_)          => NoOperation, NoGuests,   AfterRestore,  Need::Nothing;
        ReadKeys(_)              => NoOperation, NoGuests,   DuringRestore, Need::Nothing;
        ReadLogins(_)            => NoOperation, NoGuests,   DuringRestore, Need::Nothing;
        ReadRoots(_)             => NoOperation, NoGuests,   DuringRestore, Need::Nothing;
        ReadNotes(_)             => NoOperation, NoGuests,   DuringRestore, Need::Rights(Rights::OWN, EVERYTHING);
        ReadNeighbours(_)        => NoOperation, NoGuests,   DuringRestore, need_all_files();
        ReadSettings(_)          => NoOperation, NoGuests,   DuringRestore, Need::Administrator;
        ReadBackups(_)           => NoOperation, NoGuests,   DuringRestore, Need::Token;
    }
}

impl Kind {
    /// Whether the task normally takes seconds, so that it is not logged as slow.
    pub fn is_long(&self) -> bool {
        matches!(
            self,
            Kind::SendFile(_)
                | Kind::Ping(_)
                | Kind::TestReceiver(_)
                | Kind::BeginSignIn(_)
                | Kind::FinishSignIn(_)
                | Kind::RemoveNode(_)
                | Kind::ListLost(_)
        )
    }
}

/// Shows the kind of a task and the name that it is about, for logs.
impl fmt::Display for Kind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject: &str = match (self, self.terms().need) {
            (Kind::Serve(serve), _) => &serve.name,
            (_, Need::Rights(_, name) | Need::Prefix(name)) => name,
            (_, Need::Copy(copy)) => &copy.to,
            _ => "",
        };
        let subject = internal::owner(subject);
        // The name has not been validated yet.
        let subject = &subject[..subject.floor_char_boundary(NAME_BYTES)];
        if subject.is_empty() {
            out.write_str(self.name())
        } else {
            write!(out, "{} {subject:?}", self.name())
        }
    }
}

/// Another cluster cannot tell the clients of this one apart.
fn need_all_files() -> Need<'static> {
    Need::Rights(Rights::READ | Rights::WRITE, EVERYTHING)
}

/// Names that merely begin like an owned file are not owned.
fn need_folder_of(prefix: &str) -> Need<'_> {
    Need::Rights(Rights::OWN, subscription::scope(internal::owner(prefix)))
}

/// The end of a restore is itself a change of the backups.
fn classify_backup(task: &v1::ChangeBackup) -> Availability {
    let is_about_job =
        |change: &v1::BackupChange| !matches!(change.kind, Some(backup_change::Kind::IsFilling(_)));
    if task.change.as_ref().is_some_and(is_about_job) { AfterRestore } else { DuringRestore }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encodes a field that holds a message.
    fn encode_field(number: u32, message: &[u8]) -> Vec<u8> {
        let mut encoded = Vec::new();
        prost::encoding::bytes::encode(number, &message.to_vec(), &mut encoded);
        encoded
    }

    /// A task of each kind that the protocol has, with this content if it fits.
    fn make_all(content: &[u8]) -> impl Iterator<Item = Kind> {
        (1..700).filter_map(|kind| crate::task::decode(&encode_field(kind, content)[..]).ok())
    }

    fn name_all(is_chosen: impl Fn(&Kind) -> bool) -> String {
        let name = |task| format!("{task:?}").split('(').next().unwrap().to_owned();
        let mut names: Vec<String> = make_all(&[]).filter(is_chosen).map(name).collect();
        names.sort();
        names.join(" ")
    }

    /// Released programs rely on the queues, and a slip in another column would open the cluster to guests or keys.
    #[test]
    fn recorded_answers() {
        assert_eq!(
            name_all(|task| task.queue() == Queue::ReadQueue),
            "List LookUp Read ReadAccess ReadBackups ReadHistory ReadKeys ReadLogins ReadMany ReadNeighbours ReadNotes \
             ReadPast ReadProvider ReadPublished ReadRoots ReadSettings Serve Watch"
        );
        assert_eq!(
            name_all(|task| task.terms().audience == AlsoGuests),
            "CommitWrite Copy Delete List OpenWrite Ping Put PutMany Read ReadMany ReadSubscriptions \
             SendFile Serve Transact Watch"
        );
        assert_eq!(
            name_all(|task| task.terms().availability == DuringRestore),
            "ChangeBackup ChangeKey ChangeRoots Configure DrainNode Join Ping ReadBackups \
             ReadHistory ReadKeys ReadLogins ReadNeighbours ReadNotes ReadQueueServers ReadRoots \
             ReadSettings ReadSubscriptions RemoveNode RenewToken"
        );
        assert_eq!(
            name_all(|task| matches!(task.terms().need, Need::Token)),
            "BeginSignIn ChangeBackup ChangeRoots DrainNode FinishSignIn Join ListLost Mark ReadBackups ReadQueueServers \
             RemoveNode RenewToken ReportSmb"
        );
        assert_eq!(
            name_all(|task| matches!(task.terms().need, Need::Administrator)),
            "ChangeAlerts Configure ReadAlerts ReadSettings TestReceiver"
        );
        assert_eq!(
            name_all(|task| matches!(task.terms().need, Need::Nothing)),
            "Ping PutMany ReadAccess ReadHistory ReadKeys ReadLogins ReadMany ReadMounts ReadPast ReadProvider ReadRoots \
             ReadShares ReadSubscriptions RenewMount Serve Transact"
        );
    }

    /// During a restore, only its end is noted among the backups.
    #[test]
    fn end_of_a_restore() {
        let time = |kind| {
            let change = Some(v1::BackupChange { kind: Some(kind), ..Default::default() });
            Kind::ChangeBackup(v1::ChangeBackup { change, operation: None }).terms().availability
        };
        assert_eq!(time(backup_change::Kind::IsFilling(false)), DuringRestore);
        assert_eq!(time(backup_change::Kind::RestoredMs(1)), AfterRestore);
    }

    /// Wherever the protocol has an operation, it is found. Otherwise the leader would leave in it the requester that the client wrote.
    #[test]
    fn every_operation_is_found() {
        let mut found = 0;
        for field in 1..200 {
            for mut task in make_all(&encode_field(field, &[])) {
                let has_operation = format!("{task:?}").contains("operation: Some");
                assert_eq!(task.operation_mut().is_some(), has_operation, "{task:?}");
                found += usize::from(has_operation);
            }
        }
        assert_eq!(found, 15);
    }
}
