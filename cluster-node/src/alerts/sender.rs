//! The rounds of a node: it looks at the cluster and, if it has the turn, sends what is due.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_client::Client;
use gossamer_client::alerts::Alerts;
use gossamer_proto::health::Findings;
use gossamer_proto::transport::channel::within_rpc;
use gossamer_proto::v1::peer_client::PeerClient;
use gossamer_proto::v1::{AlertReceiver, AlertSettings, AlertTurn, ReceiverKind, alert_change};
use gossamer_world::alerts::{About, Alert};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

use super::board::ROUND_INTERVAL;
use super::deliver::{Delivery, deliver, knock, note_sent};
use super::ledger::Notice;
use super::mail::Route;
use super::message::Message;
use super::time::{MINUTE, Moment};
use super::watch::Watch;
use crate::context::NodeContext;
use crate::outbound::HttpSender;
use crate::outbound::reach::Reach;

/// Maximum number of watching nodes: all voters, and some replicas.
const MAX_WATCHERS: usize = 9;
/// How often a heartbeat is sent.
const HEARTBEAT_INTERVAL: Duration = MINUTE;
/// The pause after the first failure. It doubles with each further one.
const MIN_RETRY_PAUSE: Duration = Duration::from_secs(15);
const MAX_RETRY_PAUSE: Duration = MINUTE.saturating_mul(5);
/// How often a mail is repeated for recipients that the server has deferred. That takes almost two hours.
const MAX_REPEATS: u32 = 24;
/// Within this time after the end of a cut, a round has found the members again.
const REJOIN_TIME: Duration = Duration::from_secs(15);

/// Watches while there is a receiver or a mute. Otherwise it does nothing at all.
pub(crate) async fn run(node: Arc<NodeContext>) {
    let (mut changes, mut sender) = (node.catalogue.access_changes(), None);
    loop {
        let access = node.catalogue.last_known_access().filter(|access| {
            let has_work = !access.alerts.receivers.is_empty() || !access.alerts.muted.is_empty();
            has_work && !access.backups.is_expiry_paused()
        });
        let Some(access) = access else {
            sender = None;
            match changes.changed().await {
                Ok(()) => continue,
                Err(_) => return,
            }
        };
        if node.config.provision.is_far || list_watchers(&node).contains(&node.member.node_id) {
            Box::pin(sender.get_or_insert_with(|| Sender::new(&node)).take_round(&access.alerts)).await;
        } else {
            sender = None;
        }
        sleep(node.alerts.clock.real(ROUND_INTERVAL)).await;
    }
}

fn list_watchers(node: &NodeContext) -> Vec<u64> {
    let view = node.view.borrow();
    view.voters.iter().chain(&view.replicas).copied().take(MAX_WATCHERS).collect()
}

/// Returns whether this node has the turn. If it claims it, all that it reaches then know the same about the receivers.
async fn claim_turn(node: &NodeContext) -> bool {
    let own_id = node.member.node_id;
    if node.config.provision.is_far {
        return node.alerts.hear_far_answers(ask_watchers(node, node.alerts.make_far_question()).await);
    }
    let Some(claim) = node.alerts.make_claim(own_id) else { return false };
    node.alerts.hear_answers(own_id, ask_watchers(node, claim).await)
}

/// Returns the answers of the other watching nodes that can be reached.
async fn ask_watchers(node: &NodeContext, claim: AlertTurn) -> Vec<AlertTurn> {
    let own_id = node.member.node_id;
    let ask = |id: u64| {
        let claim = claim.clone();
        async move {
            let mut client = PeerClient::with_interceptor(node.peers.channel(id)?, node.peers.target(id));
            Some(within_rpc(client.claim_alerts(claim)).await.ok()?.into_inner())
        }
    };
    let answers = join_all(list_watchers(node).into_iter().filter(|id| *id != own_id).map(ask)).await;
    answers.into_iter().flatten().collect()
}

/// This node's attempts at one receiver.
#[derive(Default)]
struct Attempts {
    last: Option<AbortOnDropHandle<()>>,
    /// Whether that has been accepted. It may still run, for deferred recipients, but gives way to the next message.
    is_accepted: Arc<AtomicBool>,
    /// When the next one may begin.
    not_before: Moment,
    pause: Duration,
}

struct Sender {
    node: Arc<NodeContext>,
    poster: Arc<HttpSender>,
    /// Made once a queue server is known.
    client: Option<Client>,
    watch: Watch,
    /// By the numbers of the receivers.
    attempts: BTreeMap<u64, Attempts>,
    unmuting: Option<AbortOnDropHandle<()>>,
}

impl Sender {
    fn new(node: &Arc<NodeContext>) -> Sender {
        Sender {
            node: node.clone(),
            poster: Arc::new(HttpSender::new(node, Reach::Alerts)),
            client: None,
            watch: Watch::default(),
            attempts: BTreeMap::new(),
            unmuting: None,
        }
    }

    async fn take_round(&mut self, settings: &AlertSettings) {
        let node = self.node.clone();
        let findings = self.look().await;
        // After the look, so that the ledger is the newer of the two.
        let has_turn = claim_turn(&node).await;
        let now = node.alerts.clock.now();
        node.alerts.ledger().tidy(settings, now);
        self.watch.observe(findings, &settings.muted, &node.alerts.ledger(), now);
        self.attempts
            .retain(|number, _| settings.receivers.iter().any(|receiver| receiver.number == *number));
        if has_turn {
            for receiver in &settings.receivers {
                self.serve(receiver, now);
                self.show_problem(receiver);
            }
            self.end_lapsed_mute();
        }
    }

    async fn look(&mut self) -> Findings {
        let (config, member) = (&self.node.config, &self.node.member);
        let queues = config.queues.borrow().clone();
        if self.client.is_none() && !queues.is_empty() {
            let like = gossamer_client::Config::new(config.world.clone(), queues.clone());
            let (trust, cluster) = (config.trust.clone(), member.cluster_id.clone());
            self.client = Client::new(gossamer_client::Config { trust, cluster, ..like }).ok();
        }
        let Some(client) = &self.client else { return Findings::without_description() };
        client.learn(&queues);
        let described = Box::pin(client.describe_routinely(member.epoch)).await;
        described.as_ref().map_or_else(Findings::without_description, Findings::of)
    }

    /// Begins an attempt if something is due.
    fn serve(&mut self, receiver: &AlertReceiver, now: Moment) {
        let attempts = self.attempts.entry(receiver.number).or_default();
        let (findings, mut ledger) = (self.watch.findings(), self.node.alerts.ledger());
        let told = ledger.told(receiver.number);
        if told.excuse_failure(&findings.unheard) {
            // Its warning is still among the findings.
            (attempts.pause, attempts.not_before) = (Duration::ZERO, now.plus(MIN_RETRY_PAUSE));
        }
        let is_accepted = attempts.is_accepted.load(Ordering::Acquire);
        if !is_accepted && attempts.last.as_ref().is_some_and(|last| !last.is_finished()) {
            return;
        }
        if (is_accepted || told.attempt.problem.is_empty()) && !attempts.pause.is_zero() {
            (attempts.pause, attempts.not_before) = (Duration::ZERO, now.plus(ROUND_INTERVAL));
        }
        if now < attempts.not_before {
            return;
        }
        let notice = if receiver.kind() == ReceiverKind::Heartbeat {
            if !findings.is_healthy {
                return;
            }
            attempts.not_before = now.plus(HEARTBEAT_INTERVAL);
            None
        } else {
            let Some(notice) = self.watch.decide(told, now) else { return };
            attempts.pause = (attempts.pause * 2).clamp(MIN_RETRY_PAUSE, MAX_RETRY_PAUSE);
            attempts.not_before = now.plus(attempts.pause);
            Some(notice)
        };
        attempts.is_accepted = Arc::default();
        let attempt = Attempt {
            is_accepted: attempts.is_accepted.clone(),
            poster: self.poster.clone(),
            receiver: receiver.clone(),
            may_be_cut_off: notice.is_some() && !told.attempt.unheard.is_empty(),
            notice,
            unheard: findings.unheard.clone(),
            is_healthy: findings.is_healthy,
        };
        attempts.last = Some(AbortOnDropHandle::new(tokio::spawn(Box::pin(attempt.run()))));
    }

    /// Renews or ends the warning about a receiver that fails.
    fn show_problem(&self, receiver: &AlertReceiver) {
        let (node, name) = (&self.node, &receiver.name);
        let (key, problem) = (format!("receiver {}", receiver.number), node.alerts.problem(receiver.number));
        if problem.is_empty() {
            return node.world.alerts.clear(&key);
        }
        let next = format!("{problem}; `gossamer alert test {name}` tries it at once");
        let alert = Alert::warning(About::Alerts, format!("receiver {name} fails"), next);
        node.world.alerts.raise_for(&key, node.alerts.lease, alert);
    }

    fn end_lapsed_mute(&mut self) {
        let (Some(what), Some(client)) = (self.watch.find_lapsed_mute(), &self.client) else { return };
        if self.unmuting.as_ref().is_some_and(|unmuting| !unmuting.is_finished()) {
            return;
        }
        let (change, client) = (alert_change::Kind::Unmute(what.clone()), client.clone());
        self.unmuting = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            if let Err(error) = Box::pin(Alerts(&client).change(change)).await {
                tracing::debug!(%error, "a mute was not ended");
            }
        })));
    }
}

/// One message or heartbeat on its way.
struct Attempt {
    poster: Arc<HttpSender>,
    receiver: AlertReceiver,
    /// `None` for a heartbeat.
    notice: Option<Notice>,
    /// Whether the last attempt has failed while members were not heard.
    may_be_cut_off: bool,
    unheard: BTreeSet<u64>,
    is_healthy: bool,
    is_accepted: Arc<AtomicBool>,
}

impl Attempt {
    async fn run(self) {
        let Attempt { poster, receiver, notice, may_be_cut_off, unheard, is_healthy, is_accepted } = self;
        let node = &poster.node;
        // At the end of a cut, the receiver may be reached a moment before the members are. The message would then be a false alarm.
        if may_be_cut_off {
            if let Err(problem) = knock(&poster, &receiver).await {
                node.alerts.ledger().told(receiver.number).note_attempt(&Err(problem), &unheard);
                return;
            }
            sleep(node.alerts.clock.real(REJOIN_TIME)).await;
            if !claim_turn(node).await || node.alerts.problem(receiver.number).is_empty() {
                return;
            }
        }
        let message = match &notice {
            Some(notice) => Message::of(node, notice, is_healthy),
            // A heartbeat has no words.
            None => Message::test(node),
        };
        let delivery = match deliver(&poster, &receiver, &message).await {
            Ok(delivery) => delivery,
            Err(problem) => {
                tracing::debug!(receiver = receiver.name, problem, "a receiver fails");
                node.alerts.ledger().told(receiver.number).note_attempt(&Err(problem), &unheard);
                return;
            }
        };
        node.alerts.ledger().told(receiver.number).note_attempt(&delivery.check_complete(), &BTreeSet::new());
        let Some(notice) = notice else { return };
        tracing::info!(receiver = receiver.name, "alert sent: {}", message.title);
        node.alerts.ledger().told(receiver.number).note_message(&notice, &unheard, node.alerts.clock.now());
        note_sent(node, &receiver, &message);
        // The others learn of it at once, in case this node is the next to fail.
        claim_turn(node).await;
        is_accepted.store(true, Ordering::Release);
        Box::pin(repeat_mail(&poster, receiver, &message, delivery)).await;
    }
}

/// Repeats a mail for the recipients that the server has deferred, as it does for greylisting.
async fn repeat_mail(
    poster: &HttpSender,
    mut receiver: AlertReceiver,
    message: &Message,
    mut delivery: Delivery,
) {
    let board = &poster.node.alerts;
    let Ok(route) = Route::of(&receiver) else { return };
    receiver.from = route.sender();
    let mut has_rejected = delivery.has_rejected;
    let mut pause = MIN_RETRY_PAUSE;
    for _ in 0..MAX_REPEATS {
        if delivery.deferred.is_empty() {
            return;
        }
        sleep(board.clock.real(pause)).await;
        pause = (pause * 2).min(MAX_RETRY_PAUSE);
        receiver.to.clone_from(&delivery.deferred);
        let Ok(repeated) = deliver(poster, &receiver, message).await else { continue };
        delivery = repeated;
        has_rejected |= delivery.has_rejected;
        if delivery.deferred.is_empty() && !has_rejected {
            board.ledger().told(receiver.number).note_attempt(&Ok(()), &BTreeSet::new());
        }
    }
}
