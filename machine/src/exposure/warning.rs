//! A warning that lasts as long as its cause, and is logged when it begins.

use gossamer_world::World;
use gossamer_world::alerts::{About, Alert, Alerts};

/// At most one alert, which ends when this is dropped.
pub(super) struct Warning {
    alerts: Alerts,
    about: About,
    shown: Option<Alert>,
}

impl Warning {
    pub(super) fn new(world: &World, about: About) -> Warning {
        Warning { alerts: world.alerts.clone(), about, shown: None }
    }

    pub(super) fn show(&mut self, what: impl AsRef<str>, next: impl AsRef<str>) {
        let alert = Alert::warning(self.about, what, next);
        if self.shown.as_ref() != Some(&alert) {
            self.clear();
            // It is usual that another broker, or another `gossamer dev`, has a port.
            match self.about {
                About::Port => tracing::info!("{}: {}", alert.what, alert.next),
                _ => tracing::warn!("{}: {}", alert.what, alert.next),
            }
        }
        self.alerts.raise(&alert.what, alert.clone());
        self.shown = Some(alert);
    }

    pub(super) fn clear(&mut self) {
        if let Some(alert) = self.shown.take() {
            self.alerts.clear(&alert.what);
        }
    }
}

impl Drop for Warning {
    fn drop(&mut self) {
        self.clear();
    }
}
