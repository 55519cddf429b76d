//! Subscriptions. The other brokers are told of one before its client gets the answer. So the client misses nothing that is published
//! afterwards, at whichever broker.

use std::collections::BTreeSet;

use gossamer_proto::limits::{MESSAGE_BYTES, TOPIC_FILTERS, TOPIC_QUEUE};
use tokio::time::Instant;

use super::session::{CopyLacks, Queued};
use super::shared::{Group, Recipient, Subscriber};
use super::{AnswerTicket, BrokerState, ConnectionHandle};
use crate::codec::packet::{Ack, Packet, Qos, Subscribe, SubscriptionOptions, Unsubscribe, reason};
use crate::codec::properties::Key;
use crate::files;
use crate::topic::{is_filter, shared};

/// Maximum total length of the distinct filters at this broker, in bytes. They have to fit into one message to another broker, and so do a
/// session's filters together with its queue.
const MAX_TOTAL_FILTER_BYTES: usize = MESSAGE_BYTES / 8 * 3;

impl BrokerState {
    /// Adds subscriptions, and sends the retained messages for them.
    pub(crate) fn subscribe(&mut self, by: ConnectionHandle, subscribe: Subscribe, now: Instant) {
        let id = subscribe.properties.number(Key::SubscriptionId).unwrap_or_default();
        let mut room = MAX_TOTAL_FILTER_BYTES.saturating_sub(self.wanted_bytes);
        let Some(session) = self.connected(by) else { return };
        let Some(account) = session.connection().map(|connection| connection.account.clone()) else { return };
        let (mut reasons, mut added) = (Vec::new(), Vec::new());
        for (filter, options) in subscribe.filters {
            let is_known = session.filters.contains_key(&filter);
            // Each broker tells its own clients of files, so clients at several brokers cannot share the changes.
            let shares_files = shared(&filter).is_some_and(|(_, topics)| files::is_file(topics));
            let refused = if !is_filter(&filter) || shares_files {
                Some(reason::FILTER)
            } else if !account.may_subscribe(&filter) {
                Some(reason::NOT_AUTHORIZED)
            } else {
                let is_full = session.filters.len() >= TOPIC_FILTERS || filter.len() > room;
                // Each filter is compared with all retained messages, so the number of filters per packet is limited. Only a packet that
                // repeats filters can exceed the limit.
                let is_endless = added.len() >= TOPIC_FILTERS;
                Some(reason::QUOTA).filter(|_| !is_known && is_full || is_endless)
            };
            reasons.push(refused.unwrap_or(options.qos as u8));
            if refused.is_none() {
                room = room.saturating_sub(filter.len());
                session.filters.insert(filter.clone(), (options, id));
                added.push((filter, options, is_known));
            }
        }
        session.lacks = CopyLacks::All;
        let Some(ticket) = self.await_answer(by, Packet::SubAck(Ack::new(subscribe.id, 0), reasons)) else {
            return;
        };
        self.await_copy(by.session, ticket);
        for (filter, options, is_known) in &added {
            let changes = self.route_to(by.session, filter, *options, id, !is_known);
            self.await_heard(&changes, ticket, now);
            if shared(filter).is_none() && (options.retained == 0 || options.retained == 1 && !is_known) {
                self.send_retained(by.session, filter, *options, id, now);
            }
        }
        self.settle(ticket);
    }

    /// Ends subscriptions.
    pub(crate) fn unsubscribe(&mut self, by: ConnectionHandle, unsubscribe: &Unsubscribe) {
        let mut reasons = Vec::new();
        for filter in &unsubscribe.filters {
            let Some(session) = self.connected(by) else { return };
            let is_known = session.filters.remove(filter).is_some();
            session.lacks = CopyLacks::All;
            reasons.push(if is_known { reason::SUCCESS } else { reason::NO_SUBSCRIPTION });
            if is_known {
                self.unroute(by.session, filter, false);
            }
        }
        if let Some(ticket) = self.await_answer(by, Packet::UnsubAck(Ack::new(unsubscribe.id, 0), reasons)) {
            // Otherwise, the subscription could come back with the copy.
            self.await_copy(by.session, ticket);
            self.settle(ticket);
        }
    }

    /// Adds a session to the subscribers of a filter. Returns the changes that other brokers have to know.
    pub(super) fn route_to(
        &mut self,
        at: u32,
        filter: &str,
        options: SubscriptionOptions,
        id: u32,
        is_new: bool,
    ) -> Vec<(u64, u64)> {
        let subscriber = Subscriber { to: Recipient::Session(at), options, id };
        self.add_subscriber(filter, subscriber, 1);
        self.count_wish(filter, is_new.into())
    }

    /// Undoes [`BrokerState::route_to`]. The copy of a session takes no part in groups.
    pub(super) fn unroute(&mut self, at: u32, filter: &str, is_copy: bool) -> Vec<(u64, u64)> {
        if is_copy && shared(filter).is_some() {
            return Vec::new();
        }
        self.remove_subscriber(filter, Recipient::Session(at));
        self.count_wish(filter, -1)
    }

    /// Adds a subscriber of a filter, or changes its options.
    pub(super) fn add_subscriber(&mut self, filter: &str, subscriber: Subscriber, count: u32) {
        let Some((_, topics)) = shared(filter) else {
            let subscribers = self.tree.subscribers(filter);
            match subscribers.iter_mut().find(|known| known.to == subscriber.to) {
                Some(known) => *known = subscriber,
                None => subscribers.push(subscriber),
            }
            return;
        };
        let number = match self.shared.get(filter) {
            Some(number) => *number,
            None => {
                let number = self.groups.last_key_value().map_or(0, |(last, _)| last + 1);
                let group = Group::new(filter);
                self.shared.insert(group.filter.clone(), number);
                self.groups.insert(number, group);
                let all = SubscriptionOptions { qos: Qos::Exactly, ..SubscriptionOptions::default() };
                self.tree.subscribers(topics).push(Subscriber {
                    to: Recipient::Group(number),
                    options: all,
                    id: 0,
                });
                number
            }
        };
        let Some(group) = self.groups.get_mut(&number) else { return };
        match group.members.iter_mut().find(|(known, _)| known.to == subscriber.to) {
            Some(known) => *known = (subscriber, count),
            None => group.members.push((subscriber, count)),
        }
    }

    pub(super) fn remove_subscriber(&mut self, filter: &str, to: Recipient) {
        let Some((_, topics)) = shared(filter) else {
            return self.tree.remove(filter, |subscriber| subscriber.to == to);
        };
        let Some(number) = self.shared.get(filter).copied() else { return };
        let Some(group) = self.groups.get_mut(&number) else { return };
        group.members.retain(|(subscriber, _)| subscriber.to != to);
        if group.members.is_empty() {
            self.groups.remove(&number);
            self.shared.remove(filter);
            self.tree.remove(topics, |subscriber| subscriber.to == Recipient::Group(number));
        }
    }

    /// Counts how many sessions here want a filter, and tells the other brokers if that matters to them. Returns the brokers, and the
    /// numbers of the changes.
    fn count_wish(&mut self, filter: &str, more: i32) -> Vec<(u64, u64)> {
        let count = self.wanted.get(filter).copied().unwrap_or_default();
        let now = count.saturating_add_signed(more);
        if now == 0 {
            self.wanted_bytes -= self.wanted.remove(filter).map_or(0, |_| filter.len());
        } else if self.wanted.insert(filter.to_owned(), now).is_none() {
            self.wanted_bytes += filter.len();
        }
        if shared(filter).is_some() {
            return self.tell_wish(filter);
        }
        if count.min(1) == now.min(1) {
            // Another session may have subscribed a moment ago, and the other brokers may not have confirmed that yet.
            return if now > 0 {
                self.inlets.iter().map(|(node, inlet)| (*node, inlet.number)).collect()
            } else {
                Vec::new()
            };
        }
        self.tell_wish(filter)
    }

    fn tell_wish(&mut self, filter: &str) -> Vec<(u64, u64)> {
        let subscribers = self.subscriber_count(filter);
        self.inlets.iter_mut().map(|(node, inlet)| (*node, inlet.want(filter, subscribers))).collect()
    }

    /// The number that other brokers are told for a filter: 0 if no session here subscribes to it, otherwise 1. For a shared filter, the
    /// number of connected members of its group here is added.
    pub(super) fn subscriber_count(&self, filter: &str) -> u32 {
        if self.wanted.get(filter).is_none_or(|count| *count == 0) {
            return 0;
        }
        let group = self.shared.get(filter).and_then(|number| self.groups.get(number));
        let is_here = |(subscriber, _): &&(Subscriber, u32)| match subscriber.to {
            Recipient::Session(at) => {
                let session = self.sessions.get(at as usize).and_then(Option::as_ref);
                session.is_some_and(|session| session.connection().is_some())
            }
            _ => false,
        };
        1 + group.map_or(0, |group| group.members.iter().filter(is_here).count() as u32)
    }

    /// Tells the other brokers how many members of a session's groups are connected here, after its client has connected or left.
    pub(super) fn recount(&mut self, at: u32) {
        let Some(session) = self.session(at) else { return };
        let groups: Vec<String> =
            session.filters.keys().filter(|filter| shared(filter).is_some()).cloned().collect();
        for filter in groups {
            self.tell_wish(&filter);
        }
    }

    /// Delays an answer until the other brokers have confirmed these changes.
    pub(super) fn await_heard(&mut self, changes: &[(u64, u64)], ticket: AnswerTicket, now: Instant) {
        for (node, number) in changes {
            if self.inlets.get_mut(node).is_some_and(|inlet| inlet.awaited.add(*number, ticket, now)) {
                self.hold(ticket);
            }
        }
    }

    fn send_retained(&mut self, at: u32, filter: &str, options: SubscriptionOptions, id: u32, now: Instant) {
        let most = (4 * self.retained.len()).max(TOPIC_QUEUE);
        let own = self.session(at).filter(|_| options.no_local).map(|session| session.client.clone());
        let kept: Vec<Queued> = self
            .retained
            .matching(filter, now)
            .filter(|message| own.is_none() || message.by != own)
            .map(|message| Queued {
                message: message.clone(),
                qos: options.qos.min(message.qos),
                retain: true,
                ids: Some(id).filter(|id| *id > 0).into_iter().collect(),
                shared: None,
                is_overtaken: false,
                is_retained: true,
            })
            .collect();
        let Some(session) = self.session(at) else { return };
        // Limits the memory for a client that subscribes again and again.
        if session.retained.len() + kept.len() <= most {
            if session.lasts() && !kept.is_empty() {
                session.owed.insert(filter.to_owned());
            }
            session.retained.extend(kept);
        }
        if let Some(connection) = session.connection() {
            connection.signal.wake();
        }
    }

    /// Sends the retained messages that a client had not got yet when it left, as they are now.
    pub(super) fn send_owed(&mut self, at: u32, now: Instant) {
        let Some(session) = self.session(at) else { return };
        let owed = std::mem::take(&mut session.owed);
        let owed: Vec<(String, (SubscriptionOptions, u32))> = owed
            .into_iter()
            .filter_map(|filter| {
                let options = *session.filters.get(&filter)?;
                Some((filter, options))
            })
            .collect();
        if owed.is_empty() {
            return;
        }
        for (filter, (options, id)) in owed {
            self.send_retained(at, &filter, options, id, now);
        }
        // Messages that are already queued or in flight are not sent twice.
        let Some(session) = self.session(at) else { return };
        let name = |queued: &Queued| (queued.message.source, queued.message.number);
        let in_flight = session.flight.iter().filter_map(|flight| flight.queued.as_ref());
        let waiting: BTreeSet<(u64, u64)> = in_flight.chain(&session.queue).map(name).collect();
        session.retained.retain(|queued| !waiting.contains(&name(queued)));
    }
}
