//! What commands take from the servers on this machine. In the program without servers, `absent.rs` stands in for this file.

use std::path::{Path, PathBuf};

pub(crate) use gossamer_machine::credentials::key::of_client as client_credentials;
use gossamer_machine::credentials::{self, key};
pub(crate) use gossamer_machine::folders::unmounted;
use gossamer_machine::join::FoundingError;
use gossamer_machine::place;
use gossamer_proto::identity::credentials::Credentials;
use gossamer_proto::identity::token::Token;

use crate::failure::Failure;

/// The data folder in which commands look for the token, and the token in it.
pub(crate) fn find_token() -> Result<Option<(PathBuf, Token)>, Failure> {
    let dir = place::local()?;
    Ok(credentials::kept(&dir)?.map(|kept| (dir, kept.token)))
}

/// Fails if the data folder in which commands look for the token is locked.
pub(crate) fn check_unlocked() -> Result<(), Failure> {
    Ok(place::local().map_or(Ok(()), |dir| gossamer_machine::folders::check_unlocked(&dir))?)
}

/// The token and the key in `dir`, or else in the default data folder, if it has a token that this user can read.
pub(crate) fn find_credentials(dir: Option<&Path>) -> Option<Credentials> {
    let kept_in = |dir: &Path| Some(key::credentials(dir, credentials::kept(dir).ok().flatten()?.token));
    dir.and_then(kept_in).or_else(|| kept_in(&place::local().ok()?))
}

impl From<gossamer_machine::Error> for Failure {
    fn from(error: gossamer_machine::Error) -> Self {
        let code = error.kind().exit_code();
        match error {
            gossamer_machine::Error::Founding(FoundingError::ClusterExists { .. })
            | gossamer_machine::Error::NoRootUser => Failure::lines(code, error.to_string().lines()),
            gossamer_machine::Error::Restart => Failure::new(gossamer_machine::restart::EXIT_CODE, error),
            _ => Failure::new(code, error),
        }
    }
}
