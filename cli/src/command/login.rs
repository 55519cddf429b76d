//! `gossamer login` and `gossamer logout`.
//!
//! # Invariants
//! - Only a credential that the cluster has accepted replaces a saved one.

use std::fs;
use std::io::{self, IsTerminal};
use std::time::Duration;

use gossamer_client::connect::given::refusals;
use gossamer_client::logins::{INVITATION_FRAGMENT, PasswordHash, Purpose, id_of};
use gossamer_client::{Client, ConnectError, Token};
use gossamer_proto::health::clocks;
use gossamer_proto::input::public_url::PublicUrl;
use gossamer_proto::v1::Description;
use gossamer_world::World;
use serde::Serialize;

use super::{client_of, session};
use crate::args::Common;
use crate::failure::{Failure, REFUSED, USAGE};
use crate::saved_login::SavedLogin;
use crate::show::{self, size, tell};
use crate::whereabouts::{self, ClusterAccess};
use crate::{question, this_machine, user_files};

/// How long `logout` waits for the cluster. A laptop may be far from it.
const LOGOUT_TIMEOUT: Duration = Duration::from_secs(5);
/// S3 refuses requests from a clock that is off by more than this.
const MAX_CLOCK_SKEW_MS: u64 = 15 * 60 * 1000;

/// The view of the web UI that signs in at the provider, and shows a key.
const COMMAND_LINE_FRAGMENT: &str = "#/sign-in/command-line";

/// A login in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    cluster: Option<&'a str>,
    /// Null for the token.
    name: Option<&'a str>,
    /// When the login session ends; null for the token and for a key.
    until: Option<String>,
}

enum Given {
    Credential(Token),
    Invitation(Token),
}

pub(super) async fn login(common: &Common, typed: Option<String>) -> Result<(), Failure> {
    let credential = match given(common, typed).await? {
        Given::Credential(credential) => credential,
        Given::Invitation(invitation) => accept(common, invitation).await?,
    };
    let login = SavedLogin { credential, queues: common.queue.clone() };
    let (client, _) = reach(common, &login).await?;
    let (cluster, name) = (login.credential.name(), login.credential.client());
    check_clock(&client).await?;
    let until_ms = match name {
        Some(_) => client.child(id_of(&login.credential)).await?.and_then(|session| session.until_ms),
        None => None,
    };
    login.write()?;
    warn_if_overridden(common, &login.credential);
    if common.json {
        return show::json(&Row { cluster: Some(cluster), name, until: until_ms.map(size::time) });
    }
    let who = name.map_or_else(|| "with its token".to_owned(), |name| format!("as {name}"));
    let until = until_ms.map(|until| format!(", until {}", size::minute(until))).unwrap_or_default();
    show::line(&format!("Signed in to cluster {cluster} {who}{until}"))?;
    if !common.quiet {
        let page = if cfg!(feature = "servers") { "`gossamer trust --install` for the web UI, " } else { "" };
        tell!("Next: `gossamer ls` for files, {page}`gossamer connect aws` for S3");
    }
    Ok(())
}

async fn given(common: &Common, typed: Option<String>) -> Result<Given, Failure> {
    let text = match (typed, common.given_token()?) {
        (Some(text), _) => text,
        (None, Some(token)) => {
            if common.is_token_exported && common.token_file.is_none() {
                tell!("Using GOSSAMER_TOKEN. Unset it to be prompted");
            }
            return Ok(Given::Credential(token));
        }
        (None, None) => question::secret("Token, key or invitation (not shown)".to_owned()).await?,
    };
    let text = if is_page(&text) { ask_for_key(text.trim()).await? } else { text };
    // Some messengers encode the sign.
    let text = text.replace("%40", "@");
    match text.split_once(INVITATION_FRAGMENT) {
        Some((_, invitation)) => Token::find(invitation).map(Given::Invitation).map_err(|_| {
            Failure::new(USAGE, "the invitation is incomplete or contains a typo; copy all of it again")
        }),
        None if text.contains('.') => {
            Token::find(&text).map(Given::Credential).map_err(|error| Failure::new(USAGE, error))
        }
        None => Err(Failure::new(
            USAGE,
            "give the token, a key, the link of an invitation, or for single sign-on the URL of the web UI. With a password, sign in to the web UI, and get a key under Account",
        )),
    }
}

/// Whether a text is the URL of a web UI, and no invitation.
fn is_page(text: &str) -> bool {
    text.trim().parse::<PublicUrl>().is_ok()
}

/// The browser brings the key, because only a key proves to this program which cluster it has reached.
async fn ask_for_key(page: &str) -> Result<String, Failure> {
    tell!("Open this address, sign in, and paste the key that it shows:");
    tell!("  {}/{COMMAND_LINE_FRAGMENT}", page.trim_end_matches('/'));
    question::secret("Key (not shown)".to_owned()).await
}

async fn reach(common: &Common, login: &SavedLogin) -> Result<(Client, ClusterAccess), Failure> {
    let access = whereabouts::of_login(common, login).await?;
    let client = client_of(common, access.queues.clone(), access.trust.clone())?;
    whereabouts::remember(common, &client, &access.trust).await;
    Ok((client, access))
}

/// Exchanges an invitation for a login session.
async fn accept(common: &Common, invitation: Token) -> Result<Token, Failure> {
    let invited = SavedLogin { credential: invitation, queues: common.queue.clone() };
    let (client, ClusterAccess { queues, trust }) = reach(common, &invited).await?;
    let name = invited.credential.client().unwrap_or_default();
    if let Err(error) = client.check_invitation(&invited.credential).await {
        let is_unknown = refusals(&queues, &trust)
            .await
            .iter()
            .any(|(_, refusal)| matches!(refusal, ConnectError::Key { .. }));
        let why = format!(
            "this invitation was replaced or withdrawn, or expired long ago: ask for another one, which `gossamer invite {name} --reset` makes"
        );
        return Err(if is_unknown { Failure::new(REFUSED, why) } else { error.into() });
    }
    let (world, password) = (World::real(), question::secret(format!("New password for {name}")).await?);
    let unused = |why: &str| Failure::new(USAGE, format!("{why}. The invitation is still valid"));
    let hash = PasswordHash::new(&password, &*world.random).map_err(|error| unused(&error.to_string()))?;
    if io::stdin().is_terminal() && question::secret("The same again".to_owned()).await? != password {
        return Err(unused("the passwords differ"));
    }
    let device = format!("gossamer on {}", world.host_name());
    let credential = client.accept_invitation(&invited.credential, hash, &device).await?;
    // Only this process has the session, so it is saved before anything else can fail.
    let login = SavedLogin { credential, ..invited };
    login.write().inspect_err(|_| tell!("The password is set, and works in the web UI"))?;
    whereabouts::until_accepted(&queues, &login.credential).await;
    Ok(login.credential)
}

/// Warns if this computer's clock will make other programs fail, whose own messages hide the cause. Fails if the cluster does not answer.
pub(super) async fn check_clock(client: &Client) -> Result<(), Failure> {
    if let Some((here, there)) = find_clock_skew(&client.describe().await?) {
        tell!(
            "This computer's clock shows {here}, and the cluster's {there}. Correct the wrong one; until then, S3 fails and HTTPS may fail"
        );
    }
    Ok(())
}

/// The times of this computer and of the cluster, if they are too far apart for S3.
pub(super) fn find_clock_skew(description: &Description) -> Option<(String, String)> {
    let here = World::real().clock.unix_ms();
    let there = clocks::median(&clocks::of_nodes(description))?;
    (there.abs_diff(here) > MAX_CLOCK_SKEW_MS).then(|| (size::minute(here), size::minute(there)))
}

fn warn_if_overridden(common: &Common, saved: &Token) {
    let exported =
        common.token.as_deref().filter(|_| common.is_token_exported).and_then(|text| Token::find(text).ok());
    if exported.is_some_and(|exported| exported != *saved) {
        tell!("Commands use GOSSAMER_TOKEN instead, as long as it is set");
    } else if let Ok(Some((dir, kept))) = this_machine::find_token()
        && kept != *saved
    {
        tell!(
            "Commands use the token in {} instead, because this machine belongs to cluster {}",
            dir.display(),
            kept.name()
        );
    }
}

pub(super) async fn logout(common: &Common) -> Result<(), Failure> {
    // A damaged file is removed, too.
    let (path, saved) = (SavedLogin::path()?, SavedLogin::read().unwrap_or_default());
    if path.exists() {
        fs::remove_file(&path).map_err(|error| user_files::failed(&path, &error))?;
    }
    if let Some(saved) = saved.as_ref().filter(|saved| saved.credential.client().is_some()) {
        let common = Common { timeout: common.timeout.min(LOGOUT_TIMEOUT), ..common.clone() };
        // A credential that is refused has ended already.
        if let Err(failure) = Box::pin(end_session(&common, saved)).await
            && failure.code != REFUSED
        {
            let id = id_of(&saved.credential);
            tell!(
                "The cluster was not told: {}. If this was a login session, `gossamer session end {id}` ends it",
                failure.message
            );
        }
    }
    let credential = saved.as_ref().map(|saved| &saved.credential);
    match credential.map(Token::name) {
        cluster if common.json => {
            show::json(&Row { cluster, name: credential.and_then(Token::client), until: None })
        }
        Some(cluster) => show::line(&format!("Signed out of cluster {cluster}")),
        None => show::line("Not signed in"),
    }
}

/// A key that is no login session stays valid, because it may be in use elsewhere.
async fn end_session(common: &Common, saved: &SavedLogin) -> Result<(), Failure> {
    let (client, access) = reach(common, saved).await?;
    match client.child(id_of(&saved.credential)).await? {
        Some(own) if own.purpose == Purpose::Session => {
            session::end(&client, &access, &own.name, &[own.id]).await
        }
        _ => Ok(()),
    }
}
