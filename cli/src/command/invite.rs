//! `gossamer invite`: a link with which a person chooses a password and signs in.

use gossamer_actions::rights::Home;
use gossamer_actions::text::name::shown;
use gossamer_client::Kind;
use gossamer_client::logins::{InvitationLink, SignInMethod, id_of};
use gossamer_client::provider::Provider;
use gossamer_proto::input::typed::for_shell;
use gossamer_proto::rights::Rights;
use gossamer_world::World;
use serde::Serialize;

use super::{client_of, credential, key};
use crate::args::{Common, Invite};
use crate::failure::{Failure, USAGE};
use crate::show::{self, qr, size, tell};
use crate::whereabouts::{self, ClusterAccess};

/// An invitation in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    id: String,
    until: Option<String>,
    /// Whether the key was made for this invitation.
    is_new: bool,
    #[serde(flatten)]
    link: InvitationLink,
}

pub(super) async fn run(common: &Common, invite: Invite) -> Result<(), Failure> {
    let name = &invite.name;
    let mut grants = key::rights(&invite.grants)?;
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let invitation = credential(&trust)?.for_client(name, &*World::real().random);
    let invitation = invitation.map_err(|_| {
        Failure::new(
            USAGE,
            format!("{name:?} cannot name a person: use 1 to 32 characters (a-z, 0-9, '-', '_')"),
        )
    })?;
    let client = client_of(common, queues.clone(), trust.clone())?;
    whereabouts::remember(common, &client, &trust).await;
    let provider = if invite.provider { Box::pin(Provider(&client).read()).await? } else { None };
    let link = InvitationLink::new(&client.endpoints().await?, &invitation, provider.as_ref());
    // If the name is taken, that is the better message.
    let wants_home = invite.home && client.find_holder(name).await?.is_none();
    let home = if wants_home { Some(Box::pin(Home::find(&client, name)).await?) } else { None };
    if let Some(home) = &home {
        home.add_grant(&mut grants);
    }
    let method = if invite.provider { SignInMethod::Provider } else { SignInMethod::Password };
    let invited = match invite.reset {
        true => client.invite_again(&invitation, method).await,
        false => client.invite_new(&invitation, &grants, &invite.groups, method).await,
    };
    invited.map_err(|error| match error.kind() {
        Kind::NotFound if !invite.reset && invite.groups.is_empty() => Failure::new(
            USAGE,
            format!("{name} is new, so specify their rights: --read, --write or --own, each with a FOLDER/, or --group or --home"),
        ),
        Kind::Condition => Failure::client(
            Kind::Condition,
            format!(
                "there is a key {name} already. Invite another person under another name. For this one, `gossamer invite {name} --reset` \
                 replaces the password, and `gossamer key grant {name}` changes the rights"
            ),
        ),
        _ => error.into(),
    })?;
    if let Some(home) = home {
        Box::pin(home.make(&client)).await.iter().for_each(|warning| tell!("{warning}"));
    }
    let id = id_of(&invitation);
    let until_ms = client.child(id).await?.and_then(|child| child.until_ms);
    whereabouts::until_accepted(&queues, &invitation).await;
    if common.json {
        return show::json(&Row {
            name,
            id: id.to_string(),
            until: until_ms.map(size::time),
            is_new: !invite.reset,
            link,
        });
    }
    show::line(&link.url)?;
    if common.quiet {
        return Ok(());
    }
    qr::tell(&link.url);
    let until = until_ms.map(|until| format!(", until {}", size::minute(until))).unwrap_or_default();
    let usable = if invite.provider { "a browser" } else { "a browser or for `gossamer login`" };
    tell!("Give this link to {name}, for {usable}. It works once{until}");
    if let Some(trust_url) = &link.trust_url {
        tell!(
            "A new device first gets the cluster's certificate at {trust_url}. It has to show this fingerprint (SHA-256):"
        );
        link.fingerprints.iter().for_each(|fingerprint| tell!("  {fingerprint}"));
    }
    link.warning.iter().for_each(|warning| tell!("{warning}"));
    if invite.reset {
        tell!(
            "Anyone who uses the link gets all rights of {name}, replaces the password, and ends the sessions"
        );
    } else if let Some((scope, _)) = grants.first()
        && invite.groups.is_empty()
        && grants.iter().all(|(_, rights)| !rights.has(Rights::READ))
    {
        tell!(
            "{name} can store files, but see none. For that: gossamer key grant {name} --read {}",
            for_shell(shown(scope))
        );
    }
    Ok(())
}
