//! The status for the page of a machine, whose readers need not know the words of the command line.

use gossamer_proto::outage::Outage;
use gossamer_proto::v1::Description;
use gossamer_web::Health;

use super::Status;
use super::lines::summary;
use crate::show::colour::Tone;

/// Whether everything is fine in one sentence, and the most pressing advice.
pub(in crate::command) fn health(description: &Description) -> Health {
    let status = Status::of(description, false);
    let state = match summary(&status).1 {
        Tone::Good => "good",
        Tone::Warning => "warning",
        Tone::Bad => "bad",
    };
    let advice = match (status.leader, status.concerns.first()) {
        (None, concern) => {
            let outage = status.state.as_ref().and_then(Outage::advice);
            outage.or_else(|| concern.map(|concern| concern.next.clone())).unwrap_or_default()
        }
        // The sentence already names this concern.
        (_, Some(concern)) if !status.healthy => concern.next.clone(),
        (_, Some(concern)) => concern.to_string(),
        (_, None) => String::new(),
    };
    // With a leader, the sentence and the advice are about the first concern.
    let others = status.concerns.iter().skip(usize::from(status.leader.is_some()));
    let more = others.map(|concern| capital(&concern.to_string())).collect();
    let facts = status
        .facts(false)
        .iter()
        .map(|(label, text)| format!("{}: {text}", capital(label)))
        .chain(status.backups.iter().map(|job| format!("Backup: {}", job.line)))
        .collect();
    Health {
        state,
        sentence: sentence(&status),
        advice: capital(&advice),
        more,
        facts,
        can_lose: status.tolerates,
    }
}

fn sentence(status: &Status) -> String {
    let (here, all) = (status.here, status.voter_ids.len());
    if status.leader.is_none() && status.incomplete {
        return format!("This machine hears only {here} of {all} voting machines");
    }
    if status.leader.is_none() {
        let why = status.state.as_ref().map(Outage::sentence).unwrap_or_default();
        return format!("Files cannot be read or written now: {why}");
    }
    let wrong = status.concerns.first().filter(|_| !status.healthy);
    let wrong = wrong.map_or_else(String::new, |concern| format!("{}. ", concern.what));
    let files = match (status.missing_chunks, all + status.replicas) {
        (0, 1) => "files are on one machine only",
        (0, _) => "files are safe",
        _ => "some files have too few copies",
    };
    let loss = match status.tolerates {
        0 => "no further machine".to_owned(),
        1 => "1 more machine".to_owned(),
        more => format!("{more} more machines"),
    };
    format!("{}{}; the cluster can lose {loss}", capital(&wrong), capital(files))
}

/// The text with a capital letter at its beginning.
fn capital(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}
