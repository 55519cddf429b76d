//! The clients of the relays, which check what they get.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};
use gossamer_broker::codec::packet::{Ack, Connect, Packet, Publish, Qos, Step};
use gossamer_world::World;
use gossamer_world::memory::Memory;
use tokio::task::JoinSet;
use tokio::time::sleep;
use turmoil::Sim;

use super::{Progress, relay};
use crate::topics::CLIENT_HOST;
use crate::topics::broker::PORT;
use crate::topics::client::{Link, TOPIC};
use crate::world::{self, Connections};

const PUBLISHERS: usize = 4;
/// Pause between two messages of a publisher, and between two attempts to connect.
const PAUSE: Duration = Duration::from_millis(100);

pub(super) fn start(sim: &mut Sim<'_>, relays: usize, connections: &Connections, seed: u64) -> Rc<Progress> {
    let progress = Rc::new(Progress::default());
    progress.published.replace(vec![Vec::new(); PUBLISHERS]);
    let (world, shared) = (world::of_host(CLIENT_HOST, &Memory::new(), connections, seed), progress.clone());
    sim.client(CLIENT_HOST, async move {
        let mut all = JoinSet::new();
        let client =
            |relay| Client { world: world.clone(), progress: shared.clone(), relay, name: String::new() };
        for relay in 0..relays {
            all.spawn_local(client(relay).subscribe());
        }
        for number in 0..PUBLISHERS {
            all.spawn_local(client(number % relays).publish(number));
        }
        while let Some(ended) = all.join_next().await {
            ended??;
        }
        Ok(())
    });
    progress
}

struct Client {
    world: World,
    progress: Rc<Progress>,
    relay: usize,
    /// The client id and will of its present connection.
    name: String,
}

impl Client {
    /// Publishes one message after the other until all faults are over, and then a last one.
    async fn publish(mut self, number: usize) -> Result<()> {
        let (progress, mut link) = (self.progress.clone(), self.connect().await);
        for count in 0.. {
            sleep(PAUSE).await;
            let is_last = progress.are_faults_over.get();
            while !link.publish(format!("{number} {count}")).await {
                self.check_disconnect()?;
                link = self.connect().await;
            }
            progress.published.borrow_mut()[number].push(progress.now.get());
            if is_last {
                break;
            }
        }
        progress.ended_publishers.update(|ended| ended + 1);
        link.send(&Packet::Disconnect(Ack::default())).await;
        while link.next().await.is_some() {}
        Ok(())
    }

    /// Takes messages until the last one of each publisher is there.
    async fn subscribe(mut self) -> Result<()> {
        let progress = self.progress.clone();
        let published = || progress.published.borrow().iter().map(Vec::len).collect::<Vec<_>>();
        loop {
            let mut link = self.connect().await;
            link.subscribe().await;
            // The number of the message that has to come next from each publisher.
            let mut expected = Vec::new();
            let mut late = BTreeSet::new();
            while let Some(packet) = link.next().await {
                match packet {
                    Packet::SubAck(..) => {
                        // One message of each may be on its way.
                        expected = published().iter().map(|count| count + 1).collect();
                        progress.ready.borrow_mut().insert(self.relay);
                    }
                    Packet::Publish(publish) => {
                        self.check_message(str::from_utf8(&publish.payload)?, &mut expected, &mut late)?;
                        link.send(&Packet::Ack(Step::Acknowledged, Ack::new(publish.id, 0))).await;
                    }
                    _ => {}
                }
                if progress.ended_publishers.get() == PUBLISHERS && expected == published() {
                    ensure!(late.is_empty(), "{} never got (publisher, message) {late:?}", self.name);
                    progress.connected.borrow_mut().remove(&self.name);
                    return Ok(());
                }
            }
            progress.ready.borrow_mut().remove(&self.relay);
            self.check_disconnect()?;
        }
    }

    fn check_message(
        &self,
        text: &str,
        expected: &mut [usize],
        late: &mut BTreeSet<(usize, usize)>,
    ) -> Result<()> {
        let progress = &self.progress;
        let Some((publisher, count)) = text.split_once(' ') else {
            ensure!(
                !progress.connected.borrow().contains(text),
                "{text} is connected, but its will was published"
            );
            progress.wills.borrow_mut().insert(text.to_owned());
            return Ok(());
        };
        let (publisher, count): (usize, usize) = (publisher.parse()?, count.parse()?);
        let Some(next) = expected.get_mut(publisher) else { return Ok(()) };
        for missing in *next..count {
            let at = progress.published.borrow()[publisher][missing];
            ensure!(
                progress.is_in_outage(at),
                "{} lacks message {missing} of publisher {publisher}, from {at:?}",
                self.name
            );
            if !progress.may_be_unsaved(publisher, missing) {
                late.insert((publisher, missing));
            }
        }
        late.remove(&(publisher, count));
        *next = (count + 1).max(*next);
        Ok(())
    }

    fn check_disconnect(&self) -> Result<()> {
        let progress = &self.progress;
        let is_excused =
            progress.killed.borrow().contains(&self.relay) || progress.is_in_outage(progress.now.get());
        ensure!(is_excused, "{} was disconnected", self.name);
        progress.connected.borrow_mut().remove(&self.name);
        progress.disconnects.update(|count| count + 1);
        Ok(())
    }

    async fn connect(&mut self) -> Link {
        let host = relay::host(self.relay);
        loop {
            self.name = format!("{host}-{:x}", self.world.random.number());
            let (topic, payload) = (TOPIC.to_owned(), self.name.clone().into());
            let will = Some(Box::new(Publish { qos: Qos::Least, topic, payload, ..Publish::default() }));
            let connect = Connect { client: self.name.clone(), is_clean: true, will, ..Connect::default() };
            if let Some((link, _)) = Link::open_with(&self.world, &format!("{host}:{PORT}"), connect).await {
                self.progress.connected.borrow_mut().insert(self.name.clone());
                return link;
            }
            sleep(PAUSE).await;
        }
    }
}
