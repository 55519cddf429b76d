//! The status for people. It fits a screen of 24 lines and 80 columns, however many nodes there are.

use gossamer_actions::health::Grade;
use gossamer_proto::health::{About, Concern, INCOMPLETE};
use gossamer_proto::report::outage::Outage;

use super::{Machine, Status};
use crate::show::colour::{Tone, paint};
use crate::show::size;
use crate::show::width::{COLUMNS, cut, cut_words, wrap};

/// How many lines the concerns may take, including the advice for a missing leader, so that status and prompt fit on one screen.
const MAX_CONCERN_LINES: usize = 12;
/// Lines of a screen that the prompt and the first line leave.
const BODY_LINES: usize = 22;
/// The column at which the text of a concern begins.
const INDENT: usize = 12;
/// Characters of a cluster's name that are always shown.
const MIN_NAME_CHARS: usize = 8;
/// A store in use always has some space to free.
const MIN_SHOWN_FREEING_BYTES: u64 = 64 << 20;

/// The whole status; sizes in bytes if `exact`.
pub(super) fn lines(status: &Status, exact: bool) -> Vec<String> {
    let (summary, tone) = summary(status);
    // What there is to check follows in full. Other first lines end with something that is said only there.
    let summary = if status.healthy { cut_words(&summary, COLUMNS) } else { summary };
    let mut lines = vec![paint(&summary, tone)];
    if status.cluster_id.is_empty() || matches!(status.state, Some(Outage::Starting | Outage::Opening { .. }))
    {
        return lines;
    }
    let (waiting, facts) = (waiting(status), facts(status, exact));
    let concern_lines = MAX_CONCERN_LINES.min(BODY_LINES.saturating_sub(facts.len()));
    lines.extend(concerns(&status.concerns, concern_lines.saturating_sub(waiting.len())));
    lines.splice(1..1, waiting);
    // What is wrong matters more than where the cluster is.
    let room = (concern_lines + 1).saturating_sub(lines.len());
    lines.extend(status.endpoints.lines(&status.names).iter().take(room).map(|line| cut(line, COLUMNS)));
    lines.extend(facts.iter().map(|line| cut_words(line, COLUMNS)));
    lines
}

/// The first line: is everything fine, and what may fail next?
pub(in crate::command) fn summary(status: &Status) -> (String, Tone) {
    let tone = match status.grade {
        Grade::Good => Tone::Good,
        Grade::Warning => Tone::Warning,
        Grade::Bad => Tone::Bad,
    };
    if let Some(starting @ (Outage::Starting | Outage::Opening { .. })) = &status.state {
        return (format!("{starting}; `gossamer status --wait 1` waits for it"), tone);
    }
    if status.cluster_id.is_empty() {
        return ("no cluster yet: start a node with `gossamer node`".to_owned(), tone);
    }
    // The end of the line already says if too few nodes vote.
    let pressing: Vec<&Concern> =
        status.concerns.iter().filter(|concern| concern.about != About::Spare).collect();
    let named = pressing.first().map(|first| match pressing.len() {
        1 => first.what.clone(),
        count => format!("{} and {} more", first.what, count - 1),
    });
    let can_lose = match status.tolerates {
        1 => "can lose 1 more machine".to_owned(),
        count => format!("can lose {count} more machines"),
    };
    let text = match (status.leader, named) {
        (None, _) => no_leader(status),
        (_, None) if status.healthy => format!("fine; {can_lose}"),
        (_, Some(named)) if status.healthy => format!("fine; {can_lose}; check: {named}"),
        (_, None) => format!("DEGRADED; {can_lose}"),
        (_, Some(named)) => format!("DEGRADED, {named}; {can_lose}"),
    };
    let name = cut(&status.cluster, COLUMNS.saturating_sub(text.chars().count() + 2).max(MIN_NAME_CHARS));
    (format!("{name}: {text}"), tone)
}

fn no_leader(status: &Status) -> String {
    let (here, all) = (status.here, status.voter_ids.len());
    if status.incomplete {
        return format!("{INCOMPLETE}: {here} of {all} voters are heard there, and not the leader");
    }
    let sentence = status.state.as_ref().map(Outage::sentence).unwrap_or_default();
    match &status.state {
        // The last leader may still be running, so the line does not say `NO LEADER`.
        Some(Outage::NoLeader { last: Some(_) }) => sentence,
        _ => format!("NO LEADER: {sentence}"),
    }
}

/// Says that nothing can be read or written, and what to do. If the list is incomplete, that is not known, and a concern has the advice.
fn waiting(status: &Status) -> Vec<String> {
    let Some(outage) = status.state.as_ref().filter(|_| status.leader.is_none() && !status.incomplete) else {
        return Vec::new();
    };
    let next = outage.advice().map_or(String::new(), |advice| format!(": {advice}"));
    let mut lines = wrap(&format!("reads and writes{next}"), INDENT);
    label(&mut lines, "waiting", Tone::Bad);
    lines
}

/// Puts a word before the first of these lines, into its indentation.
fn label(lines: &mut [String], word: &str, tone: Tone) {
    if let Some(first) = lines.first_mut() {
        // Painted after padding: escape sequences have no width on a terminal.
        let padded = paint(&format!("  {word:<width$}", width = INDENT - 2), tone);
        *first = padded + first.trim_start();
    }
}

/// The lines for the concerns, at most `room` of them.
fn concerns(concerns: &[Concern], room: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for (at, concern) in concerns.iter().enumerate() {
        let mut text = wrap(&concern.to_string(), INDENT);
        if lines.len() + text.len() + usize::from(at + 1 < concerns.len()) > room {
            lines.push(format!("{:INDENT$}and {} more; --json lists all", "", concerns.len() - at));
            break;
        }
        let (word, tone) = if concern.is_problem() { ("fix", Tone::Bad) } else { ("check", Tone::Warning) };
        label(&mut text, word, tone);
        lines.extend(text);
    }
    lines
}

fn facts(status: &Status, exact: bool) -> Vec<String> {
    let list = |ids: &[u64]| status.names.list(ids);
    let size = |bytes| size::of(bytes, exact) + if exact { " bytes" } else { "" };
    let leader = match (status.leader, &status.machines[..]) {
        (None, _) => "none".to_owned(),
        (Some(id), [Machine { name: Some(name), .. }]) => format!("node {id} ({name})"),
        (Some(id), _) => status.names.node(id),
    };
    let which = if status.is_spread || status.space.is_some() { "the fullest" } else { "each" };
    let mut lines = vec![
        format!("  leader    {leader}"),
        format!(
            "  voters    {} of {} ready (nodes {})",
            status.voters,
            status.voter_ids.len(),
            list(&status.voter_ids)
        ),
    ];
    if !status.replica_ids.is_empty() {
        lines.push(format!("  replicas  {} (nodes {})", status.replicas, list(&status.replica_ids)));
    }
    lines.extend(status.far.iter().map(|replica| format!("  far       {}", replica.line)));
    lines.extend([
        format!("  log       at {}, slowest node {} behind", status.log_index, status.lag),
        format!("  files     {}, {} stored on {which} node", status.files, size(status.stored_bytes)),
        format!(
            "  disk      {} of {} free on the fullest node",
            size(status.disk_free_bytes),
            size(status.disk_total_bytes)
        ),
    ]);
    if status.freeing_bytes >= MIN_SHOWN_FREEING_BYTES {
        lines.push(format!("  freeing   {} there, by the time it is needed", size(status.freeing_bytes)));
    }
    lines.extend([
        format!(
            "  queues    {} writes, {} reads, {} parked",
            status.leader_queue, status.read_queue, status.parked
        ),
        format!("  reads     {} answered", status.reads.iter().map(|node| node.reads).sum::<u64>()),
        chunks(status, exact),
    ]);
    lines.extend(safety(status));
    for (label, text) in status.facts(exact) {
        // What is in brackets stays together, on a line of its own if need be.
        let line = format!("  {label:<width$}{text}", width = INDENT - 2);
        match line.split_once(" (").filter(|_| line.chars().count() > COLUMNS) {
            Some((first, rest)) => {
                lines.push(first.to_owned());
                lines.extend(wrap(&format!("({rest}"), INDENT));
            }
            None => lines.push(line),
        }
    }
    lines.extend(status.backups.iter().map(|job| format!("  backup    {}", job.line)));
    lines.extend(scrub(status));
    lines
}

/// What protects the files, unless a warning already says that nothing does.
fn safety(status: &Status) -> Vec<String> {
    let is_warning = status.concerns.iter().any(|concern| concern.about == About::Safety);
    let Some(safety) = status.safety.as_ref().filter(|_| !is_warning) else { return Vec::new() };
    let mut lines = wrap(&safety.text, INDENT);
    if let Some(first) = lines.first_mut() {
        *first = format!("  safety    {}", first.trim_start());
    }
    lines
}

/// How many chunks have too few copies. The missing copies are already being made.
fn chunks(status: &Status, exact: bool) -> String {
    match status.endangered_chunks {
        0 => "  chunks    0 with too few copies".to_owned(),
        1 => format!("  healing   1 chunk, {} to fetch", size::of(status.endangered_bytes, exact)),
        more => {
            let chunks = size::count(more);
            format!("  healing   {chunks} chunks, {} to fetch", size::of(status.endangered_bytes, exact))
        }
    }
}

/// The progress of all running scrubs together. None if there is none and nothing bad was found.
fn scrub(status: &Status) -> Option<String> {
    let (mut done, mut total) = (0u128, 0u128);
    for node in &status.healing {
        done += u128::from(node.scrub_done_bytes);
        total += u128::from(node.scrub_total_bytes);
    }
    if total == 0 && status.bad_found == 0 {
        return None;
    }
    let mut parts = Vec::new();
    parts.extend((done * 100).checked_div(total).map(|percent| format!("{percent} % of this pass")));
    // The oldest of the nodes' last scrubs counts: only up to then is everything known to be well.
    parts.push(match status.healing.iter().map(|node| node.scrub_finished_ms).min() {
        None | Some(0) => "none finished yet".to_owned(),
        Some(finished_ms) => format!("last finished {}", size::minute(finished_ms)),
    });
    parts.push(format!("{} bad", status.bad_found));
    if status.bad_found > 0 {
        parts.push(format!("{} healed", status.bad_healed));
    }
    Some(format!("  scrub     {}", parts.join(", ")))
}
