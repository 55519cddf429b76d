//! The status for the web UI, whose readers need not know the words of the command line.
//!
//! # Invariant
//! The sentence says that files are safe only if there is no problem and no warning.

use gossamer_proto::health::{About, Concern, Health, connected_reports, may_lack_content};
use gossamer_proto::report::backup::JobStatus;
use gossamer_proto::report::far::FarReplica;
use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::report::outage::{Outage, best_informed};
use gossamer_proto::v1::Description;
use serde::Serialize;

use super::wording::capitalize;
use super::{Grade, History, Remedy, Space, Wording};

/// Whether everything is fine in one sentence, and the most pressing advice.
#[derive(Clone, Debug, Serialize)]
pub struct Summary {
    /// How worried a reader should be.
    pub state: Grade,
    /// The state in one sentence.
    pub sentence: String,
    /// What to do; empty if nothing.
    pub advice: String,
    /// Further problems and warnings, each with what to do.
    pub more: Vec<String>,
    /// Where the problems and warnings can be mended, the most pressing first.
    pub remedies: Vec<Remedy>,
    /// Whether there is a backup job, however it fares.
    pub has_backup: bool,
    /// Lines about what protects the files and what can be brought back, such as how far undo reaches.
    pub facts: Vec<String>,
    /// How many more machines may fail.
    #[serde(skip)]
    pub can_lose: usize,
}

impl Summary {
    /// Sums up a cluster.
    pub fn of(description: &Description) -> Summary {
        let health = Health::of(description);
        let wording = Wording::of(description);
        let state = Grade::of(description, &health);
        let mut others: Vec<&Concern> = health.concerns.iter().collect();
        let named = find_named(&health).map(|at| others.remove(at));
        let advice = if health.leader.is_none() {
            let outage = health.outage.as_ref().and_then(Outage::advice);
            outage.or_else(|| others.first().map(|concern| concern.next.clone())).unwrap_or_default()
        } else if let Some(concern) = named {
            concern.next.clone()
        } else if others.is_empty() {
            String::new()
        } else {
            others.remove(0).to_string()
        };
        Summary {
            state,
            sentence: sentence(description, &health, named, &wording),
            advice: wording.sentence(&advice),
            more: others.iter().map(|concern| wording.sentence(&concern.to_string())).collect(),
            remedies: Remedy::list(description, &health),
            has_backup: !JobStatus::all(description).is_empty(),
            facts: facts(description, &health).iter().map(|fact| wording.sentence(fact)).collect(),
            can_lose: health.tolerates,
        }
    }
}

/// The position of the concern that the sentence names. It skips the hint about too few voters, because it says how many may fail.
fn find_named(health: &Health) -> Option<usize> {
    health.leader?;
    health.concerns.iter().position(|concern| !health.is_healthy || concern.about != About::Spare)
}

fn facts(description: &Description, health: &Health) -> Vec<String> {
    let best = best_informed(description);
    let space = best.and_then(|best| best.spread.as_ref()).map(Space::of);
    let names = MachineNames::of(description);
    let safety = health.safety.iter().map(|safety| ("safety", safety.to_string()));
    safety
        .chain(space.iter().flat_map(|space| space.facts(&names, false)))
        .map(|(label, text)| format!("{}: {text}", if label == "convert" { "conversion" } else { label }))
        .chain(History::of(best, health.leader).describe())
        .chain(FarReplica::all(description).iter().map(|it| format!("Far replica: {}", it.line(&names))))
        .chain(JobStatus::all(description).iter().map(|job| format!("Backup: {}", job.line())))
        .collect()
}

fn sentence(
    description: &Description,
    health: &Health,
    named: Option<&Concern>,
    wording: &Wording,
) -> String {
    let here = health.voters_heard;
    let all = best_informed(description).map_or(0, |best| best.voters.len());
    if health.leader.is_none() && health.is_incomplete {
        return format!("This machine hears only {here} of {all} voting machines");
    }
    if health.leader.is_none() {
        let why = health.outage.as_ref().map(Outage::sentence).unwrap_or_default();
        return wording.sentence(&format!("files cannot be read or written now: {why}"));
    }
    if let Some(concern) = named.filter(|concern| concern.about == About::Safety) {
        return wording.sentence(&concern.what);
    }
    let wrong = named.map_or_else(String::new, |concern| format!("{}. ", wording.sentence(&concern.what)));
    let missing_chunks: u64 = connected_reports(description).map(|report| report.endangered_chunks()).sum();
    let is_unpaired =
        all == 1 && best_informed(description).is_some_and(|best| best.paired_partner().is_none());
    let files =
        match (missing_chunks, health.safety.as_ref().map(|safety| safety.machines + safety.far.len())) {
            (0, Some(1)) => return format!("{wrong}Files are on one machine only"),
            (0, _) if is_unpaired && !health.is_healthy => "some files may have only one copy",
            (0, _) if health.is_healthy && named.is_none() => "files are safe",
            (0, _) if health.reads.is_ok() && !may_lack_content(description) => "all files can be read",
            (0, _) => "some files may not be readable",
            _ => "some files have too few copies",
        };
    let loss = match health.tolerates {
        0 => "no further machine".to_owned(),
        1 => "1 more machine".to_owned(),
        more => format!("{more} more machines"),
    };
    format!("{wrong}{}; the cluster can lose {loss}", capitalize(files))
}
