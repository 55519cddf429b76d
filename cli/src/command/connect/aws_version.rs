//! Finds out whether the installed `aws` obeys the endpoint in a profile. That of Debian 12 does not, and goes to Amazon instead.

use std::time::Duration;

use tokio::process::Command;
use tokio::time::timeout;

/// How long `aws --version` may take.
const VERSION_TIMEOUT: Duration = Duration::from_secs(20);

/// Where `aws` takes the endpoint from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EndpointSource {
    Profile,
    CommandLine,
}

impl EndpointSource {
    /// A missing `aws` is taken for a recent one.
    pub(super) async fn of_installed() -> Self {
        match timeout(VERSION_TIMEOUT, Command::new("aws").arg("--version").kill_on_drop(true).output()).await
        {
            Ok(Ok(output)) => Self::of_version(&String::from_utf8_lossy(&output.stdout)),
            _ => Self::Profile,
        }
    }

    fn of_version(text: &str) -> Self {
        let mut numbers = text.trim_start_matches("aws-cli/").split('.').map(str::parse::<u32>);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(1)), Some(Ok(..29))) | (Some(Ok(2)), Some(Ok(..13))) => Self::CommandLine,
            _ => Self::Profile,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::EndpointSource::{self, CommandLine, Profile};

    #[test]
    fn versions() {
        let of = |version| EndpointSource::of_version(&format!("aws-cli/{version} Python/3.11.2"));
        assert_eq!(["1.22.34", "2.9.19"].map(of), [CommandLine; 2]);
        assert_eq!(["1.29.0", "2.13.0", "3.0.0", ""].map(of), [Profile; 4]);
    }
}
