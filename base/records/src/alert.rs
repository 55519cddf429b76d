//! The receivers of a cluster's alerts, and the concerns that are muted. Apply depends on the limits here, so they never change.

use crate::backup::is_name;
use crate::v1::{AlertReceiver, AlertSettings, ReceiverKind};

/// Maximum number of receivers. Each may have a warning, of which a machine has few.
pub const MAX_RECEIVERS: usize = 8;
/// Maximum number of muted concerns.
pub const MAX_MUTED: usize = 32;
/// Maximum number of addresses to which one receiver mails.
pub const MAX_RECIPIENTS: usize = 8;
/// Maximum length of a URL, a password, an address or a concern.
pub const MAX_TEXT_BYTES: usize = 2048;

/// Why a receiver cannot be stored.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReceiverError {
    /// Its name is not allowed.
    #[error(
        "the name of a receiver must have 1 to 32 letters, digits, `-` or `_`, and begin with a letter or digit"
    )]
    Name,
    /// It has none, or one of a later release.
    #[error("this kind of receiver is not known")]
    Kind,
    /// One of its texts is too long.
    #[error("a URL, a password or an address has at most {MAX_TEXT_BYTES} bytes")]
    Length,
    /// It mails to too many.
    #[error("a receiver mails to at most {MAX_RECIPIENTS} addresses")]
    Recipients,
}

impl AlertReceiver {
    /// Checks the limits. Whether its texts make sense is for the leader to say.
    pub fn check(&self) -> Result<(), ReceiverError> {
        let texts = [&self.host, &self.url, &self.user, &self.password, &self.from];
        if !is_name(&self.name) {
            Err(ReceiverError::Name)
        } else if self.kind() == ReceiverKind::Unspecified {
            Err(ReceiverError::Kind)
        } else if texts.into_iter().chain(&self.to).any(|text| text.len() > MAX_TEXT_BYTES) {
            Err(ReceiverError::Length)
        } else if self.to.len() > MAX_RECIPIENTS {
            Err(ReceiverError::Recipients)
        } else {
            Ok(())
        }
    }

    /// Fills the empty fields of an edit from the `stored` receiver. An edit that names another server gets none of its secrets, because
    /// that server would learn them.
    pub fn fill_from(&mut self, stored: &AlertReceiver) {
        self.number = stored.number;
        if !self.url.is_empty() && !split_origin(&self.url).eq(split_origin(&stored.url)) {
            return;
        }
        let texts = [
            (&mut self.url, &stored.url),
            (&mut self.user, &stored.user),
            (&mut self.password, &stored.password),
            (&mut self.from, &stored.from),
        ];
        for (edited, kept) in texts {
            if edited.is_empty() {
                edited.clone_from(kept);
            }
        }
        if self.to.is_empty() {
            self.to.clone_from(&stored.to);
        }
    }

    /// Returns what may be shown of it.
    pub fn without_secrets(&self) -> AlertReceiver {
        let (name, host) = (self.name.clone(), self.host.clone());
        AlertReceiver { name, host, kind: self.kind, number: self.number, ..AlertReceiver::default() }
    }
}

/// The parts of a URL before its path: the scheme, the host and the port.
fn split_origin(url: &str) -> impl Iterator<Item = &str> {
    url.split('/').take(3)
}

impl AlertSettings {
    /// Returns the receiver with this name.
    pub fn receiver(&self, name: &str) -> Option<&AlertReceiver> {
        self.receivers.iter().find(|receiver| receiver.name == name)
    }
}

impl ReceiverKind {
    /// The name in commands and JSON.
    pub fn name(self) -> &'static str {
        match self {
            ReceiverKind::Unspecified => "unknown",
            ReceiverKind::Text => "text",
            ReceiverKind::Json => "json",
            ReceiverKind::Mail => "mail",
            ReceiverKind::Heartbeat => "heartbeat",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_keeps_the_secrets_only_for_the_same_server() {
        let url = "https://ntfy.test/old".to_owned();
        let password = "sesame".to_owned();
        let stored = AlertReceiver { url, password, ..AlertReceiver::default() };
        for (typed, url, password) in [
            ("", "https://ntfy.test/old", "sesame"),
            ("https://ntfy.test/new", "https://ntfy.test/new", "sesame"),
            ("http://ntfy.test/old", "http://ntfy.test/old", ""),
            ("https://ntfy.test:8/old", "https://ntfy.test:8/old", ""),
            ("https://other.test/old", "https://other.test/old", ""),
        ] {
            let mut edit = AlertReceiver { url: typed.to_owned(), ..AlertReceiver::default() };
            edit.fill_from(&stored);
            assert_eq!((edit.url.as_str(), edit.password.as_str()), (url, password));
        }
    }
}
