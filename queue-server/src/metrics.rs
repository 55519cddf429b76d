//! Renders `/metrics`: figures of this queue server's queues, of the cluster and of each node.
//!
//! A silent node has only `gossamer_node_up` 0, because its last figures would look current.

use std::collections::BTreeSet;
use std::fmt::{Display, Write};

use gossamer_proto::disk::DiskState;
use gossamer_proto::health::{About, Health, Severity};
use gossamer_proto::outage::{best_informed, is_heard, replicas};
use gossamer_proto::v1::{Description, NodeReport};

use crate::queue::Queue;
use crate::server::Server;

/// Maximum length of a version in a label, because a node could report any text.
const MAX_VERSION_CHARS: usize = 64;

/// Renders the whole page. Metrics from other components in the same process come first.
pub(crate) fn render(server: &Server) -> String {
    let mut page = Page(server.metrics.as_ref().map_or_else(String::new, |more| more()));
    queues(&mut page, server);
    let description = server.describe();
    cluster(&mut page, &description);
    nodes(&mut page, &description);
    page.0
}

/// A page in Prometheus text format. A family is a metric name with all its samples.
struct Page(String);

impl Page {
    fn family<V: Display>(&mut self, name: &str, kind: &str, help: &str, samples: &[(String, V)]) {
        if samples.is_empty() {
            return;
        }
        let _ = writeln!(self.0, "# HELP gossamer_{name} {help}\n# TYPE gossamer_{name} {kind}");
        for (labels, value) in samples {
            let _ = writeln!(self.0, "gossamer_{name}{labels} {value}");
        }
    }

    fn one(&mut self, name: &str, kind: &str, help: &str, value: u64) {
        self.family(name, kind, help, &[(String::new(), value)]);
    }
}

fn queues(page: &mut Page, server: &Server) {
    let state = server.dispatcher.lock();
    let (leader, read) = (state.queues.stats(Queue::Leader), state.queues.stats(Queue::Read));
    let counts = state.queues.counts();
    let connected = state.nodes.connected() as u64;
    drop(state);
    let mut both = |name: &str, kind: &str, help: &str, leader: u64, read: u64| {
        let samples = [("{queue=\"leader\"}".to_owned(), leader), ("{queue=\"read\"}".to_owned(), read)];
        page.family(&format!("queue_{name}"), kind, help, &samples);
    };
    both("queued_tasks", "gauge", "Waiting tasks.", leader.queued, read.queued);
    both("leased_tasks", "gauge", "Running leases.", leader.leased, read.leased);
    both("held_bytes", "gauge", "Bytes of unanswered tasks.", leader.bytes, read.bytes);
    let (of_leader, of_read) = (counts.leader_answered, counts.read_answered);
    both("answered_total", "counter", "Tasks that a node answered.", of_leader, of_read);
    let counters = [
        ("expired_total", "Tasks whose time ran out.", counts.expired),
        ("redelivered_total", "Tasks queued again after a lease was lost.", counts.redelivered),
        ("refused_total", "Tasks that a node refused.", counts.refused),
        ("hedged_total", "Reads offered to a second node.", counts.hedged),
        ("late_results_total", "Answers after the end of a lease.", counts.late),
        ("parked_total", "Tasks given up after five deliveries.", counts.parked),
        ("full_total", "Tasks refused by a full queue.", counts.full),
        ("task_bytes_total", "Bytes of accepted tasks.", counts.task_bytes),
        ("outcome_bytes_total", "Bytes of relayed outcomes.", counts.outcome_bytes),
    ];
    for (name, help, value) in counters {
        page.one(&format!("queue_{name}"), "counter", help, value);
    }
    page.one("queue_connected_nodes", "gauge", "Nodes with a session.", connected);
    let uptime = server.started.elapsed().as_secs();
    page.one("queue_uptime_seconds", "gauge", "Seconds since the start.", uptime);
    let version = format!("{{version=\"{}\"}}", env!("CARGO_PKG_VERSION"));
    page.family(
        "queue_info",
        "gauge",
        "Always 1; the version of this queue server is a label.",
        &[(version, 1)],
    );
}

fn cluster(page: &mut Page, description: &Description) {
    let health = Health::of(description);
    let sample = |what: &str, works: bool| (format!("{{operation=\"{what}\"}}"), u8::from(works));
    let samples = [sample("read", health.reads.is_ok()), sample("write", health.writes.is_ok())];
    page.family("cluster_ready", "gauge", "Whether files can be read and written.", &samples);
    let help = "Whether the cluster is ready and has no problem. Warnings do not count.";
    page.one("cluster_healthy", "gauge", help, u64::from(health.is_healthy));
    let help = "How many more machines may fail without stopping writes.";
    page.one("cluster_tolerated_failures", "gauge", help, health.tolerates as u64);
    concerns(page, &health);
    let has_leader = u64::from(health.leader.is_some());
    page.one(
        "cluster_has_leader",
        "gauge",
        "Whether there is a leader with a majority of the voters.",
        has_leader,
    );
    let voters = best_informed(description).map_or(&[][..], |best| &best.voters);
    let here = reports(description).filter(|report| voters.contains(&report.id)).count();
    page.one("cluster_voters", "gauge", "Voting nodes, connected or not.", voters.len() as u64);
    page.one("cluster_voters_up", "gauge", "Voting nodes that are connected.", here as u64);
}

fn concerns(page: &mut Page, health: &Health) {
    let mut samples = Vec::new();
    for about in About::ALL {
        for (severity, name) in [(Severity::Problem, "problem"), (Severity::Warning, "warning")] {
            let count =
                health.concerns.iter().filter(|it| (it.about, it.severity) == (*about, severity)).count();
            samples.push((format!("{{about=\"{}\",severity=\"{name}\"}}", about.name()), count));
        }
    }
    page.family("cluster_concerns", "gauge", "Problems and warnings that `gossamer status` lists.", &samples);
}

/// Returns the reports of all nodes that are not silent.
fn reports(description: &Description) -> impl Iterator<Item = &NodeReport> {
    description.nodes.iter().filter(|state| is_heard(state)).filter_map(|state| state.report.as_ref())
}

/// Name, type, help text, and a function that returns the value if there is one.
type Column = (&'static str, &'static str, &'static str, fn(&NodeReport) -> Option<u64>);

const COLUMNS: [Column; 11] = [
    ("can_store", "gauge", "0 if its disk is full, hangs or fails.", |it| {
        Some(u64::from(matches!(DiskState::of(it), DiskState::Working)))
    }),
    ("alerts", "gauge", "Problems and warnings that the servers of its machine report.", |it| {
        Some(it.alerts.len() as u64)
    }),
    ("disk_free_bytes", "gauge", "Free space on the disk of its data folder.", |it| {
        (it.disk_total_bytes > 0).then_some(it.disk_free_bytes)
    }),
    ("disk_size_bytes", "gauge", "Size of the disk of its data folder.", |it| {
        (it.disk_total_bytes > 0).then_some(it.disk_total_bytes)
    }),
    ("stored_bytes", "gauge", "Bytes of files that it holds.", |it| Some(it.stored_bytes)),
    ("missing_chunks", "gauge", "Chunks that it should have but lacks.", |it| Some(it.missing_chunks)),
    ("missing_bytes", "gauge", "Maximum size of its missing chunks.", |it| Some(it.missing_bytes)),
    ("bad_found_total", "counter", "Places where its disk returned damaged data.", |it| Some(it.bad_found)),
    ("bad_healed_total", "counter", "Damaged places that were repaired.", |it| {
        Some(it.bad_healed.min(it.bad_found))
    }),
    ("reads_total", "counter", "Reads that it answered.", |it| Some(it.reads_served)),
    (
        "last_scrub_timestamp_seconds",
        "gauge",
        "Unix time at which it last finished re-reading all its data.",
        |it| (it.scrub_finished_ms > 0).then_some(it.scrub_finished_ms / 1000),
    ),
];

fn nodes(page: &mut Page, description: &Description) {
    let label = |id: u64| format!("{{node=\"{id}\"}}");
    let heard: Vec<&NodeReport> = reports(description).collect();
    let voters = best_informed(description).map_or(&[][..], |best| &best.voters).iter().copied();
    let all: BTreeSet<u64> =
        voters.chain(replicas(description)).chain(heard.iter().map(|report| report.id)).collect();
    let up = |id: &u64| (label(*id), u8::from(heard.iter().any(|report| report.id == *id)));
    let up: Vec<_> = all.iter().map(up).collect();
    page.family(
        "node_up",
        "gauge",
        "Whether the node is connected. Other nodes have no further metrics.",
        &up,
    );
    let newest = heard.iter().map(|report| report.last_log_index).max().unwrap_or(0);
    let lag = |report: &&NodeReport| (label(report.id), newest.saturating_sub(report.applied_index));
    let lag: Vec<_> = heard.iter().map(lag).collect();
    page.family("node_lag_entries", "gauge", "Log entries that it has not applied yet.", &lag);
    for (name, kind, help, value) in COLUMNS {
        let samples: Vec<_> =
            heard.iter().filter_map(|report| Some((label(report.id), value(report)?))).collect();
        page.family(&format!("node_{name}"), kind, help, &samples);
    }
    let info = |report: &&NodeReport| {
        (format!("{{node=\"{}\",version=\"{}\"}}", report.id, escaped(&report.version)), 1)
    };
    let info: Vec<_> = heard.iter().map(info).collect();
    page.family("node_info", "gauge", "Always 1; the version of the node is a label.", &info);
}

/// Escapes a text for use as the value of a label.
fn escaped(text: &str) -> String {
    let shown = text.chars().take(MAX_VERSION_CHARS).filter(|letter| !letter.is_control());
    shown.collect::<String>().replace('\\', "\\\\").replace('"', "\\\"")
}
