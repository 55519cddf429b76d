//! The receivers of the cluster's alerts. Every request needs the token or an administrator.

use gossamer_proto::level;
use gossamer_proto::v1::{self, Code, Failure, alert_change, task};

use crate::{AskError, Client};

/// The alerts of a cluster.
#[derive(Clone, Copy)]
pub struct Alerts<'a>(pub &'a Client);

impl Alerts<'_> {
    /// Returns the receivers without their secrets, the muted concerns, and the last messages.
    pub async fn list(self) -> Result<v1::AlertList, AskError> {
        self.0.query("list the receivers of alerts", task::Kind::ReadAlerts(v1::ReadAlerts {})).await
    }

    /// Adds or removes a receiver, or begins or ends the muting of a concern.
    pub async fn change(self, kind: alert_change::Kind) -> Result<v1::AlertList, AskError> {
        let mut budget = self.0.budget(&*self.0.0.progress, "change the alerts".to_owned());
        let operation = Some(self.0.operation(&mut budget).await?);
        let change = v1::ChangeAlerts { operation, change: Some(v1::AlertChange { kind: Some(kind) }) };
        self.0.ask_for(task::Kind::ChangeAlerts(change), &mut budget).await
    }

    /// Edits the receiver of this name. Its empty fields stay as they are, unless the URL names another server.
    pub async fn edit_receiver(self, receiver: v1::AlertReceiver) -> Result<v1::AlertList, AskError> {
        match self.change(alert_change::Kind::Replace(Box::new(receiver))).await {
            // An older leader does not understand it.
            Err(AskError::Failure { doing, failure })
                if failure.code() == Code::Invalid && self.0.level() < level::RECEIVER_EDITS =>
            {
                let program = level::program(level::RECEIVER_EDITS);
                let why = format!(
                    "editing a receiver requires {program} on every machine; remove it and add it again"
                );
                Err(AskError::Failure { doing, failure: Failure::new(Code::Refused, why) })
            }
            changed => changed,
        }
    }

    /// Lets the leader send a message to a receiver.
    pub async fn test_receiver(self, name: &str) -> Result<v1::ReceiverTested, AskError> {
        let test = task::Kind::TestReceiver(v1::TestReceiver { name: name.to_owned() });
        self.0.query(&format!("test the receiver {name}"), test).await
    }
}
