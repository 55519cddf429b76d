//! Brokers that die or are cut off while clients publish: subscribers get every message, or are told that some are missing.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};

use super::{Client, Mesh};
use crate::codec::packet::Qos;
use crate::state::BrokerState;

/// A broker that was cut off dies for good. Subscribers hear that its last messages may be missing.
#[test]
fn dead_after_a_cut() {
    let mut mesh = Mesh::new(3);
    let (mut subscriber, _) = mesh.connect(1, "s", 0);
    subscriber.subscribe(&mut mesh, "t", Qos::Least);
    let (publisher, _) = mesh.connect(2, "p", 0);
    mesh.cut.insert((1, 2));
    mesh.settle();
    publisher.publish(&mut mesh, "t", "missing", false);
    mesh.kill(2);
    let (publisher, _) = mesh.connect(3, "p", 0);
    publisher.publish(&mut mesh, "t", "next", false);
    mesh.settle();
    assert_eq!((subscriber.messages(&mut mesh, true), subscriber.lost), (vec!["next".to_owned()], 1));
}

/// A broker was away for so long that the other one has forgotten it. It learns that messages are missing, and gets the retained ones.
#[test]
fn forgotten() {
    let mut mesh = Mesh::new(2);
    let (mut subscriber, _) = mesh.connect(1, "s", 0);
    subscriber.subscribe(&mut mesh, "k", Qos::Least);
    let (publisher, _) = mesh.connect(2, "p", 0);
    let (stream, now) = (mesh.links.remove(&(1, 2)).unwrap(), mesh.now);
    mesh.at(1).close_inlet(2, false, now);
    mesh.at(2).close_outlet(1, stream, now);
    mesh.now += Duration::from_secs(2 * 3600);
    let now = mesh.now;
    mesh.at(2).sweep(now);
    publisher.publish(&mut mesh, "k", "new", true);
    mesh.settle();
    assert_eq!((subscriber.messages(&mut mesh, true), subscriber.lost), (vec!["new".to_owned()], 1));
}

/// A broker that starts again lets clients in once the other one has subscribed there. Otherwise, subscribers would miss what they publish.
#[test]
fn met_again() {
    let mut mesh = Mesh::new(2);
    mesh.restart(1, Duration::from_secs(1));
    let now = mesh.now;
    assert!(mesh.at(1).is_new(now + Duration::from_secs(2)), "the other broker has answered");
    assert!(!mesh.at(1).is_new(now + Duration::from_secs(3)), "the wait has an end");
    assert!(
        mesh.at(2).inlet_wake(1).notified().now_or_never().is_some(),
        "the other broker reconnects at once"
    );
    mesh.settle();
    assert!(!mesh.at(1).is_new(now));
}

/// All brokers stop, and the one that has saved a session is the last to start. Its client hears that it may have missed what was published
/// before.
#[test]
fn starts_last() {
    let mut mesh = Mesh::new(2);
    let (client, _) = mesh.connect(1, "x", 60);
    client.subscribe(&mut mesh, "t", Qos::Least);
    let now = mesh.now;
    mesh.kill(2);
    mesh.at(1).close_inlet(2, false, now);
    mesh.stop_alone(1);
    mesh.brokers.insert(2, BrokerState::new(2002));
    let (publisher, _) = mesh.connect(2, "publisher", 0);
    publisher.publish(&mut mesh, "t", "missed", false);
    mesh.settle();
    let (mut back, is_present) = mesh.connect(1, "x", 60);
    publisher.publish(&mut mesh, "t", "next", false);
    mesh.settle();
    assert!(is_present);
    assert_eq!((back.messages(&mut mesh, true), back.lost), (vec!["next".to_owned()], 1));
}

/// Clients that move about while brokers are cut off get every acknowledged message, in the order of its publisher, or hear of a gap.
#[test]
fn at_random() {
    let mut complete = 0;
    for seed in 0..50 {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut mesh = Mesh::new(4);
        let (publisher, _) = mesh.connect(4, "publisher", 0);
        let (mut client, _) = mesh.connect(1, "x", 3600);
        client.subscribe(&mut mesh, "t", Qos::Least);
        let (mut got, mut published, mut lost) = (Vec::new(), 0, 0);
        for _ in 0..60 {
            match random.random_range(0..6) {
                0 => {
                    mesh.settle();
                    lost += client.lost;
                    let node = *[1, 2, 3].choose(&mut random).unwrap();
                    let (next, is_present) = mesh.connect(node, "x", 3600);
                    assert!(is_present, "seed {seed}");
                    client = next;
                }
                1 => {
                    mesh.cut.clear();
                    mesh.cut.insert((random.random_range(1..4), 4));
                }
                2 => mesh.cut.clear(),
                3 => got.extend(client.messages(&mut mesh, true)),
                _ => {
                    for _ in 0..random.random_range(1..20) {
                        publisher.publish(&mut mesh, "t", &published.to_string(), false);
                        published += 1;
                    }
                    mesh.settle();
                }
            }
        }
        mesh.cut.clear();
        mesh.settle();
        publisher.publish(&mut mesh, "t", &published.to_string(), false);
        mesh.settle();
        got.extend(client.messages(&mut mesh, true));
        lost += client.lost;
        let numbers: Vec<u32> = got.iter().map(|text| text.parse().unwrap()).collect();
        assert!(numbers.is_sorted_by(|one, next| one < next), "seed {seed}: {numbers:?}");
        let missing = published + 1 - numbers.len() as u32;
        assert!(missing == 0 || lost > 0, "seed {seed}: {missing} are missing, and nobody says so");
        complete += u32::from(missing == 0);
    }
    assert!(complete > 5, "only {complete} of 50 got everything");
}

/// A client of [`fifty_brokers`], which goes on elsewhere when its broker has died.
struct RoamingClient {
    name: String,
    client: Client,
    /// The last message from each source.
    seen: BTreeMap<u64, u64>,
    got: Vec<(usize, u32)>,
    lost: u64,
}

impl RoamingClient {
    fn take(&mut self, mesh: &mut Mesh) {
        for (source, number, text) in self.client.numbered(mesh) {
            let seen = self.seen.entry(source).or_default();
            if number > *seen {
                *seen = number;
                let (publisher, count) = text.split_once(' ').unwrap();
                self.got.push((publisher.parse().unwrap(), count.parse().unwrap()));
            }
        }
    }

    /// Connects to some broker. A client whose session is gone has been told that it may have missed something.
    fn connect(&mut self, mesh: &mut Mesh, node: u64) {
        let (client, is_present) = mesh.connect(node, &self.name, 3600);
        self.lost += self.client.lost + u64::from(!is_present);
        self.client = client;
        if !is_present {
            self.client.subscribe(mesh, "t", Qos::Least);
        }
    }
}

/// Of fifty brokers, some die and some are cut off for a while. Every subscriber gets every message that was acknowledged, in the order of
/// its publisher, or is told that some are missing.
#[test]
fn fifty_brokers() {
    for seed in 0..3 {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut mesh = Mesh::new(50);
        let mut subscribers: Vec<RoamingClient> = (0..20)
            .map(|number| {
                let name = format!("s{number}");
                let client = mesh.connect(number % 50 + 1, &name, 3600).0;
                client.subscribe(&mut mesh, "t", Qos::Least);
                RoamingClient { name, client, seen: BTreeMap::new(), got: Vec::new(), lost: 0 }
            })
            .collect();
        let mut publishers: Vec<(Client, u32)> =
            (0..5).map(|number| (mesh.connect(number * 7 + 2, &format!("p{number}"), 0).0, 0)).collect();
        for step in 0..120 {
            let nodes: Vec<u64> = mesh.brokers.keys().copied().collect();
            let mut some = || *nodes.choose(&mut random).unwrap();
            match step % 12 {
                3 => mesh.kill(some()),
                5 => {
                    let (one, other) = (some(), some());
                    mesh.cut.insert((one.min(other), one.max(other)));
                }
                11 => mesh.cut.clear(),
                _ => {}
            }
            mesh.settle();
            for subscriber in &mut subscribers {
                if !mesh.brokers.contains_key(&subscriber.client.node) {
                    let node = *nodes.iter().find(|node| mesh.brokers.contains_key(node)).unwrap();
                    subscriber.connect(&mut mesh, node);
                }
            }
            let at = step % publishers.len();
            let (publisher, count) = &mut publishers[at];
            if !mesh.brokers.contains_key(&publisher.node) {
                let node = *mesh.brokers.keys().next_back().unwrap();
                *publisher = mesh.connect(node, &format!("p{at}"), 0).0;
            }
            publisher.publish(&mut mesh, "t", &format!("{at} {count}"), false);
            *count += 1;
            mesh.settle();
            while publisher.answers(&mut mesh).is_empty() {
                mesh.pass_time(Duration::from_millis(500));
            }
            for subscriber in subscribers.iter_mut().filter(|_| step % 3 == 0) {
                subscriber.take(&mut mesh);
            }
        }
        mesh.cut.clear();
        mesh.settle();
        for subscriber in &mut subscribers {
            subscriber.take(&mut mesh);
            let lost = subscriber.lost + subscriber.client.lost;
            for (at, (_, count)) in publishers.iter().enumerate() {
                let of = |got: &&(usize, u32)| got.0 == at;
                let got: Vec<u32> = subscriber.got.iter().filter(of).map(|got| got.1).collect();
                assert!(
                    got.is_sorted_by(|one, next| one < next),
                    "seed {seed}, {}: {got:?}",
                    subscriber.name
                );
                let is_told = got.len() as u32 == *count || lost > 0;
                assert!(
                    is_told,
                    "seed {seed}, {}: {} of {count}, and nobody says so",
                    subscriber.name,
                    got.len()
                );
            }
        }
    }
}
