//! `gossamer provider`: single sign-on with OpenID Connect.

use gossamer_client::endpoints::{Endpoints, Reach};
use gossamer_client::logins::locate_page;
use gossamer_client::provider::Provider;
use gossamer_client::{Client, json};
use gossamer_proto::input::public_url::PublicUrl;
use gossamer_proto::provider::DEFAULT_CONFIRM_EVERY_MS;
use gossamer_proto::v1::{self, Binding};
use gossamer_world::text_file;
use serde::Serialize;

use super::own_client;
use crate::args::{Common, ProviderAction, SetProvider};
use crate::failure::{Failure, NOT_FOUND, usage};
use crate::show::{self, confirm, size, table, tell};

/// The provider in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    issuer: &'a str,
    client: &'a str,
    redirect_url: String,
    groups_claim: &'a str,
    scopes: &'a [String],
    confirm_every_ms: u64,
    people: Vec<Person<'a>>,
}

/// A bound person in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Person<'a> {
    name: &'a str,
    account: &'a str,
    subject: &'a str,
    confirmed: String,
    has_refresh_token: bool,
    /// Why the person has no rights now.
    suspended: Option<&'static str>,
}

pub(super) async fn run(common: &Common, action: ProviderAction) -> Result<(), Failure> {
    match action {
        ProviderAction::Set(given) => set(common, *given).await,
        ProviderAction::Show => {
            let client = own_client(common).await?;
            print(common, &client, &read(&client).await?).await
        }
        ProviderAction::Rm => {
            Provider(&own_client(common).await?).remove().await?;
            confirm(
                common,
                &serde_json::json!({ "removed": true }),
                "removed the provider; its people are suspended",
            )
        }
    }
}

async fn set(common: &Common, given: SetProvider) -> Result<(), Failure> {
    let mut client_secret = String::new();
    if let Some(file) = &given.secret_file {
        let text = text_file::read(file).map_err(|error| usage(format!("{}: {error}", file.display())))?;
        text.trim().clone_into(&mut client_secret);
        if client_secret.is_empty() {
            return Err(usage(format!("{} is empty", file.display())));
        }
    }
    let client = own_client(common).await?;
    let endpoints = client.endpoints().await?;
    let has_several_machines = client.describe_briefly().await?.nodes.len() > 1;
    let page_url = given.page.unwrap_or_else(|| locate_page(&endpoints));
    let every_ms = given.confirm_every.map(|every| u64::try_from(every.as_millis()).unwrap_or(u64::MAX));
    let provider = v1::Provider {
        issuer: given.issuer,
        client_id: given.client,
        client_secret,
        page_url,
        groups_claim: given.groups_claim,
        scopes: given.scopes,
        confirm_every_ms: every_ms.unwrap_or(DEFAULT_CONFIRM_EVERY_MS),
        ..v1::Provider::default()
    };
    Provider(&client).set(provider).await?;
    let provider = read(&client).await?;
    print(common, &client, &provider).await?;
    if provider.lacks_offline_access {
        tell!(
            "The provider does not list the scope offline_access, so it is not requested. Without it, people may get no refresh token, or \
             one that outlives their account. If the provider has that scope, add --scope offline_access"
        );
    }
    if has_several_machines && !is_cluster_address(&endpoints, &provider.page_url) {
        tell!(
            "{} is not an address of the whole cluster. If it leads to one machine, nobody can sign in while that is down. Give --page \
             a name of the cluster, its floating address, or a proxy for several machines",
            provider.page_url
        );
    }
    if !common.quiet && !common.json {
        tell!(
            "Register that redirect URL at the provider. To let its people in: gossamer group add staff --claim VALUE"
        );
    }
    Ok(())
}

/// Whether the web UI is known to stay at this URL when a machine fails.
fn is_cluster_address(endpoints: &Endpoints, page_url: &str) -> bool {
    let Ok(page) = page_url.parse::<PublicUrl>() else { return false };
    endpoints.public_url.as_deref() == Some(page_url)
        || endpoints.page.iter().any(|at| at.reach != Reach::Machine && page.has_authority(&at.authority()))
}

async fn read(client: &Client) -> Result<v1::Provider, Failure> {
    let missing =
        || Failure::new(NOT_FOUND, "this cluster has no provider; `gossamer provider set` adds one");
    Provider(client).read().await?.ok_or_else(missing)
}

async fn print(common: &Common, client: &Client, provider: &v1::Provider) -> Result<(), Failure> {
    let keys = client.keys().await?;
    let people = keys.iter().filter_map(|key| Some((key.name.as_str(), key.binding.as_ref()?)));
    if common.json {
        return show::json(&Row {
            issuer: &provider.issuer,
            client: &provider.client_id,
            redirect_url: provider.redirect_url(),
            groups_claim: &provider.groups_claim,
            scopes: &provider.scopes,
            confirm_every_ms: provider.confirm_every_ms,
            people: people.map(|(name, binding)| Person::of(name, binding)).collect(),
        });
    }
    let mut fields = vec![
        ("issuer", provider.issuer.clone()),
        ("client", provider.client_id.clone()),
        ("redirect URL", provider.redirect_url()),
        ("groups claim", provider.groups_claim.clone()),
        ("confirms every", size::retention(provider.confirm_every_ms)),
    ];
    fields.extend((!provider.scopes.is_empty()).then(|| ("further scopes", provider.scopes.join(" "))));
    table::print_fields(&fields)?;
    let lines: Vec<_> =
        people.map(|(name, it)| vec![name.to_owned(), it.label.clone(), describe_state(it)]).collect();
    if !lines.is_empty() {
        show::line("")?;
    }
    table::lines(&lines, &[]).iter().try_for_each(|line| show::line(line))
}

fn describe_state(binding: &Binding) -> String {
    match binding.explain_suspension() {
        Some(why) => format!("suspended: {why}"),
        None if binding.has_refresh_token => format!("confirmed {}", size::minute(binding.confirmed_ms)),
        None => format!(
            "no refresh token, so until {}; see --scope offline_access",
            size::minute(binding.expiry_ms())
        ),
    }
}

impl<'a> Person<'a> {
    fn of(name: &'a str, binding: &'a Binding) -> Self {
        Person {
            name,
            account: &binding.label,
            subject: &binding.subject,
            confirmed: json::time(binding.confirmed_ms),
            has_refresh_token: binding.has_refresh_token,
            suspended: binding.explain_suspension(),
        }
    }
}
