//! Takes the type that a caller expects out of an outcome.

use gossamer_proto::v1::{self, outcome};

/// The content of one kind of outcome.
pub(crate) trait Expected: Sized {
    /// For an outcome of another kind, returns what an error says about it.
    fn extract(outcome: outcome::Kind) -> Result<Self, &'static str>;
}

macro_rules! expected {
    ($($kind:ident($content:ty) => $otherwise:literal,)+) => {$(
        impl Expected for $content {
            fn extract(outcome: outcome::Kind) -> Result<Self, &'static str> {
                if let outcome::Kind::$kind(content) = outcome { Ok(content) } else { Err($otherwise) }
            }
        }
    )+};
}

expected! {
    Access(v1::AccessPage) => "no rows in the answer",
    Alerts(v1::AlertList) => "no receivers in the answer",
    Backups(v1::Backups) => "no jobs in the answer",
    Buckets(v1::BucketHistories) => "no buckets in the answer",
    Configured(v1::Configured) => "it was not set and did not fail",
    Deleted(v1::Deleted) => "it was not deleted and did not fail",
    FileSending(v1::FileSending) => "it was not copied and did not fail",
    HistoryChanged(v1::HistoryChanged) => "it was not changed and did not fail",
    HistoryPage(v1::HistoryPage) => "no listing in the answer",
    KeyChanged(v1::KeyChanged) => "it was not changed and did not fail",
    Keys(v1::Keys) => "no keys in the answer",
    Logins(v1::LoginList) => "no logins in the answer",
    LookedUp(Box<v1::LookedUp>) => "nothing was looked up",
    LostChunks(v1::LostChunks) => "no chunks in the answer",
    Marked(v1::Marked) => "no mark in the answer",
    Moment(v1::Moment) => "no moment in the answer",
    Mounts(v1::MountStates) => "no mounts in the answer",
    Neighbours(v1::Neighbours) => "no clusters in the answer",
    NodeRemoval(v1::NodeRemoval) => "it was not removed and did not fail",
    Notes(v1::Notes) => "no changes in the answer",
    Opened(v1::Opened) => "no ticket in the answer",
    Placed(v1::Placed) => "no placement in the answer",
    Provider(Box<v1::ProviderFound>) => "no provider in the answer",
    Published(v1::PublishedPage) => "no objects in the answer",
    QueueServers(v1::QueueServers) => "no queue servers in the answer",
    ReceiverTested(v1::ReceiverTested) => "no result in the answer",
    Reserved(v1::Reserved) => "nothing was reserved",
    Roots(v1::Roots) => "no roots in the answer",
    Settings(v1::SettingValues) => "no settings in the answer",
    Shares(Box<v1::ShareList>) => "no shares in the answer",
    SignInBegun(v1::SignInBegun) => "no URL in the answer",
    SignInFinished(v1::SignInFinished) => "no session in the answer",
    Snapshots(v1::FolderSnapshots) => "no snapshots in the answer",
    Subscribed(v1::Subscribed) => "it was not done and did not fail",
    Subscriptions(v1::Subscriptions) => "no hooks and mirrors in the answer",
    TokenRenewed(v1::TokenRenewed) => "it was not replaced and did not fail",
    Usages(v1::BucketUsages) => "no buckets in the answer",
    Written(v1::Written) => "it was not written and did not fail",
}
