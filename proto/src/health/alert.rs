//! Converts the [`Alerts`] of a machine to and from messages.

use gossamer_world::alerts::{About, Alert, Alerts, Severity};

use crate::v1::ReportedAlert;

/// The current alerts, for a report or a description.
pub fn reported_alerts(alerts: &Alerts) -> Vec<ReportedAlert> {
    alerts.current().into_iter().map(ReportedAlert::from).collect()
}

impl From<Alert> for ReportedAlert {
    fn from(Alert { severity, about, what, next }: Alert) -> Self {
        ReportedAlert { about: about.name().to_owned(), problem: severity == Severity::Problem, what, next }
    }
}

impl From<&ReportedAlert> for Alert {
    fn from(reported: &ReportedAlert) -> Self {
        // The alerts of a later program are shown, too.
        let about = About::ALL.iter().copied().find(|about| about.name() == reported.about);
        let new = if reported.problem { Alert::problem } else { Alert::warning };
        new(about.unwrap_or(About::Node), &reported.what, &reported.next)
    }
}
