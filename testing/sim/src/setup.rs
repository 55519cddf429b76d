//! Everything that the seed decides before a run starts.

use std::time::Duration;

use gossamer_cluster_node::storage::extents::Provision;
use gossamer_proto::level;
use rand::RngExt;
use rand::rngs::SmallRng;

/// Number of clients.
pub const CLIENTS: usize = 4;
/// Number of machines that the clients run on.
pub const CLIENT_HOSTS: usize = 2;

/// From this seed on, clusters begin with two machines.
pub const TWO_MACHINE_SEEDS: u64 = 1_000_000_000;

/// From this seed on, clusters begin with `copies 2+1`, and have their usual size again.
pub const PARITY_SEEDS: u64 = 2_000_000_000;

/// The level of the latest release, at which clusters stay until they are upgraded.
const RELEASED_LEVEL: u32 = 4;

/// The parameters of one run.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Number of queue servers: one or two.
    pub queues: usize,
    /// Number of nodes at the start: mostly three, sometimes five or one. Two from [`TWO_MACHINE_SEEDS`] on.
    pub nodes: usize,
    /// Number of machines that may join later.
    pub spares: usize,
    /// The longest latency of a message while nothing is broken; the shortest is 1 ms.
    pub latency: Duration,
    /// How long each client tries. Impatient clients leave more outcomes unknown.
    pub patience: [Duration; CLIENTS],
    /// The longest pause of a client between two operations, milliseconds.
    pub pause_ms: u64,
    /// Whether clients send every change twice.
    pub duplicates: bool,
    /// Whether nodes scrub all their data every second, and not only when they start.
    pub scrubs: bool,
    /// A snapshot is taken after this many log entries.
    pub snapshot_entries: u64,
    /// How often unreferenced chunks may be freed: often enough to happen several times in a run.
    pub collect_every: Duration,
    /// The highest level that nodes know. The cluster rises to it once all of them do.
    pub highest: u32,
    /// Whether the first nodes begin with the program of the latest release. Each is upgraded at its next start.
    pub older: bool,
    /// Whether two mounts compete for a lease.
    pub has_mounts: bool,
    /// Whether two further clients use transactions.
    pub has_transactions: bool,
    /// Whether nodes keep their large chunks on further disks.
    pub chunk_disks: bool,
    /// Whether the cluster begins with `copies 2`. The number is the seed of its administrator.
    pub spread: Option<u64>,
    /// Whether it begins with `copies 2+1` instead, and its administrator sets other codes, too.
    pub has_parity: bool,
    /// Whether [`Setup::ARBITER_HOST`] is an arbiter.
    pub arbiter: bool,
    /// Whether the nodes are in three zones.
    pub zones: bool,
    /// Whether nodes act as with millions of files, and so tag unused chunks later.
    pub is_large: bool,
}

impl Setup {
    /// The host whose node may be an arbiter.
    pub const ARBITER_HOST: &str = "node-2";
    /// The host of a far replica, in the runs that have one. Its queue server is on `far-queue`.
    pub const FAR_HOST: &str = "far";

    /// Draws the parameters of a run at random.
    pub fn draw(random: &mut SmallRng) -> Self {
        // The levels are drawn from a copy of the generator, so that they do not change what else the seed decides.
        let mut copy = random.clone();
        let nodes = [3, 3, 3, 3, 3, 3, 3, 5, 5, 1][random.random_range(0..10)];
        Setup {
            queues: random.random_range(1..=2),
            nodes,
            // With five nodes there is no spare: a sixth would always stay a replica, and runs with fewer nodes cover that.
            spares: if nodes < 5 { random.random_range(0..=1) } else { 0 },
            latency: Duration::from_millis([2, 5, 20][random.random_range(0..3)]),
            patience: std::array::from_fn(|_| {
                Duration::from_millis([700, 3000, 10_000][random.random_range(0..3)])
            }),
            pause_ms: [40, 150, 500][random.random_range(0..3)],
            duplicates: random.random_ratio(1, 3),
            scrubs: random.random(),
            snapshot_entries: [40, 150, 10_000][random.random_range(0..3)],
            collect_every: Duration::from_millis([400, 3000][random.random_range(0..2)]),
            highest: [RELEASED_LEVEL, level::HIGHEST][copy.random_range(0..=1_u32) as usize],
            older: copy.random(),
            has_mounts: false,
            has_transactions: false,
            chunk_disks: copy.random(),
            spread: None,
            has_parity: false,
            arbiter: false,
            zones: false,
            is_large: false,
        }
    }

    /// Keeps a fifth of the seeds at the level of the latest release, and another fifth until all nodes have restarted. It draws nothing.
    pub fn with_level_for(self, seed: u64) -> Self {
        match seed % 5 {
            1 => Setup { highest: self.highest.min(RELEASED_LEVEL), ..self },
            3 => Setup { older: true, ..self },
            _ => self,
        }
    }

    /// Gives the seeds from [`TWO_MACHINE_SEEDS`] on two machines. In a quarter of them, a third one joins.
    pub fn with_two_machines_for(self, seed: u64) -> Self {
        if !(TWO_MACHINE_SEEDS..PARITY_SEEDS).contains(&seed) {
            return self;
        }
        let spares = usize::from(seed % 4 == 3);
        Setup {
            nodes: 2,
            spares,
            highest: level::HIGHEST,
            older: false,
            spread: None,
            arbiter: false,
            zones: false,
            ..self
        }
    }

    /// Gives the seeds from [`PARITY_SEEDS`] on parity. Every other one has five nodes, and only those have zones or an arbiter.
    pub fn with_parity_for(self, seed: u64) -> Self {
        if seed < PARITY_SEEDS {
            return self;
        }
        let has_five = seed % 2 == 1;
        Setup {
            nodes: if has_five { 5 } else { 3 },
            spares: if has_five { 0 } else { self.spares },
            highest: level::HIGHEST,
            older: false,
            spread: Some(seed),
            has_parity: true,
            arbiter: seed % 8 == 7,
            zones: seed % 8 == 5,
            ..self
        }
    }

    /// The highest level that the node on a host knows at its first start.
    pub fn first_level(&self, host: &str) -> u32 {
        let is_older = self.older && self.node_hosts().iter().any(|first| first == host);
        if is_older { RELEASED_LEVEL } else { self.highest }
    }

    /// Gives a quarter of the seeds a catalogue that counts as large.
    pub fn with_size_for(self, seed: u64) -> Self {
        Setup { is_large: matches!(seed % 8, 3 | 4), ..self }
    }

    /// Gives a quarter of the seeds `copies N`, an arbiter or both. It draws nothing, so the other seeds are not affected.
    pub fn with_placement(self, seed: u64) -> Self {
        let (is_spread, arbiter) = match seed % 16 {
            _ if self.nodes == 1 => return self,
            6 | 14 => (true, false),
            7 => (false, true),
            15 => (true, true),
            _ => return self,
        };
        Setup {
            spread: is_spread.then_some(seed),
            arbiter,
            zones: seed % 16 == 14,
            highest: level::HIGHEST,
            older: false,
            ..self
        }
    }

    /// What the node on a host stores.
    pub fn provision(&self, host: &str) -> Provision {
        let zone = host
            .bytes()
            .last()
            .filter(|_| self.zones)
            .map(|digit| (digit % 3).to_string())
            .unwrap_or_default();
        Provision { is_arbiter: self.arbiter && host == Setup::ARBITER_HOST, zone, ..Provision::default() }
    }

    /// Gives one seed in eight mounts and the highest level. Nothing is drawn for that, so the other seeds stay as they are.
    pub fn with_mounts_for(self, seed: u64) -> Self {
        if seed % 8 == 2 {
            Setup { has_mounts: true, highest: level::HIGHEST, older: false, ..self }
        } else {
            self
        }
    }

    /// Gives a quarter of the seeds transactions and the highest level. Nothing is drawn for that, so the other seeds stay as they are.
    pub fn with_transactions_for(self, seed: u64) -> Self {
        if matches!(seed % 16, 6 | 9 | 12 | 13) {
            Setup { has_transactions: true, highest: level::HIGHEST, older: false, ..self }
        } else {
            self
        }
    }

    /// Names of the queue servers' hosts.
    pub fn queue_hosts(&self) -> Vec<String> {
        (1..=self.queues).map(|number| format!("queue-{number}")).collect()
    }

    /// Addresses of the queue servers.
    pub fn queue_addresses(&self) -> Vec<String> {
        self.queue_hosts().iter().map(|host| format!("{host}:{}", crate::host::QUEUE_PORT)).collect()
    }

    /// Names of the hosts of the nodes that are there from the beginning.
    pub fn node_hosts(&self) -> Vec<String> {
        (1..=self.nodes).map(|number| format!("node-{number}")).collect()
    }

    /// Names of the hosts of nodes that may join later.
    pub fn spare_hosts(&self) -> Vec<String> {
        (self.nodes + 1..=self.nodes + self.spares).map(|number| format!("node-{number}")).collect()
    }

    /// Names of the clients' hosts.
    pub fn client_hosts(&self) -> Vec<String> {
        (1..=CLIENT_HOSTS).map(|number| format!("clients-{number}")).collect()
    }

    /// Names of all hosts.
    pub fn hosts(&self) -> Vec<String> {
        [self.node_hosts(), self.spare_hosts(), self.queue_hosts(), self.client_hosts()].concat()
    }
}
