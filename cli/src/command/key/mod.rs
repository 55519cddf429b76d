//! `gossamer key`: keys of people and programs, and what each may do.

mod listing;

use gossamer_actions::rights::{
    Remains, TypedRights, date, describe_end, find_remaining_access, list_dependents, scope,
};
use gossamer_client::{AskError, Client, Kind};
use gossamer_proto::rights::{GRANTS_AT_ONCE, GUESTS_NAME, Rights, is_login};
use gossamer_proto::{group, hex, name};
use gossamer_world::World;
use gossamer_world::text_file;
use serde::Serialize;

use self::listing::print;
use super::left_behind::Report;
use super::{client_of, credential, own_client};
use crate::args::{Common, Grants, KeyAction, Login};
use crate::failure::{Failure, combine, usage};
use crate::question;
use crate::show::{self, size, tell};
use crate::whereabouts::{self, ClusterAccess};

/// A new key in JSON. Fields are only ever added.
#[derive(Serialize)]
struct NewKey<'a> {
    name: &'a str,
    key: String,
    until: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<&'a str>,
}

pub(super) async fn run(common: &Common, action: KeyAction) -> Result<(), Failure> {
    match action {
        KeyAction::Add { name, grants, until, login } => {
            add(common, &name, &grants, until.as_deref(), &login).await
        }
        KeyAction::Ls => print(common, own_client(common).await?.keys_with_gone().await?),
        KeyAction::Grant { name, grants, revoke } => {
            let revoked: Vec<String> = revoke.iter().map(|given| scope(given)).collect::<Result<_, _>>()?;
            let grants = rights(&grants)?;
            if grants.is_empty() && revoked.is_empty() {
                return Err(usage(
                    "specify a change: --read, --write, --own or --revoke, each with a FOLDER/, or --topics",
                ));
            }
            check_count(grants.len() + revoked.len())?;
            if name == GUESTS_NAME && grants.iter().any(|(_, rights)| rights.has(Rights::OWN)) {
                return Err(usage("guests cannot own anything: no key can be made for a single one of them"));
            }
            Box::pin(grant(common, &name, &grants, &revoked)).await
        }
        KeyAction::Adopt { names, maker } => {
            let client = own_client(common).await?;
            let mut failures = Vec::new();
            for name in &names {
                failures.extend(client.adopt_key(name, maker.as_deref()).await.err());
            }
            combine(failures)?;
            let mut keys = client.keys().await?;
            keys.retain(|key| names.contains(&key.name));
            print(common, keys)
        }
        KeyAction::End { name, .. } if name == GUESTS_NAME => {
            Err(usage("to keep guests out: gossamer key grant @guests --revoke /"))
        }
        KeyAction::End { name, .. } if group::is_name(&name) => {
            Box::pin(super::group::remove(common, &name)).await
        }
        KeyAction::End { name, yes } => Box::pin(end(common, &name, yes)).await,
    }
}

/// Fails if the key still reaches a revoked place. The change holds all the same.
async fn grant(
    common: &Common,
    name: &str,
    grants: &[(String, Rights)],
    revoked: &[String],
) -> Result<(), Failure> {
    let client = own_client(common).await?;
    client.grant_key(name, grants, revoked).await?;
    let remaining = find_remaining_access(&client, name, grants, revoked).await?;
    let mut keys = client.keys().await?;
    keys.retain(|key| key.name == name);
    for key in keys.iter().filter(|key| grants.iter().any(|(scope, _)| key.withheld.contains(scope))) {
        let maker = key.maker.as_deref().unwrap_or_default();
        tell!(
            "{name} has no more rights than its maker {maker}; `gossamer key adopt {name}` changes the maker"
        );
    }
    print(common, keys)?;
    if remaining.is_empty() { Ok(()) } else { Err(Failure::lines(Kind::Condition.exit_code(), remaining)) }
}

/// Fails if something that the key has set up still lets somebody in.
async fn end(common: &Common, name: &str, is_confirmed: bool) -> Result<(), Failure> {
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let own = trust.token().and_then(|token| token.client().map(str::to_owned));
    let client = client_of(common, queues, trust.clone())?;
    whereabouts::remember(common, &client, &trust).await;
    let keys = client.keys().await?;
    let dependents = list_dependents(&keys, name);
    let listed = dependents.join(", ");
    if !dependents.is_empty() && !is_confirmed && question::can_be_asked() {
        let consequences = describe_end(&keys, name);
        for line in &consequences.lines {
            tell!("gossamer: {line}");
        }
        tell!("gossamer: to adopt one, run `gossamer key adopt NAME`");
        if let Some(action) = &consequences.question {
            question::confirm(action).await?;
        }
    }
    let ended = [&[name.to_owned()], &dependents[..]].concat();
    let is_own = own.as_ref().is_some_and(|own| ended.contains(own));
    let end = async || client.end_key(name).await.map_err(|error| end_failed(error, is_own));
    // The search for what the key has left must not delay its end, unless it needs that very key.
    if !is_own {
        end().await?;
    }
    let remains = Remains::find(&client, own.as_deref(), &ended, &keys).await;
    let is_closed = remains.is_closed();
    Report::tell_remains(name, remains);
    if is_own {
        end().await?;
    }
    if !dependents.is_empty() && !common.quiet {
        tell!("Ended with {name}: {listed}");
    }
    if is_closed {
        return Ok(());
    }
    Err(Failure::client(
        Kind::Condition,
        format!("{name} has ended, but what it has set up may still let somebody in"),
    ))
}

/// The failure of `key end`. `is_own`: the command has used the key that it was to end. A refusal of that key afterwards does not count as
/// success, because a server that does not know the key cannot prove that it belongs to the cluster.
fn end_failed(error: AskError, is_own: bool) -> Failure {
    match &error {
        AskError::Unknown { doing, last } if is_own => {
            let why =
                "this command uses that key, and its end closes the connection before the answer arrives";
            let next = "The outcome is UNKNOWN here; `gossamer key ls` with the token shows it";
            let text = format!("{doing}: most likely it has ended: {why}. {next} (last attempt: {last})");
            Failure::client(error.kind(), text)
        }
        _ => error.into(),
    }
}

async fn add(
    common: &Common,
    name: &str,
    grants: &Grants,
    until: Option<&str>,
    login: &Login,
) -> Result<(), Failure> {
    let until_ms = until.map(date).transpose()?;
    if until_ms.is_some_and(|until| until <= World::real().clock.unix_ms()) {
        return Err(usage(format!("--until {}: this time is in the past", until.unwrap_or_default())));
    }
    let bad = || usage(format!("{name:?} cannot name a key: use 1 to 32 characters (a-z, 0-9, '-', '_')"));
    if !name::is_label(name) {
        return Err(bad());
    }
    let grants = rights(grants)?;
    if grants.is_empty() {
        return Err(usage(
            "specify the key's rights: --read, --write or --own, each with a FOLDER/, or / for everything, or --topics",
        ));
    }
    check_count(grants.len())?;
    let with_secret = |id| secret(id, login).map(|secret| (id, secret));
    let login = login.id.as_deref().map(with_secret).transpose()?;
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let token = credential(&trust)?;
    let key = match &login {
        Some((_, secret)) => token.of_secret(name, secret),
        None => token.for_client(name, &*World::real().random),
    };
    let key = key.map_err(|_| bad())?;
    let client = client_of(common, queues.clone(), trust.clone())?;
    whereabouts::keep_searching(common, &client, &trust);
    let until_ms = match token.client() {
        Some(maker) => inherited(&client, maker, until_ms).await?,
        None => until_ms,
    };
    let known = login.as_ref().map_or(("", ""), |(id, secret)| (*id, secret.as_str()));
    client.add_login(&key, known, &grants, until_ms).await?;
    // The key is shown before anything else is waited for, because only this process has it.
    if common.json {
        let until = until_ms.map(size::time);
        let (id, secret) = login.as_ref().map(|(id, secret)| (*id, secret.as_str())).unzip();
        show::json(&NewKey { name, key: key.to_string(), until, id, secret })?;
    } else if let Some((id, secret)) = &login {
        tell!("The secret for {id}, which is shown only once:");
        show::line(secret)?;
    } else {
        tell!(
            "The key of {name}, which is shown only once. Use it like a token, for example in GOSSAMER_TOKEN:"
        );
        show::line(&key.to_string())?;
    }
    whereabouts::until_accepted(&queues, &key).await;
    Ok(())
}

/// The date that the cluster gives a new key: no later than that of the key `maker`.
pub(super) async fn inherited(
    client: &Client,
    maker: &str,
    wanted_ms: Option<u64>,
) -> Result<Option<u64>, Failure> {
    let keys = client.keys().await?;
    match keys.iter().find(|key| key.name == maker).and_then(|key| key.until_ms) {
        Some(limit) if wanted_ms.is_none_or(|wanted| wanted > limit) => {
            tell!("The new key expires at {}, together with the key {maker}.", size::minute(limit));
            Ok(Some(limit))
        }
        _ => Ok(wanted_ms),
    }
}

/// The secret that belongs to an id: from a file, or a new one.
fn secret(id: &str, login: &Login) -> Result<String, Failure> {
    let secret = match &login.secret_file {
        Some(file) => {
            let read =
                text_file::read(file).map_err(|error| usage(format!("{}: {error}", file.display())))?;
            read.trim().to_owned()
        }
        None => {
            let random = World::real().random;
            hex(&[random.id(), random.id()].concat())
        }
    };
    if is_login(id, &secret) {
        return Ok(secret);
    }
    Err(usage(
        "an id must have 3 to 128 visible ASCII characters, and none of / , or =; a secret must have 16 to 128 visible ASCII characters",
    ))
}

/// What the options grant, once for each scope.
pub(super) fn rights(given: &Grants) -> Result<Vec<(String, Rights)>, Failure> {
    let Grants { read, write, own, topics } = given.clone();
    Ok(TypedRights { read, write, own, topics }.parse()?)
}

fn check_count(count: usize) -> Result<(), Failure> {
    if count <= GRANTS_AT_ONCE {
        return Ok(());
    }
    Err(usage(format!("{count} folders; at most {GRANTS_AT_ONCE} at once, more with `gossamer key grant`")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A lost answer is explained if the command has ended its own key, and only then.
    #[test]
    fn end_of_the_own_key() {
        let lost = || AskError::Unknown { doing: "end the key anna".into(), last: "refused".into() };
        let (own, other) = (end_failed(lost(), true), end_failed(lost(), false));
        assert!(own.message.contains("most likely it has ended"), "{own:?}");
        assert!(!other.message.contains("most likely"), "{other:?}");
        assert_eq!(own.code, other.code);
    }
}
