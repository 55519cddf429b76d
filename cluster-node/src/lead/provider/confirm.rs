//! Asks the provider about each bound person at a fixed interval, and suspends those whom it refuses or has not confirmed for too long.
//!
//! # Invariants
//! - A refresh token is read after a read barrier, so a new leader does not send one that its predecessor has exchanged and replaced.
//! - A person with a refresh token expires only after an attempt has failed. So a cluster that was off for a week asks first.
//! - A refusal counts only if it is repeated, or the person has expired. Providers also refuse while their directory is down.
//!
//! # What it does not guarantee
//! - If a provider replaces a token at each use, and the leader fails before the log has the new one, that person has to sign in again.
//! - A new leader does not know of a first refusal, and so waits for a second one of its own.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use gossamer_oidc::{Error, Provider, Renewal};
use gossamer_proto::limits::RPC;
use gossamer_proto::provider::MAX_TOKEN_BYTES;
use gossamer_proto::v1::provider_change::Kind;
use gossamer_proto::v1::{self, Suspension};
use gossamer_world::alerts::{About, Alert};
use parking_lot::Mutex;

use super::propose;
use crate::lead::Lead;
use crate::lead::clock::median_ms;
use crate::storage::catalogue::client_keys::ClientKey;
use crate::storage::catalogue::provider::BoundPeople;

/// How often the leader looks whether somebody is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The longest pause after a failure.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(60);
/// Number of people who are confirmed at a time.
const PARALLEL_REQUESTS: usize = 4;
/// The interval of confirmations, divided by this, is the pause after a first refusal. Both together stay below an hour.
const REFUSAL_PAUSE_DIVISOR: u64 = 10;
const ALERT_KEY: &str = "provider";
/// Longer than a pause and a request that hangs. The alert of a former leader ends by itself.
const ALERT_TIME: Duration = Duration::from_secs(150);

/// Confirms people whenever this node leads.
pub(in crate::lead) async fn run(lead: &Lead) {
    let mut changes = lead.node.catalogue.access_changes();
    let refusals = FirstRefusals::default();
    loop {
        lead.pause(CHECK_INTERVAL).await;
        changes.mark_unchanged();
        let stored =
            lead.node.catalogue.access().and_then(|access| access.clients.provider_rows.provider.clone());
        let Some(stored) = stored else {
            lead.node.world.alerts.clear(ALERT_KEY);
            // The catalogue keeps the channel open.
            let _ = changes.changed().await;
            continue;
        };
        let Some(term) = lead.leading_term() else { continue };
        match Box::pin(confirm_due(lead, &stored, &refusals, term)).await {
            Ok(()) => lead.node.world.alerts.clear(ALERT_KEY),
            Err(Failed) => {
                tokio::time::sleep(MAX_RETRY_PAUSE.min(Duration::from_millis(stored.confirm_every_ms))).await
            }
        }
    }
}

/// Somebody could not be confirmed, and is still due.
struct Failed;

/// When the provider has first refused a person, by their number and the serial of their binding.
type FirstRefusals = Mutex<BTreeMap<(u64, u64), u64>>;

async fn confirm_due(
    lead: &Lead,
    stored: &Arc<v1::Provider>,
    refusals: &FirstRefusals,
    term: u64,
) -> Result<(), Failed> {
    let own_ms = lead.node.world.clock.unix_ms();
    if list_due(lead, stored, refusals, lead.agreed_ms().unwrap_or(own_ms)).is_empty() {
        return Ok(());
    }
    let due = list_due(lead, stored, refusals, median_ms(lead, own_ms).await.ok_or(Failed)?);
    if due.is_empty() {
        return Ok(());
    }
    let round =
        Round { lead, stored, refusals, provider: lead.provider_senders.discover(stored).await, term };
    let mut confirmations =
        stream::iter(due).map(|number| Box::pin(round.confirm(number))).buffer_unordered(PARALLEL_REQUESTS);
    let mut outcome = Ok(());
    while let Some(confirmed) = confirmations.next().await {
        outcome = outcome.and(confirmed);
    }
    outcome
}

fn list_due(lead: &Lead, stored: &v1::Provider, refusals: &FirstRefusals, now_ms: u64) -> Vec<u64> {
    let Some(access) = lead.node.catalogue.access() else { return Vec::new() };
    let mut refusals = refusals.lock();
    refusals.retain(|(number, serial), _| {
        let binding = access.clients.keys.get(number).and_then(|key| key.record.binding.as_deref());
        binding.is_some_and(|binding| binding.serial == *serial)
    });
    let is_due = |number: u64, binding: &v1::Binding| {
        if let Some(refused_ms) = refusals.get(&(number, binding.serial)) {
            return refused_ms.abs_diff(now_ms) >= stored.confirm_every_ms / REFUSAL_PAUSE_DIVISOR;
        }
        // A time in the future comes from clocks that were wrong.
        let is_renewable =
            binding.has_refresh_token && binding.confirmed_ms.abs_diff(now_ms) >= stored.confirm_every_ms;
        is_renewable || has_expired(binding, now_ms)
    };
    BoundPeople(&access.clients)
        .list()
        .filter(|(number, _, binding)| is_due(*number, binding))
        .map(|(number, ..)| number)
        .collect()
}

fn has_expired(binding: &v1::Binding, now_ms: u64) -> bool {
    binding.suspension() == Suspension::None && binding.expiry_ms() <= now_ms
}

/// The confirmations that are due at one moment.
struct Round<'a> {
    lead: &'a Lead,
    stored: &'a Arc<v1::Provider>,
    refusals: &'a FirstRefusals,
    provider: Result<Provider, Error>,
    term: u64,
}

impl Round<'_> {
    async fn confirm(&self, number: u64) -> Result<(), Failed> {
        let key = self.read_person(number).await?;
        let binding = key.record.binding.as_deref().ok_or(Failed)?;
        let now_ms = median_ms(self.lead, self.lead.node.world.clock.unix_ms()).await.ok_or(Failed)?;
        let name = &key.record.name;
        let suspend = |cause: Suspension| {
            Kind::Suspend(v1::Suspend { name: name.clone(), serial: binding.serial, cause: cause.into() })
        };
        if key.refresh_token.is_empty() {
            return if has_expired(binding, now_ms) {
                self.store(suspend(Suspension::Unconfirmed), now_ms).await
            } else {
                Ok(())
            };
        }
        let renewal = match &self.provider {
            Ok(provider) => Box::pin(provider.refresh(&key.refresh_token, &binding.subject, now_ms)).await,
            Err(error) => Err(error.clone()),
        };
        let Renewal { refresh_token, groups } = match renewal {
            Err(Error::Refused(_)) => {
                let is_repeated = self.refusals.lock().contains_key(&(number, binding.serial));
                if is_repeated || has_expired(binding, now_ms) {
                    return self.store(suspend(Suspension::Refused), now_ms).await;
                }
                self.refusals.lock().insert((number, binding.serial), now_ms);
                return Ok(());
            }
            Err(error) => Renewal { refresh_token: None, groups: Err(error) },
            Ok(renewal) => renewal,
        };
        let refresh_token = refresh_token
            .filter(|new| *new != key.refresh_token && new.len() <= MAX_TOKEN_BYTES)
            .unwrap_or_default();
        let mut confirm = v1::Confirm {
            name: name.clone(),
            serial: binding.serial,
            refresh_token,
            ..v1::Confirm::default()
        };
        let error = match groups {
            Ok(groups) => {
                let access = self.lead.node.catalogue.access().ok_or(Failed)?;
                confirm.claim_values = BoundPeople(&access.clients).keep_mapped(&groups);
                confirm.has_claims = true;
                return self.store(Kind::Confirm(confirm), now_ms).await;
            }
            Err(error) => error,
        };
        let next = format!(
            "{error}. People who sign in there are suspended three days after their last confirmation"
        );
        let alert = Alert::warning(About::Trust, "the OpenID provider fails", next);
        self.lead.node.world.alerts.raise_for(ALERT_KEY, ALERT_TIME, alert);
        let mut serial = binding.serial;
        if !confirm.refresh_token.is_empty() {
            self.store(Kind::Confirm(confirm), now_ms).await?;
            // A sign-in may have come between.
            let renewed = self.read_person(number).await?.record.binding.clone();
            serial =
                renewed.filter(|renewed| renewed.confirmed_ms == binding.confirmed_ms).ok_or(Failed)?.serial;
        }
        if has_expired(binding, now_ms) {
            let cause = Suspension::Unconfirmed.into();
            self.store(Kind::Suspend(v1::Suspend { name: name.clone(), serial, cause }), now_ms).await?;
        }
        Err(Failed)
    }

    /// Fails if the provider has changed since the round began, so that it gets no token of its successor.
    async fn read_person(&self, number: u64) -> Result<Arc<ClientKey>, Failed> {
        self.lead.node.raft.barrier(RPC).await.map_err(|_| Failed)?;
        let access = self.lead.node.catalogue.access().ok_or(Failed)?;
        let is_current = access.clients.provider_rows.provider.as_ref() == Some(self.stored);
        let key = access
            .clients
            .keys
            .get(&number)
            .filter(|_| is_current && self.lead.leading_term() == Some(self.term));
        key.cloned().ok_or(Failed)
    }

    async fn store(&self, kind: Kind, now_ms: u64) -> Result<(), Failed> {
        let stored = propose(self.lead, kind, now_ms, self.term).await;
        stored.map(drop).map_err(|error| {
            tracing::info!(%error, "an answer of the provider was not stored");
            Failed
        })
    }
}
