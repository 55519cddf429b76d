//! Every limit of the system, with its unit and its reason. Relations between limits are checked at compile time.
//!
//! Under a memory limit, a machine takes the sizes of its largest buffers from [`budget`](crate::budget) instead.

use std::time::Duration;

/// Largest chunk in bytes: big enough that one hash, one index row and one header are cheap, small enough to resend, to hold in memory by
/// the dozen, and to spread a file over nodes.
pub const CHUNK_BYTES: usize = 1 << 20;
/// Largest file in bytes that travels through the queue and the log. For larger files, one extra round trip costs less than carrying the
/// bytes through queue, leader and log.
pub const INLINE_BYTES: usize = 64 << 10;
/// Maximum number of hashes in a commit itself; a longer list is stored as chunks. 32 KiB of hashes keep the record small.
pub const HASHES_INLINE: usize = 1024;
/// Hashes in one full chunk of a hash list.
pub const HASHES_PER_CHUNK: usize = CHUNK_BYTES / 32;
/// Largest file in bytes: the hashes of all its list chunks fit into one commit.
pub const FILE_BYTES: u64 = (HASHES_INLINE * HASHES_PER_CHUNK) as u64 * CHUNK_BYTES as u64;
/// Chunks in one part of a read: 8 MiB, so that a file of 64 MiB already keeps eight nodes busy.
pub const PART_CHUNKS: usize = 8;
/// Small files that are read with one request: for a single small file, the request is most of the work.
pub const READ_TOGETHER: usize = 32;
/// Bytes of the small files that are read with one request. The answer is then in transit for a few milliseconds, like the answers to other
/// reads.
pub const READ_TOGETHER_BYTES: usize = 512 << 10;
/// Small files that are stored with one request.
pub const PUT_TOGETHER: usize = 32;
/// Bytes of the puts in one request: no more than a single put can have, so that the bounds on the memory of requests hold.
pub const PUT_TOGETHER_BYTES: usize = INLINE_BYTES + OBJECT_BYTES;
/// Parts of one transaction: as many as the names that one entry moves. Apply checks it, so another value needs a new level.
pub const TRANSACTION_PARTS: usize = 10_000;
/// Conditions on folders in one transaction, each of which may make apply read all of its names. Another value needs a new level.
pub const TRANSACTION_FOLDERS: usize = 64;
/// Bytes of an encoded transaction: as many as a full batch has, so that it delays other writes no longer.
pub const TRANSACTION_BYTES: usize = APPEND_BYTES;
/// Bytes of the records that one transaction replaces or deletes: those of about 500 GiB of content. Another value needs a new level.
pub const TRANSACTION_RECORD_BYTES: usize = 16 << 20;
/// Hashes in one request that asks which chunks a node holds.
pub const HAVE_HASHES: usize = 1024;
/// Chunks that a data port accepts in one request. Requests for more than [`PART_CHUNKS`] are for nodes that lack many small chunks, and
/// are sent only to nodes that say that they accept them.
pub const QUESTION_CHUNKS: usize = HAVE_HASHES;
/// Bytes of small chunks that a node requests together when it lacks them: some milliseconds on a quick link.
pub const FETCH_BYTES: usize = 1 << 20;

/// Longest name (bucket, slash and key), in bytes.
pub const NAME_BYTES: usize = 1024;
/// Names in one page of a listing: about 100 KiB on the wire.
pub const LIST_PAGE: usize = 1000;
/// Bytes of metadata, tags and checksums that S3 clients may give a file. Clients of S3 count on 2 KiB of metadata and ten tags.
pub const OBJECT_BYTES: usize = 16 << 10;

/// Largest gRPC message in bytes: a batch of inline files, a page of names or a part of a snapshot, all with room to spare.
pub const MESSAGE_BYTES: usize = 8 << 20;
/// Longest task that is decoded, in bytes, except for a transaction: about three times a put with its content.
pub const TASK_BYTES: usize = 256 << 10;
/// Largest HTTP/2 frame in bytes. Each frame takes a write and a read of its own, so a group of small files should fit into one (the
/// default is 16 KiB). On a connection of 50 Mbit/s, data behind a frame waits 10 ms.
pub const FRAME_BYTES: u32 = 64 << 10;
/// Bytes of entries in one append message and in one proposed batch: a quarter of a message, so headers always fit.
pub const APPEND_BYTES: usize = 2 << 20;
/// Operations in one log entry.
pub const BATCH_OPERATIONS: usize = 256;
/// Bytes of a snapshot in one message: a slow link transfers them within [`STALL`].
pub const SNAPSHOT_PART_BYTES: usize = 256 << 10;

/// Tasks that each of the two queues holds before it answers FULL.
pub const QUEUE_ITEMS: usize = 16_384;
/// Bytes that each of the two queues holds before it answers FULL. With both full, the process stays under 256 MiB.
pub const QUEUE_BYTES: usize = 64 << 20;
/// Bytes of answers that the clients of a queue server have not read yet, all together. Above this limit, the client with the most unread
/// bytes is disconnected.
pub const UNREAD_BYTES: usize = 96 << 20;
/// Bytes for the requests that are arriving at a queue server from all of its clients. A client counts with its largest request, so a
/// thousand clients that store files of [`INLINE_BYTES`] fit.
pub const REQUEST_BYTES: usize = 96 << 20;
/// Connections of clients to a queue server. Each takes a file descriptor and some dozen KiB.
pub const QUEUE_CONNECTIONS: usize = 8192;
/// The part of [`QUEUE_CONNECTIONS`] that one address can have.
pub const QUEUE_CONNECTIONS_OF_ONE: usize = QUEUE_CONNECTIONS / 4;
/// Number of deliveries of a task before it is parked.
pub const DELIVERIES: u32 = 5;
/// A lease ends if its node is silent for this long, or does not list it in heartbeats any more. If the heartbeat interval is longer than
/// [`BEAT`], it ends later by the difference.
pub const LEASE: Duration = Duration::from_millis(1000);
/// How long a task may be in transit to a node that sends heartbeats and has not listed the task's lease in them yet. In this time, 2
/// Mbit/s carry the tasks for one full batch ([`APPEND_BYTES`]).
pub const ARRIVAL: Duration = Duration::from_secs(10);
/// Heartbeat interval of a node to a queue server that has work.
pub const BEAT: Duration = Duration::from_millis(100);
/// A node that is silent for this long gets no new work. This is four heartbeats, so one late heartbeat does no harm.
pub const SILENCE: Duration = Duration::from_millis(400);
/// If a queue server gets no requests for this long, nodes send it fewer heartbeats, see [`CALM_BEAT`].
pub const CALM_AFTER: Duration = Duration::from_secs(5);
/// Heartbeat interval of a node to a queue server without requests.
pub const CALM_BEAT: Duration = Duration::from_secs(1);
/// Tasks of the leader queue that a leader works on at the same time.
pub const LEADER_CREDITS: u32 = 1024;
/// Tasks of the read queue that a node works on at the same time.
pub const READ_CREDITS: u32 = 64;

/// Queue servers that a node serves. If there are more, each is served at least by the node on its own machine and by the voters.
pub const SERVED: usize = DISCOVERY_FOUND;
/// Queue servers that a voter serves. A queue server that the leader does not serve cannot get any write done.
pub const SERVED_BY_VOTERS: usize = 1024;

/// Deadline of a small RPC between machines of one LAN.
pub const RPC: Duration = Duration::from_secs(2);
/// Bytes of a sample that shows how fast a link is: 10 ms at 100 Mbit/s.
pub const SAMPLE_BYTES: usize = 128 << 10;
/// A link that transfers a sample within this time never counts as slow.
pub const SAMPLE_QUICK: Duration = Duration::from_millis(10);
/// Longest wait for a sample: two links are compared within [`RPC`], each after a first answer.
pub const SAMPLE: Duration = Duration::from_millis(400);
/// Deadline for making a connection.
pub const CONNECT: Duration = Duration::from_secs(1);
/// How long a connection that has proven only the token lasts after the token was replaced. It can use only files until then. Most
/// running commands can finish, and somebody with a leaked token cannot stay for ever.
pub const FORMER_TOKEN: Duration = Duration::from_secs(600);
/// How long a server waits for a connection to authenticate, unless another one needs its slot. Longer than [`CONNECT`], because a busy
/// client answers late, and would only begin again.
pub const PROOF: Duration = Duration::from_secs(10);
/// Connections of one listener that are authenticating at the same time. More connections wait in the kernel's backlog. Each takes at
/// most [`PROOF`] and some KiB.
pub const PROOFS: usize = 1024;
/// Maximum number of authenticating connections from one address; further ones are closed. Dozens of busy clients behind that address can
/// connect at once, and a quarter of [`PROOFS`] is always left for other addresses.
pub const PROOFS_OF_ONE: usize = PROOFS / 4 * 3;
/// Steps of TLS handshakes that a server computes before its other tasks run again. Each takes about 0.2 ms.
pub const HANDSHAKES: usize = 16;
/// The part of [`HANDSHAKES`] that one address gets. With less, a burst of real clients would wait long for a busy server.
pub const HANDSHAKES_OF_ONE: usize = 4;
/// When all slots are taken, a connection that has not authenticated within this time loses its slot to a new one. On a LAN, authentication
/// takes a millisecond, and a few more on a busy machine.
pub const PROOF_QUICK: Duration = Duration::from_millis(50);
/// Lowest rate in bytes per second of each connection on a busy slow link: a quarter of 1 Mbit/s. The deadline of a transfer is extended by
/// the time it takes at this rate, see [`carried`].
pub const SLOW_BYTES: usize = 32 << 10;
/// A gRPC connection that has been silent for this long gets a PING.
pub const KEEP_ALIVE: Duration = Duration::from_millis(300);
/// A gRPC connection is closed if it transfers nothing for this long after a PING. A client of a machine that is paused or cut off then
/// continues elsewhere after a second, when there is another leader. A process that a busy machine delays does not look dead.
/// Servers give their clients [`STALL`] instead.
pub const KEEP_ALIVE_ANSWER: Duration = Duration::from_millis(700);
/// A mostly idle gRPC connection gets a PING after this much silence, instead of [`KEEP_ALIVE`]. This applies between nodes and queue
/// servers, and between nodes, except for Raft's heartbeats. Longer than [`CALM_BEAT`], so that heartbeats are enough to show that a node
/// is alive.
pub const STANDING_KEEP_ALIVE: Duration = Duration::from_secs(2);
/// A body or stream that transfers no byte for this long is aborted.
pub const STALL: Duration = Duration::from_secs(10);
/// If a write of rows to the catalogue's store makes no progress for this long, the store hangs, and the node stops. Normally a write makes
/// progress within milliseconds, or seconds on a busy disk.
pub const SILENT_STORE: Duration = Duration::from_secs(60);
/// How long a disk that has slept may take for its first call. It has to spin up.
pub const DISK_WAKE: Duration = Duration::from_secs(12);
/// How long a stopping node may continue its current work. Work that is left then is aborted, and its client continues elsewhere.
/// Including the handover before this time and the syncs after it, a stop usually takes less than the ten seconds after which many
/// supervisors kill a process.
pub const STOP: Duration = Duration::from_secs(4);
/// Lifetime of a ticket: longer than any client should need to begin, short enough to be worthless tomorrow.
pub const TICKET: Duration = Duration::from_secs(600);
/// How long a client waits by default without progress.
pub const CLIENT_PATIENCE: Duration = Duration::from_secs(30);

/// Interval between the pulses that the leader sends down the tree of all nodes.
pub const TREE_BEAT: Duration = Duration::from_millis(500);
/// A child in the tree that does not answer a pulse for this long is bypassed. Two such waits fit into one interval, and a machine that is
/// only busy has usually answered by then.
pub const TREE_ANSWER: Duration = Duration::from_millis(200);
/// Children of a node in the tree, unless the node says otherwise. Each child gets all data once, so the node's link carries four copies.
pub const TREE_CHILDREN: u32 = 4;
/// Replicas that get the log from the leader itself; the others get it from their parent in the tree.
pub const LEADERS_REPLICAS: usize = 16;

/// Raft: interval between the leader's heartbeats, in ms. Twice as long while nothing is written and a quorum answers.
pub const HEARTBEAT_MS: u64 = 50;
/// Raft: shortest election timeout, in ms. A follower campaigns after the longest timeout plus a random one (openraft alpha.37), which is
/// about 450 ms.
pub const ELECTION_MIN_MS: u64 = 150;
/// Raft: longest election timeout, in ms. See [`ELECTION_MIN_MS`].
pub const ELECTION_MAX_MS: u64 = 250;

/// A proposal without an answer for this long has an unknown outcome. This is longer than an election with a follower that must catch up
/// first, and shorter than [`CLIENT_PATIENCE`].
pub const PROPOSE: Duration = Duration::from_secs(10);
/// Appended bytes that may be in transit to one follower without an answer. They fill a 10-gigabit link with 5 ms of delay, and limit the
/// memory that a slow follower takes.
pub const PIPELINE_BYTES: usize = 8 << 20;
/// Log entries in one append message. With inline files of a few KiB, the limit on bytes is reached first.
pub const APPEND_ENTRIES: u64 = 256;
/// Time in ms that a node may take to receive the last part of a snapshot and to install the snapshot.
pub const INSTALL_MS: u64 = 30_000;

/// Size of a log segment in bytes; segments are preallocated.
pub const SEGMENT_BYTES: u64 = 64 << 20;
/// Bytes of log entries that are kept in memory for replication and apply.
pub const LOG_CACHE_BYTES: usize = 16 << 20;
/// The log's cache stops growing once it has both this many entries and [`LOG_CACHE_ENOUGH_BYTES`]. A follower that keeps up is only a few
/// entries behind, and memory that is used again soon costs no page faults.
pub const LOG_CACHE_ENOUGH_ENTRIES: u64 = 32;
/// See [`LOG_CACHE_ENOUGH_ENTRIES`].
pub const LOG_CACHE_ENOUGH_BYTES: usize = 2 << 20;
/// Requests that may wait for the log's writer: more than one fdatasync can keep up with.
pub const LOG_QUEUE_ITEMS: usize = 4096;
/// Bytes that may wait for the log's writer, and so the largest group commit: eight full append messages.
pub const LOG_QUEUE_BYTES: usize = 16 << 20;
/// Largest single record of the log in bytes. No entry, vote or id comes near it, and two fit into any segment.
pub const LOG_RECORD_BYTES: usize = 16 << 20;
/// The log asks for a snapshot when it has more bytes than this and more than four times the size of the last snapshot. This limits disk
/// space and the replay at start. Entries that the catalogue's store lacks are kept until the log is twice as large. Entries that a slow
/// follower lacks are kept until it is four times as large.
pub const LOG_BYTES: u64 = 256 << 20;
/// The log also asks for a snapshot when it has more entries than this.
pub const LOG_ENTRIES: u64 = 50_000;
/// Entries covered by a snapshot that are kept for followers that are a little late.
pub const LOG_KEEP_ENTRIES: u64 = 10_000;
/// Size of an extent in bytes. Space is freed by unlinking extents, and unlinking more than 64 MiB at once stalls an fdatasync.
pub const EXTENT_BYTES: u64 = 64 << 20;
/// Size of the smallest extents in bytes, which a node uses if it keeps little disk space in reserve.
pub const SMALL_EXTENT_BYTES: u64 = 8 << 20;
/// Receivers start write-back after this many bytes, so that a file of some MiB is on its way to the disk before its fdatasync.
pub const WRITE_BACK_BYTES: u64 = 1 << 20;
/// Disk space in bytes that a node keeps for log, catalogue and deletes. With less free space it refuses uploads and seals.
pub const RESERVE_BYTES: u64 = 512 << 20;
/// Size of sled's page cache in bytes as on disk (sled's own default is 1 GiB). In memory it takes up to three times as much. Rows that are
/// sorted by hashes are looked up on random pages. The rows of about 100,000 small files fit into the cache.
pub const CATALOGUE_CACHE_BYTES: u64 = 32 << 20;
/// Size of a segment of sled's file in bytes (sled's own default is 512 KiB). It is large, so that few segments are written at a time:
/// with many, sled may lock up.
pub const CATALOGUE_SEGMENT_BYTES: usize = 8 << 20;
/// Bytes of catalogue rows that wait in memory for sled, including their overhead: about 90,000 small files. Apply waits when there are
/// more.
pub const WRITE_BEHIND_BYTES: usize = 32 << 20;
/// Size in bytes of the files in which a node keeps the latest changes of files for watchers: hundreds of thousands of changes.
pub const CHANGES_BYTES: u64 = 64 << 20;
/// Clients that may follow the changes at one node: most of its data connections stay free for files.
pub const WATCHERS: usize = DATA_CONNECTIONS / 8 * 3;
/// The part of [`WATCHERS`] that one address can have.
pub const WATCHERS_OF_ONE: usize = DATA_CONNECTIONS / 4;
/// How often a node tells an idle watcher that it has missed nothing. Three intervals fit into [`STALL`], after which the client turns to
/// another node.
pub const WATCH_BEAT: Duration = Duration::from_secs(3);
/// How long further changes are buffered after a watcher has just received some. Without this, each change would wake a node once
/// for every watcher.
pub const WATCH_GATHER: Duration = Duration::from_millis(100);
/// Bytes of chunks in flight on a node, for all uploads and forwards together.
pub const RECEIVE_BYTES: usize = 64 << 20;
/// Connections of the data port. The same number again may wait for a slot. Each costs at most about 4 MiB of buffers.
pub const DATA_CONNECTIONS: usize = 256;
/// Bytes that the kernel accepts at once on a new connection for reading chunks: a node can send the next chunk while one is checked.
pub const READ_WINDOW_BYTES: usize = 2 * CHUNK_BYTES;
/// Chunks of one connection that are checked and stored while the next one arrives.
pub const STORES: usize = 4;
/// Chunks of one upload that are forwarded while its sender continues: enough that no link is idle.
pub const FORWARDS: usize = 4;
/// Bytes of chunks that may wait for one forward target of one upload: a pause of 80 ms at 100 MB/s.
pub const FORWARD_QUEUE_BYTES: usize = 8 << 20;
/// How long a chunk waits for a slot in the queues of a majority before the late targets are skipped. Long enough for a hiccup of a disk,
/// and waited only once for each target that falls behind.
pub const FORWARD_WAIT: Duration = Duration::from_millis(250);
/// A forwarding stream without chunks ends itself after this time, well before the receiver considers it stalled.
pub const FORWARD_IDLE: Duration = Duration::from_secs(2);
/// A node that lacks chunks fetches them only after no forwarded chunk has arrived for this long. On a link of 200 Mbit/s several chunks
/// are in transit at once, and take 40 ms each.
pub const FORWARD_QUIET: Duration = Duration::from_millis(200);
/// Uploads whose chunks a node forwards at the same time. A further upload replaces the one that has been idle longest.
pub const FORWARDED_UPLOADS: usize = 1024;
/// Proposed batches in progress: one batch is synced while the next is sent. With more batches, each would hold fewer commands.
pub const BATCHES: usize = 2;
/// Number of attempts to seal a commit before the client is told to try again.
pub const SEALS: usize = 5;
/// Groups of [`PART_CHUNKS`] chunks that a node fetches in parallel for seals.
pub const SEAL_FETCHES: usize = 2;
/// Pause before a voter that could not confirm a seal is asked again.
pub const SEAL_PAUSE: Duration = Duration::from_millis(200);

/// Number of voters that the cluster grows to.
pub const VOTER_TARGET: usize = 5;

/// How long a cluster must have had no leader before its members and queue servers follow a recovery. Elections take a second or two, also
/// after a restart of all machines.
pub const LEADERLESS: Duration = Duration::from_secs(10);
/// Voters that are remembered, including those that have left: more than any cluster had recently, in a file of some KiB.
pub const VOTERS_KNOWN: usize = 64;
/// How often the last confirmed entries of the voters are written. Votes are written at once.
pub const VOTERS_WRITTEN: Duration = Duration::from_secs(10);

/// Port of discovery's broadcasts.
pub const DISCOVERY_PORT: u16 = 8888;
/// Pause after the first round of discovery's requests; it doubles with every round.
pub const DISCOVERY_FIRST: Duration = Duration::from_millis(100);
/// Longest pause between two rounds of discovery's requests, before a jitter of a fifth: some hundred bytes per minute and machine.
pub const DISCOVERY_LAST: Duration = Duration::from_secs(25);
/// Longest pause between two rounds of discovery's requests while somebody waits for a command.
pub const DISCOVERY_LAST_OF_COMMAND: Duration = Duration::from_secs(1);
/// Discovery answers each source at most once in this time, and starts its own requests over at most once in it.
pub const DISCOVERY_SECOND: Duration = Duration::from_secs(1);
/// How often discovery enumerates the network interfaces.
pub const DISCOVERY_REFRESH: Duration = Duration::from_secs(1);
/// How long a discovery request may be answered and a challenge confirmed. A LAN answers in milliseconds.
pub const DISCOVERY_ANSWER: Duration = Duration::from_secs(5);
/// Nonces of other machines that discovery remembers, so that it answers no replay. The oldest are dropped first.
pub const DISCOVERY_NONCES: usize = 4096;
/// Own discovery requests that may still be answered: enough for all interfaces in the fast first rounds.
pub const DISCOVERY_ASKED: usize = 1024;
/// Own discovery challenges that may still be confirmed.
pub const DISCOVERY_CHALLENGES: usize = 1024;
/// Sources that discovery remembers as answered within the last second.
pub const DISCOVERY_SOURCES: usize = 1024;
/// Answers without proof that discovery sends per second, to all sources together: far below what any link notices.
pub const DISCOVERY_CENSUS_ANSWERS: u32 = 100;
/// Addresses of queue servers that discovery remembers.
pub const DISCOVERY_FOUND: usize = 64;
/// Queue servers of other clusters that discovery remembers.
pub const DISCOVERY_FOREIGN: usize = 16;
/// Addresses of interfaces that discovery uses, with two sockets each.
pub const DISCOVERY_INTERFACES: usize = 64;

/// Connections to a machine's web page: dozens of browsers with six each, and their uploads. Each has some 64 KiB of buffers; the
/// memory for their content has a limit of its own.
pub const PAGE_CONNECTIONS: usize = 512;
/// Maximum number of connections to the web page from one address, so that some are always left for other addresses.
pub const PAGE_CONNECTIONS_OF_ONE: usize = PAGE_CONNECTIONS / 4 * 3;
/// A browser that neither sends nor receives a byte for this long counts as gone. A paused video resumes where it was.
pub const PAGE_STALL: Duration = Duration::from_secs(60);

/// Largest message in bytes that an MQTT client may publish. A picture of a camera fits in, and so does Zigbee2MQTT's list of some hundred
/// devices.
pub const TOPIC_MESSAGE_BYTES: usize = 4 << 20;
/// Largest MQTT packet in bytes: the largest message with a long topic and some properties.
pub const TOPIC_PACKET_BYTES: usize = TOPIC_MESSAGE_BYTES + (128 << 10);
/// Large MQTT packets that may be arriving at a machine at the same time: they take 66 MiB.
pub const TOPIC_ARRIVING: usize = 16;
/// MQTT clients that may be connected to one machine. The same number of sessions may wait for their clients.
pub const TOPIC_CLIENTS: usize = 4096;
/// The part of [`TOPIC_CLIENTS`] that one address can have.
pub const TOPIC_CLIENTS_OF_ONE: usize = TOPIC_CLIENTS / 4 * 3;
/// Filters of one MQTT client.
pub const TOPIC_FILTERS: usize = 1 << 17;
/// Total length in bytes of the filters of one MQTT client, and of the different filters of a machine.
pub const TOPIC_FILTER_BYTES: usize = 16 << 20;
/// Bytes of memory that the subscriptions of a machine's MQTT clients may take.
pub const TOPIC_SUBSCRIPTION_MEMORY_BYTES: usize = 256 << 20;
/// Bytes of messages that a broker keeps for the sessions of brokers that are down.
pub const TOPIC_BACKLOG_BYTES: usize = TOPIC_LINK_BYTES / 2;
/// Messages that wait for one MQTT client, and those that it has not acknowledged. The oldest make room for new ones.
pub const TOPIC_QUEUE: usize = 8192;
/// Maximum bytes of the messages in one MQTT client's queue. Two of the largest messages fit in.
pub const TOPIC_QUEUE_BYTES: usize = 2 * TOPIC_PACKET_BYTES;
/// Largest gRPC message with sessions in bytes: a client's full queue, half as many bytes of retained messages, and the client's
/// subscriptions.
pub const TOPIC_SESSION_BYTES: usize = 64 << 20;
/// If the queues of all clients together have more bytes than this, each may have only a sixteenth of [`TOPIC_QUEUE`] and of
/// [`TOPIC_QUEUE_BYTES`].
pub const TOPIC_QUEUES_BYTES: usize = 128 << 20;
/// Messages that may be on their way to an MQTT client, or that it has not acknowledged yet.
pub const TOPIC_FLIGHT: u16 = 1024;
/// Bytes of messages that wait for another broker: a pause of a second on a gigabit link fits in.
pub const TOPIC_LINK_BYTES: usize = 64 << 20;
/// Bytes of the messages that brokers keep for later subscribers.
pub const TOPIC_KEPT_BYTES: usize = 64 << 20;
/// Longest time in seconds that the session of an MQTT client lasts without a connection: a week.
pub const TOPIC_SESSION_S: u32 = 7 * 24 * 3600;
/// If another broker does not confirm a message within this time, the publisher is answered without that confirmation. Even a busy machine
/// takes less.
pub const TOPIC_GIVE_UP: Duration = Duration::from_secs(1);

/// How long a slow link may take to transfer `bytes`.
pub const fn carried(bytes: usize) -> Duration {
    Duration::from_millis((bytes * 1000 / SLOW_BYTES) as u64)
}

const _: () = assert!(carried(SNAPSHOT_PART_BYTES).as_millis() < STALL.as_millis());
const _: () = assert!(INLINE_BYTES <= READ_TOGETHER_BYTES && READ_TOGETHER_BYTES * 2 < MESSAGE_BYTES);
const _: () = assert!(PUT_TOGETHER_BYTES * 2 < TASK_BYTES && HASHES_INLINE * 32 <= INLINE_BYTES);
const _: () = assert!(INLINE_BYTES < APPEND_BYTES && APPEND_BYTES * 2 < MESSAGE_BYTES);
const _: () = assert!(APPEND_BYTES < PIPELINE_BYTES && PROPOSE.as_millis() < CLIENT_PATIENCE.as_millis());
const _: () = assert!(HEARTBEAT_MS * 2 < ELECTION_MIN_MS && ELECTION_MIN_MS < ELECTION_MAX_MS);
const _: () =
    assert!(BEAT.as_millis() * 3 < SILENCE.as_millis() && SILENCE.as_millis() * 2 < LEASE.as_millis());
const _: () = assert!(WATCH_BEAT.as_millis() * 3 < STALL.as_millis());
const _: () = assert!(CALM_BEAT.as_millis() < STANDING_KEEP_ALIVE.as_millis());
const _: () = assert!(PROOF_QUICK.as_millis() * 10 < CONNECT.as_millis());
const _: () =
    assert!(FORWARD_QUEUE_BYTES * 4 <= RECEIVE_BYTES && FORWARD_IDLE.as_secs() * 2 < STALL.as_secs());
const _: () = assert!(SNAPSHOT_PART_BYTES < MESSAGE_BYTES && HAVE_HASHES * 32 < MESSAGE_BYTES);
const _: () = assert!(PART_CHUNKS <= QUESTION_CHUNKS && QUESTION_CHUNKS <= HAVE_HASHES);
const _: () = assert!(APPEND_BYTES * 2 < LOG_RECORD_BYTES && LOG_RECORD_BYTES as u64 * 2 < SEGMENT_BYTES);
const _: () =
    assert!(QUEUE_BYTES * 2 + UNREAD_BYTES < (256 << 20) && CHUNK_BYTES as u64 * 4 < SMALL_EXTENT_BYTES);
const _: () = assert!(TOPIC_PACKET_BYTES < MESSAGE_BYTES / 4 * 3);
const _: () = assert!(TOPIC_QUEUE_BYTES / 2 * 3 + 2 * TOPIC_FILTER_BYTES < TOPIC_SESSION_BYTES);
const _: () = assert!(DISCOVERY_SOURCES <= DISCOVERY_CHALLENGES && DISCOVERY_CHALLENGES <= DISCOVERY_NONCES);
const _: () = assert!(
    DISCOVERY_FIRST.as_millis() * 2 < DISCOVERY_SECOND.as_millis() && DISCOVERY_ASKED < DISCOVERY_NONCES
);
