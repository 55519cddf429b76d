//! Whether clients accept a certificate, and for how much longer.

use std::ops::RangeInclusive;
use std::path::Path;

use gossamer_world::alerts::{About, Alert};

const HOUR_S: u64 = 3600;
const DAY_S: u64 = 24 * HOUR_S;
/// The warning begins with the last quarter of a certificate's life, within these limits. ACME clients renew it at the last third.
const MIN_NOTICE_S: u64 = 2 * DAY_S;
const MAX_NOTICE_S: u64 = 14 * DAY_S;

/// What clients check in a certificate, apart from its issuer.
pub(super) struct Validity {
    /// Unix time in seconds.
    pub(super) valid_s: RangeInclusive<u64>,
    pub(super) hosts: Vec<String>,
}

impl Validity {
    /// The most urgent thing to say about the certificate in `file`.
    pub(super) fn alert(&self, file: &Path, now_s: u64) -> Option<Alert> {
        let (begins_s, ends_s) = (*self.valid_s.start(), *self.valid_s.end());
        let notice_s = (ends_s.saturating_sub(begins_s) / 4).clamp(MIN_NOTICE_S, MAX_NOTICE_S);
        let next = |fault: &str| {
            format!(
                "the certificate in {} {fault}; a new one in its place is used without a restart",
                file.display()
            )
        };
        let refused = |what, when: String| {
            let fault = format!("{when} by the clock of its machine, so clients refuse it");
            Some(Alert::problem(About::Certificate, what, next(&fault)))
        };
        if now_s > ends_s {
            refused("the certificate has expired", format!("ended {} ago", span(now_s - ends_s)))
        } else if now_s < begins_s {
            refused("the certificate is not valid yet", format!("begins in {}", span(begins_s - now_s)))
        } else if ends_s - now_s < notice_s {
            let fault = format!("ends in {}", span(ends_s - now_s));
            Some(Alert::warning(About::Certificate, "the certificate expires soon", next(&fault)))
        } else if self.hosts.is_empty() {
            let fault = "has no subjectAltName, so browsers and many programs refuse it";
            Some(Alert::warning(About::Certificate, "the certificate names no host", next(fault)))
        } else {
            None
        }
    }
}

fn span(seconds: u64) -> String {
    match seconds / HOUR_S {
        0..2 => format!("{} min", seconds.div_ceil(60)),
        hours @ 2..48 => format!("{hours} hours"),
        hours => format!("{} days", hours / 24),
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::alerts::Severity::{Problem, Warning};

    use super::*;

    /// A certificate is a problem outside its time, and a warning shortly before its end.
    #[test]
    fn through_its_life() {
        let validity = Validity { valid_s: 10 * DAY_S..=100 * DAY_S, hosts: vec!["nas".to_owned()] };
        let at = |day| validity.alert(Path::new("a.pem"), day * DAY_S);
        assert_eq!((at(10), at(86)), (None, None));
        for (day, severity, text) in [
            (9, Problem, "begins in 24 hours"),
            (87, Warning, "ends in 13 days"),
            (103, Problem, "ended 3 days ago"),
        ] {
            assert!(
                at(day).is_some_and(|it| it.severity == severity && it.next.contains(text)),
                "{:?}",
                at(day)
            );
        }
    }
}
