//! Every public path of releases 0.1.0 and 0.2.0. The test is that this file compiles; nothing may be taken out of it. Variants and fields
//! are matched exhaustively, as users may do, so it also fails if a released type gets a new one.

#![allow(deprecated, unused_imports, reason = "the items are only named")]

use gossamer_client::*;

macro_rules! items {
    ($($($module:ident)::+ => $($item:ident)+;)+) => { $(const _: () = { use $($module)::+::{$($item),+}; };)+ };
}

macro_rules! members {
    ($($type:ty => $($member:ident)+;)+) => { const _: fn() = || { $($(let _ = <$type>::$member;)+)+ }; };
}

macro_rules! variants {
    ($($($type:ident)::+ => $($variant:ident)+;)+) => {
        $(const _: fn($($type)::+) = |value| {
            use $($type)::+ as Enum;
            match value { $(Enum::$variant { .. } => {})+ }
        };)+
    };
}

macro_rules! fields {
    ($($($type:ident)::+ => $($field:ident)+ $(| $private:tt)?;)+) => {
        $(const _: fn($($type)::+) = |$($type)::+ { $($field: _,)+ $($private)? }| {};)+
    };
}

items! {
    folders => Beside Entries Entry Leaves Sum Sums TakenError ancestors as_folder is_bucket last_part
        last_within;
    get => GetError Got Pieces;
    get::answer => OutOfRange body wanted;
    gossamer_client => AskError Attributes BytesSink BytesSource Change Changed Client Condition Config
        ConnectError CopyError DeleteError DescribeError DirectWriter Exposure FileSink FileSource GetError
        Got Held Holder Holding Info Joined KeyInfo Kind ListError Listing MarkError Modified Neighbour
        Neighbours NodeVerify Object ObjectOptions Progress PutError PutOptions Removal RemoveNodeError Sent
        SettingInfo SettingsError Silent Sink Source SourceError StatError Stored StreamSink StreamSource
        Subscription Survey Target VerifyError VerifyReport Watch WatchError What best_informed heard
        is_incomplete sync_disk;
    json => Event File NameKind YEAR_10000 any_time modified read_time time;
    kind => Kind;
    memory => Arriving Filling Memory Room Taken;
    parts => JoinError StoredSource Tree are_whole join list look_up remove sweep;
    progress => Progress Silent;
    put => Joined ObjectOptions PutError PutOptions Stored;
    recover => Holding Left Lost RecoverError;
    sink => BytesSink DirectWriter FileSink Held Sink StreamSink sync_disk;
    source => BytesSource FileSource Source SourceError StreamSource;
    topics => Brokers FROM Message Topics TopicsError;
    verify => MarkError NodeVerify VerifyError VerifyReport;
}

members! {
    StreamSink<tokio::io::Sink> => new;
    StreamSource<tokio::io::Empty> => new;
    AskError => kind;
    Attributes => of;
    BytesSink => into_bytes new;
    BytesSource => new;
    Change => name of_wire;
    Client => add_hook add_key add_login add_mirror check_free chunks_of configure configure_level
        configure_text copy delete delete_object describe end_key enter_folder epoch expel_node find_object
        get_bytes get_together grant_key has_folder holders keys learn left list list_objects login mark
        neighbours new next_page noted_changes object objects outcome_of pass ping put_bytes put_folder
        queue_servers reach read_range recover remove_node rename renew_token send_file settings stat
        stat_with_key subscriptions survey unsubscribe verify;
    Config => DEFAULT_QUEUE new;
    ConnectError => is_refusal;
    CopyError => kind;
    DeleteError => kind;
    DescribeError => kind;
    Exposure => Lasts None Renewed;
    FileSink => is_part new part_of remove_part without_sync write_at_once;
    FileSource => attributes open;
    GetError => kind;
    Info => is_executable is_folder modified of_listed of_record;
    Kind => exit_code;
    ListError => kind;
    Listing => is_page_done new next several skip;
    MarkError => kind;
    Modified => give is_same of_ms system_time;
    Neighbour => client of_wire;
    Neighbours => get is_own;
    Object => data;
    PutError => kind;
    RemoveNodeError => kind;
    SettingsError => kind;
    StatError => kind;
    VerifyError => kind;
    VerifyReport => is_clean;
    Watch => list listed new next;
    WatchError => kind;
    dyn DirectWriter => try_write;
    dyn Held => read;
    dyn Progress => moved total waiting;
    dyn Sink => begin direct_writer finish held is_positioned whole write;
    dyn Source => again check has_room length next object;
    folders::Beside => may_matter next;
    folders::Entries => found is_page_done new next skip;
    folders::Leaves => is_page_done new next;
    folders::Sum => file of;
    folders::Sums => count end new;
    folders::TakenError => kind;
    json::Event => changed listed listing none;
    json::NameKind => of;
    memory::Arriving => begin has_room new;
    memory::Filling => fill finish;
    memory::Memory => new room;
    memory::Room => take try_take;
    memory::Taken => hold;
    parts::JoinError => kind;
    parts::StoredSource => new within;
    parts::Tree => encode of_part update;
    recover::Left => lacks;
    recover::RecoverError => kind;
    topics::Brokers => connect new;
    topics::Topics => arrived new next publish subscribe unsubscribe;
    topics::TopicsError => kind;
}

variants! {
    AskError => Unavailable Unknown Failure Nonsense;
    Condition => IfAbsent IfVersion;
    ConnectError => Insecure Address Proof Unknown Key Guest TokenWanted Unencrypted Open Late Io Http
        Stranger;
    CopyError => Name NotFound Condition Ask;
    DeleteError => Name NotFound Condition Ask;
    GetError => Name NotFound Replaced Sink Ask;
    Holding => Whole Partly Behind Unknown Silent;
    Kind => Failed Usage NotFound Condition Unavailable Refused Unknown;
    ListError => Prefix Ask;
    PutError => Name TooLarge Source Changed Stream Condition NoSpace Ask;
    Removal => Done FewerVoters;
    RemoveNodeError => NotFound Refused Leaving Ask;
    SettingsError => Setting Ask;
    SourceError => Io Changed Stream;
    StatError => Name NotFound Ask;
    Target => Hook Mirror;
    WatchError => Prefix Compacted List Ask;
    What => Created Replaced Removed;
    folders::Entry => Folder File;
    folders::TakenError => Folder File Stat List;
    json::NameKind => Bucket Folder Name Total;
    parts::JoinError => Put Get Source Hash;
    topics::TopicsError => Unavailable Unconfirmed Denied Refused Rejected TooLong;
}

fields! {
    Attributes => modified executable;
    Change => index what;
    Changed => changes next;
    Config => world queues trust cluster session patience near progress own_threads duplicates;
    Got => info resumed_bytes;
    Holder => node holding;
    Info => name size version blake3 modified_ms attributes;
    Joined => size blake3 chunks;
    KeyInfo => name grants until_ms id | ..;
    Modified => seconds nanos;
    Neighbour => name cluster_id epoch queues age is_stale | ..;
    Neighbours => clusters registry problem;
    NodeVerify => node addr checked_chunks checked_bytes total_chunks digest bad done failure;
    Object => info given | ..;
    ObjectOptions => condition attributes operation;
    PutOptions => condition attributes;
    Sent => version size held_bytes;
    SettingInfo => key value text is_set;
    Stored => name version size blake3 modified_ms sent_bytes resumed_bytes;
    Subscription => number prefix target by index is_listing lag problem | ..;
    Survey => leaders_beside unencrypted_clients;
    VerifyReport => index nodes;
    folders::Sum => files bytes;
    json::Event => change | ..;
    recover::Holding => node addr committed last missing_chunks;
    recover::Left => nodes lost voters refusal | ..;
    recover::Lost => node addr confirmed;
    topics::Message => topic payload from is_kept lost;
}

/// Methods with `impl` arguments can be named only by calling them.
const _: fn(&Client, Joined) = |client, joined| {
    let source = || BytesSource::new(Bytes::new());
    drop(client.get("", &mut BytesSink::new(0), &Silent));
    drop(client.put("", source(), PutOptions::default(), &Silent));
    drop(client.put_object("", source(), ObjectOptions::default()));
    drop(client.put_joined("", joined, source(), ObjectOptions::default()));
    client.search_with(|| Box::pin(async { Ok(Vec::new()) }));
};

/// What those programs had to take from other crates to make a client.
const _: fn(gossamer_proto::token::Token) -> [Config; 4] = |token| {
    use gossamer_proto::trust::Trust;
    [Trust::Loopback, Trust::Insecure, Trust::Token(token.clone()), Trust::Cluster(token.into())]
        .map(|trust| Config { trust, ..Config::new(gossamer_world::World::real(), Vec::new()) })
};
