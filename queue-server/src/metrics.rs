//! Renders `/metrics`: figures of this queue server's queues, of the cluster and of each node.
//!
//! A silent node has only `gossamer_node_up` 0, because its last figures would look current.

use std::collections::BTreeSet;

use gossamer_proto::health::{About, Health, Severity};
use gossamer_proto::report::backup::JobStatus;
use gossamer_proto::report::disk::{DiskState, is_out};
use gossamer_proto::report::far::FarReplica;
use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::report::outage::{best_informed, is_heard, replicas};
use gossamer_proto::v1::{Description, DiskReport, NodeReport};
use gossamer_world::metrics::Scrape;

use crate::queue::Queue;
use crate::server::Server;

/// Maximum length of a version in a label, because a node could report any text.
const MAX_VERSION_CHARS: usize = 64;

/// Renders all metrics. Those from other components in the same process come first.
pub(crate) fn render(server: &Server) -> String {
    let mut scrape = server.world.metrics.scrape();
    queues(&mut scrape, server);
    let description = server.describe();
    cluster(&mut scrape, &description);
    history(&mut scrape, &description);
    nodes(&mut scrape, &description);
    chunk_disks(&mut scrape, &description);
    scrape.to_string()
}

fn queues(scrape: &mut Scrape, server: &Server) {
    let state = server.dispatcher.lock();
    let (leader, read) = (state.queues.stats(Queue::Leader), state.queues.stats(Queue::Read));
    let counts = state.queues.counts();
    let connected = state.nodes.connected() as u64;
    let durations = [Queue::Leader, Queue::Read].map(|queue| state.queues.durations(queue).clone());
    drop(state);
    let labels = || ["leader", "read"].into_iter().map(|queue| vec![("queue", queue.to_owned())]);
    let help = "Time from the arrival of a task until a node answered it, or its time ran out.";
    scrape.series("queue_task_duration_seconds", help, labels().zip(durations));
    let mut both = |name: &str, help: &str, leader: u64, read: u64| {
        scrape.numbers(&format!("queue_{name}"), help, labels().zip([leader, read]));
    };
    both("queued_tasks", "Waiting tasks.", leader.queued, read.queued);
    both("leased_tasks", "Running leases.", leader.leased, read.leased);
    both("held_bytes", "Bytes of unanswered tasks.", leader.bytes, read.bytes);
    let (of_leader, of_read) = (counts.leader_answered, counts.read_answered);
    both("answered_total", "Tasks that a node answered.", of_leader, of_read);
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
        scrape.number(&format!("queue_{name}"), help, value);
    }
    scrape.number("queue_connected_nodes", "Nodes with a session.", connected);
    let uptime = server.started.elapsed().as_secs();
    scrape.number("queue_uptime_seconds", "Seconds since the start.", uptime);
    let version = vec![("version", env!("CARGO_PKG_VERSION").to_owned())];
    scrape.numbers("queue_info", "Always 1; the version of this queue server is a label.", [(version, 1)]);
}

fn cluster(scrape: &mut Scrape, description: &Description) {
    let health = Health::of(description);
    let sample = |what: &str, works: bool| (vec![("operation", what.to_owned())], u64::from(works));
    let samples = [sample("read", health.reads.is_ok()), sample("write", health.writes.is_ok())];
    scrape.numbers("cluster_ready", "Whether files can be read and written.", samples);
    let help = "Whether the cluster is ready and has no problem. Warnings do not count.";
    scrape.number("cluster_healthy", help, u64::from(health.is_healthy));
    let help = "How many more machines may fail without stopping writes.";
    scrape.number("cluster_tolerated_failures", help, health.tolerates as u64);
    concerns(scrape, &health);
    backups(scrape, &JobStatus::all(description));
    far_replicas(scrape, &FarReplica::all(description));
    let has_leader = u64::from(health.leader.is_some());
    scrape.number(
        "cluster_has_leader",
        "Whether there is a leader with a majority of the voters.",
        has_leader,
    );
    let voters = best_informed(description).map_or(&[][..], |best| &best.voters);
    let here = reports(description).filter(|report| voters.contains(&report.id)).count();
    scrape.number("cluster_voters", "Voting nodes, connected or not.", voters.len() as u64);
    scrape.number("cluster_voters_up", "Voting nodes that are connected.", here as u64);
}

fn history(scrape: &mut Scrape, description: &Description) {
    let Some(best) = best_informed(description) else { return };
    let history = best.history.unwrap_or_default();
    let retained = history.retained.unwrap_or_default();
    for (name, help, usage) in [
        ("undo_bytes", "Size of the deleted and replaced files that undo keeps.", retained.undo),
        ("snapshot_bytes", "Size of the deleted and replaced files that snapshots keep.", retained.snapshots),
        ("noncurrent_version_bytes", "Size of the noncurrent S3 versions.", retained.versions),
    ] {
        scrape.number(name, help, usage.unwrap_or_default().bytes);
    }
    let since_ms = history.begins_ms.max(history.shortened_to_ms);
    let window_ms =
        if since_ms == 0 { 0 } else { best.unix_ms.saturating_sub(since_ms).min(history.keep_ms) };
    let help = "How far undo reaches back. If it has given way, the shortest reach.";
    scrape.number("undo_window_seconds", help, window_ms / 1000);
}

fn backups(scrape: &mut Scrape, jobs: &[JobStatus<'_>]) {
    let mut add = |name: &str, help: &str, value: fn(&JobStatus<'_>) -> u64| {
        scrape.numbers(name, help, jobs.iter().map(|it| (vec![("name", it.job.name.clone())], value(it))));
    };
    let help = "Time of the state that the last good backup has; 0 before the first.";
    add("backup_last_success_timestamp_seconds", help, |it| it.good_ms().unwrap_or(0) / 1000);
    let help = "Age of the last good backup or, before the first, of the job.";
    add("backup_age_seconds", help, |it| {
        it.age_ms().unwrap_or_else(|| it.now_ms.saturating_sub(it.job.added_ms)) / 1000
    });
    add("backup_overdue", "Whether two intervals have passed without a good backup.", |it| {
        it.is_overdue().into()
    });
    add("backup_good", "Whether there is a backup, and nothing is known against it.", |it| {
        it.is_good().into()
    });
    add("backup_failed", "Whether the last run has failed.", |it| it.job.failed.is_some().into());
}

fn far_replicas(scrape: &mut Scrape, replicas: &[FarReplica<'_>]) {
    let mut add = |name: &str, help: &str, value: fn(&FarReplica<'_>) -> u64| {
        let sample =
            |replica: &FarReplica<'_>| (vec![("node", replica.status.id.to_string())], value(replica));
        scrape.numbers(name, help, replicas.iter().map(sample));
    };
    add("far_up", "Whether the far replica answers the leader.", |it| it.status.is_reached.into());
    add("far_behind_seconds", "For how long it has not been whole.", |it| it.behind_ms() / 1000);
    add("far_missing_bytes", "Maximum size of the chunks that it lacks.", |it| it.status.missing_bytes);
}

fn concerns(scrape: &mut Scrape, health: &Health) {
    let mut samples = Vec::new();
    for about in About::ALL {
        for (severity, name) in [(Severity::Problem, "problem"), (Severity::Warning, "warning")] {
            let count =
                health.concerns.iter().filter(|it| (it.about, it.severity) == (*about, severity)).count();
            samples.push((
                vec![("about", about.name().to_owned()), ("severity", name.to_owned())],
                count as u64,
            ));
        }
    }
    scrape.numbers("cluster_concerns", "Problems and warnings that `gossamer status` lists.", samples);
}

/// Returns the reports of all nodes that are not silent.
fn reports(description: &Description) -> impl Iterator<Item = &NodeReport> {
    description.nodes.iter().filter(|state| is_heard(state)).filter_map(|state| state.report.as_ref())
}

/// Name, help text, and a function that returns the value if there is one.
type Column = (&'static str, &'static str, fn(&NodeReport) -> Option<u64>);

const COLUMNS: [Column; 14] = [
    ("can_store", "0 if its disk is full, hangs or fails.", |it| {
        Some(u64::from(
            matches!(DiskState::of(it), DiskState::Working) || gossamer_proto::report::disk::is_waking(it),
        ))
    }),
    ("alerts", "Problems and warnings that the servers of its machine report.", |it| {
        Some(it.alerts.len() as u64)
    }),
    (
        "disk_free_bytes",
        "Free space on the disk of its data folder, or all its disks for large files.",
        |it| (it.disk_total_bytes > 0).then_some(it.disk_free_bytes),
    ),
    ("disk_size_bytes", "Size of the disk of its data folder, or all its disks for large files.", |it| {
        (it.disk_total_bytes > 0).then_some(it.disk_total_bytes)
    }),
    ("disks_out", "Chunk disks that are absent, hang or have failed.", |it| {
        Some(it.chunk_disks.iter().filter(|disk| is_out(disk)).count() as u64)
    }),
    ("stored_bytes", "Bytes of files that it holds.", |it| Some(it.stored_bytes)),
    ("releasable_bytes", "Space that undo would give back; measured while its disk is nearly full.", |it| {
        Some(it.releasable_bytes)
    }),
    ("missing_chunks", "Chunks that it should have but lacks.", |it| Some(it.missing_chunks)),
    ("endangered_chunks", "Missing chunks that are not just being converted.", |it| {
        Some(it.endangered_chunks())
    }),
    ("missing_bytes", "Maximum size of its missing chunks.", |it| Some(it.missing_bytes)),
    ("bad_found_total", "Places where its disk returned damaged data.", |it| Some(it.bad_found)),
    ("bad_healed_total", "Damaged places that were repaired.", |it| Some(it.bad_healed.min(it.bad_found))),
    ("reads_total", "Reads that it answered.", |it| Some(it.reads_served)),
    ("last_scrub_timestamp_seconds", "Unix time at which it last finished re-reading all its data.", |it| {
        (it.scrub_finished_ms > 0).then_some(it.scrub_finished_ms / 1000)
    }),
];

fn nodes(scrape: &mut Scrape, description: &Description) {
    let label = |id: u64| vec![("node", id.to_string())];
    let heard: Vec<&NodeReport> = reports(description).collect();
    let voters = best_informed(description).map_or(&[][..], |best| &best.voters).iter().copied();
    let all: BTreeSet<u64> =
        voters.chain(replicas(description)).chain(heard.iter().map(|report| report.id)).collect();
    let up = |id: &u64| (label(*id), u64::from(heard.iter().any(|report| report.id == *id)));
    let help = "Whether the node is connected. Of other nodes, only the machine is known.";
    scrape.numbers("node_up", help, all.iter().map(up));
    let names = MachineNames::of(description);
    let machine = |id: &u64| {
        (vec![("node", id.to_string()), ("machine", names.get(*id).unwrap_or("unknown").to_owned())], 1)
    };
    scrape.numbers(
        "node_machine_info",
        "Always 1; the name of its machine is a label.",
        all.iter().map(machine),
    );
    let newest = heard.iter().map(|report| report.last_log_index).max().unwrap_or(0);
    let lag = |report: &&NodeReport| (label(report.id), newest.saturating_sub(report.applied_index));
    scrape.numbers("node_lag_entries", "Log entries that it has not applied yet.", heard.iter().map(lag));
    for (name, help, value) in COLUMNS {
        let samples = heard.iter().filter_map(|report| Some((label(report.id), value(report)?)));
        scrape.numbers(&format!("node_{name}"), help, samples);
    }
    let info = |report: &&NodeReport| {
        let version = report.version.chars().take(MAX_VERSION_CHARS).filter(|letter| !letter.is_control());
        (vec![("node", report.id.to_string()), ("version", version.collect())], 1)
    };
    scrape.numbers("node_info", "Always 1; the version of the node is a label.", heard.iter().map(info));
}

/// Figures for each disk of the machines that have several.
fn chunk_disks(scrape: &mut Scrape, description: &Description) {
    let mut add = |name: &str, help: &str, value: fn(&DiskReport) -> u64| {
        let disks =
            reports(description).flat_map(|report| report.chunk_disks.iter().map(|disk| (report.id, disk)));
        scrape.numbers(
            name,
            help,
            disks
                .map(|(id, disk)| (vec![("node", id.to_string()), ("path", disk.path.clone())], value(disk))),
        );
    };
    add("chunk_disk_up", "0 if the disk is absent, hangs or has failed.", |it| u64::from(!is_out(it)));
    add("chunk_disk_stored_bytes", "Bytes of files on the disk.", |it| it.stored_bytes);
    add("chunk_disk_free_bytes", "Free space on the disk.", |it| it.free_bytes);
    add("chunk_disk_size_bytes", "Size of the disk.", |it| it.total_bytes);
}
