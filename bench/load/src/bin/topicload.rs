//! Publishes messages and counts those that arrive, through MQTT 3.1.1 or NATS. `bench/topics` runs it.
//!
//! All clients are threads of this process, so that one clock measures how long a message takes.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, sleep};
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Result, bail, ensure};
use clap::Parser;

/// Bytes of a message: its number, the time at which it was sent, and dots.
const MESSAGE_BYTES: usize = 256;
/// Number of messages in one write at full speed.
const BATCH_MESSAGES: u64 = 64;
/// How many messages the publisher may be ahead of the slowest subscriber. Gossamer queues twice as many for a client.
const MAX_MESSAGES_AHEAD: u64 = 4096;
/// If the slowest subscriber does not catch up within this time, the publisher assumes that messages are lost, and continues.
const STALL_TIMEOUT: Duration = Duration::from_millis(100);
/// Time until all brokers know of a subscription, and until everything runs at full speed.
const WARM_UP: Duration = Duration::from_secs(1);
/// How long to wait for subscriptions, and for the last messages.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between two checks of what has arrived.
const POLL_INTERVAL: Duration = Duration::from_micros(100);

/// Prints how many messages a second reach subscribers, all counted. With --rate, prints how long they take to the last subscriber instead:
/// median, 99th percentile and maximum in milliseconds, and how many did not reach all
#[derive(Parser)]
struct Load {
    /// Addresses; the publisher uses the first one, and subscribers are spread over all
    #[arg(required = true, value_name = "BROKER")]
    brokers: Vec<SocketAddr>,
    /// The brokers speak NATS instead of MQTT
    #[arg(long, conflicts_with = "rate")]
    nats: bool,
    /// Number of subscribers; each gets every message
    #[arg(long, value_name = "N", default_value_t = 1)]
    subscribers: usize,
    /// Messages a second, with QoS 1; default: as fast as possible
    #[arg(long, value_name = "N")]
    rate: Option<u64>,
    /// For how many seconds messages are published
    #[arg(long, value_name = "N", default_value_t = 3)]
    seconds: u64,
    /// Publish only in the even seconds of the wall clock, and so take twice as long
    #[arg(long, requires = "rate")]
    turns: bool,
}

/// A subscriber, as the publisher sees it.
struct Subscriber {
    has_subscribed: AtomicBool,
    /// The highest number that has arrived.
    last: AtomicU64,
    count: AtomicU64,
    /// Nanoseconds that each message took; 0 if it has not arrived. Only with --rate.
    took: Vec<AtomicU64>,
}

struct Run {
    load: Load,
    began: Instant,
    subscribers: Vec<Subscriber>,
}

fn main() -> Result<()> {
    let load = Load::parse();
    let messages = load.rate.unwrap_or(0) * load.seconds;
    let subscriber = |_| Subscriber {
        has_subscribed: AtomicBool::new(false),
        last: AtomicU64::new(0),
        count: AtomicU64::new(0),
        took: (0..messages).map(|_| AtomicU64::new(0)).collect(),
    };
    let subscribers = (0..load.subscribers).map(subscriber).collect();
    let run = Arc::new(Run { load, began: Instant::now(), subscribers });
    for at in 0..run.subscribers.len() {
        let run = run.clone();
        thread::spawn(move || run.follow(at));
    }
    while !run.subscribers.iter().all(|subscriber| subscriber.has_subscribed.load(Ordering::Relaxed)) {
        ensure!(run.began.elapsed() < WAIT_TIMEOUT, "the brokers do not let all subscribers in");
        sleep(POLL_INTERVAL);
    }
    sleep(WARM_UP);
    let publisher = run.load.connect(run.load.brokers[0], "load-publisher")?;
    let mut answers = publisher.try_clone()?;
    thread::spawn(move || io::copy(&mut answers, &mut io::sink()));
    match run.load.rate {
        Some(rate) => run.at_fixed_rate(rate, messages, publisher),
        None => run.at_full_speed(publisher),
    }
}

impl Run {
    /// Runs one subscriber. If its broker is gone, the subscriber moves to the next broker.
    fn follow(&self, at: usize) {
        let brokers = self.load.brokers.iter().cycle().skip(at % self.load.brokers.len());
        for broker in brokers {
            let Err(why) = self.subscribe(at, *broker);
            eprintln!("subscriber {at} at {broker}: {why}");
            sleep(STALL_TIMEOUT);
        }
    }

    fn subscribe(&self, at: usize, broker: SocketAddr) -> Result<!> {
        let (load, subscriber) = (&self.load, &self.subscribers[at]);
        let mut stream = load.connect(broker, &format!("load-{at}"))?;
        let subscribe: &[u8] = match (load.nats, load.rate) {
            (true, _) => b"SUB t 1\r\nPING\r\n",
            (false, None) => b"\x82\x06\0\x01\0\x01t\0",
            (false, Some(_)) => b"\x82\x06\0\x01\0\x01t\x01",
        };
        stream.write_all(subscribe)?;
        let (mut buffer, mut filled, mut answers) = (vec![0_u8; 256 << 10], 0, Vec::<u8>::new());
        loop {
            let count = stream.read(&mut buffer[filled..])?;
            ensure!(count > 0, "the connection has ended");
            filled += count;
            let (mut done, mut arrived, mut last) = (0, 0, 0);
            while let Some((length, incoming)) = load.parse_incoming(&buffer[done..filled])? {
                match incoming {
                    Incoming::Message(id, content) => {
                        if let Some(id) = id {
                            answers.extend([0x40, 2, id[0], id[1]]);
                        }
                        if let Some(number) = subscriber.take(content, self.began) {
                            (arrived, last) = (arrived + 1, number.max(last));
                        }
                    }
                    Incoming::Subscribed => subscriber.has_subscribed.store(true, Ordering::Relaxed),
                    Incoming::Other => {}
                }
                done += length;
            }
            // Updated once for all messages that were read together, because other threads read these values, too. The count comes first,
            // so that a message is counted before another thread sees its number.
            subscriber.count.fetch_add(arrived, Ordering::Relaxed);
            subscriber.last.fetch_max(last, Ordering::Release);
            buffer.copy_within(done..filled, 0);
            filled -= done;
            stream.write_all(&answers)?;
            answers.clear();
        }
    }

    fn at_full_speed(&self, mut publisher: TcpStream) -> Result<()> {
        let sum = |value: fn(&Subscriber) -> &AtomicU64| -> u64 {
            self.subscribers.iter().map(|subscriber| value(subscriber).load(Ordering::Acquire)).sum()
        };
        let slowest = || self.subscribers.iter().map(|one| one.last.load(Ordering::Relaxed)).min();
        let (begins, time) = (Instant::now() + WARM_UP, Duration::from_secs(self.load.seconds));
        let (mut number, mut bytes, mut warm) = (0, Vec::new(), None);
        loop {
            bytes.clear();
            for _ in 0..BATCH_MESSAGES {
                number += 1;
                self.load.put(number, Duration::ZERO, &mut bytes);
            }
            publisher.write_all(&bytes)?;
            let written = Instant::now();
            while slowest().is_some_and(|last| last + MAX_MESSAGES_AHEAD < number)
                && written.elapsed() < STALL_TIMEOUT
            {
                sleep(POLL_INTERVAL);
            }
            let now = Instant::now();
            if now < begins {
                continue;
            }
            let (since, before) = *warm.get_or_insert_with(|| (now, sum(|one| &one.count)));
            if now - since >= time {
                // Read in this order, so that messages that arrive in between do not look lost.
                let (last, count) = (sum(|one| &one.last), sum(|one| &one.count));
                println!("{:.0}", (count - before) as f64 / (now - since).as_secs_f64());
                let lost = last.saturating_sub(count);
                if lost > 0 {
                    eprintln!("{lost} messages were lost, {count} have arrived");
                }
                return Ok(());
            }
        }
    }

    fn at_fixed_rate(&self, rate: u64, messages: u64, mut publisher: TcpStream) -> Result<()> {
        let (mut begins, mut bytes) = (Instant::now(), Vec::new());
        if self.load.turns {
            let now = UNIX_EPOCH.elapsed()?;
            begins += Duration::from_secs((now.as_secs() + 1).next_multiple_of(2)) - now;
        }
        for number in 1..=messages {
            let quiet = Duration::from_secs(if self.load.turns { (number - 1) / rate } else { 0 });
            let due = begins + quiet + Duration::from_secs(number) / u32::try_from(rate)?;
            sleep(due.saturating_duration_since(Instant::now()));
            bytes.clear();
            self.load.put(number, self.began.elapsed(), &mut bytes);
            publisher.write_all(&bytes)?;
        }
        let slowest = |number: usize| {
            let took = self.subscribers.iter().map(|one| one.took[number].load(Ordering::Relaxed));
            // A message that some subscriber has not received counts as missing.
            took.min().filter(|least| *least > 0)?;
            self.subscribers.iter().map(|one| one.took[number].load(Ordering::Relaxed)).max()
        };
        let ended = Instant::now();
        let mut took: Vec<u64> = loop {
            let took: Vec<u64> = (0..messages as usize).filter_map(slowest).collect();
            if took.len() as u64 == messages || ended.elapsed() > WAIT_TIMEOUT {
                break took;
            }
            sleep(STALL_TIMEOUT);
        };
        took.sort_unstable();
        ensure!(!took.is_empty(), "no message has reached all subscribers");
        let ms = |part: usize| took[(took.len() * part / 100).min(took.len() - 1)] as f64 / 1e6;
        println!("{:.1} {:.1} {:.1} {}", ms(50), ms(99), ms(100), messages - took.len() as u64);
        Ok(())
    }
}

impl Subscriber {
    /// Records a message, and returns its number; `None` if the message is not from this run.
    fn take(&self, content: &[u8], began: Instant) -> Option<u64> {
        let (number, rest) = content.split_first_chunk()?;
        let (sent, _) = rest.split_first_chunk()?;
        let (number, sent) = (u64::from_be_bytes(*number), u64::from_be_bytes(*sent));
        if let Some(took) = self.took.get((number as usize).checked_sub(1)?) {
            // A session may still hold a message of an earlier run, whose timestamp is in the future by the clock of this run.
            let time = (began.elapsed().as_nanos() as u64).checked_sub(sent)?;
            // A message may arrive again after a broker has died; only its first arrival counts.
            let _ = took.compare_exchange(0, time.max(1), Ordering::Relaxed, Ordering::Relaxed);
        }
        Some(number)
    }
}

/// A packet from a broker.
enum Incoming<'a> {
    /// A message, with its packet id if it must be acknowledged.
    Message(Option<[u8; 2]>, &'a [u8]),
    Subscribed,
    Other,
}

impl Load {
    fn connect(&self, broker: SocketAddr, name: &str) -> Result<TcpStream> {
        let mut stream = TcpStream::connect(broker)?;
        stream.set_nodelay(true)?;
        if self.nats {
            stream.write_all(b"CONNECT {\"verbose\":false}\r\n")?;
            return Ok(stream);
        }
        // The session must be persistent if its broker may die.
        let is_clean = u8::from(self.rate.is_none()) << 1;
        let mut connect = vec![0x10, 12 + u8::try_from(name.len())?];
        connect.extend(b"\0\x04MQTT\x04");
        connect.extend([is_clean, 0, 0, 0, u8::try_from(name.len())?]);
        connect.extend(name.as_bytes());
        stream.write_all(&connect)?;
        Ok(stream)
    }

    /// Appends an encoded message to `into`.
    fn put(&self, number: u64, sent: Duration, into: &mut Vec<u8>) {
        match (self.nats, self.rate) {
            (true, _) => into.extend(b"PUB t 256\r\n"),
            // The length is in two bytes with seven bits each, the lower ones first.
            (false, None) => into.extend(b"\x30\x83\x02\0\x01t"),
            (false, Some(_)) => {
                into.extend(b"\x32\x85\x02\0\x01t");
                into.extend(((number % 65_535) as u16 + 1).to_be_bytes());
            }
        }
        let ends = into.len() + MESSAGE_BYTES;
        into.extend(number.to_be_bytes());
        into.extend((sent.as_nanos() as u64).to_be_bytes());
        into.resize(ends, b'.');
        if self.nats {
            into.extend(b"\r\n");
        }
    }

    /// Parses the first packet in `bytes`, and returns it with its length; `None` if it is incomplete.
    fn parse_incoming<'a>(&self, bytes: &'a [u8]) -> Result<Option<(usize, Incoming<'a>)>> {
        if self.nats { nats(bytes) } else { mqtt(bytes) }
    }
}

fn nats(bytes: &[u8]) -> Result<Option<(usize, Incoming<'_>)>> {
    let Some(end) = bytes.windows(2).position(|two| two == b"\r\n") else { return Ok(None) };
    let (line, next) = (&bytes[..end], end + 2);
    if line.starts_with(b"-ERR") {
        bail!("{}", String::from_utf8_lossy(line));
    }
    if line.starts_with(b"MSG ") {
        let content = bytes.get(next..next + MESSAGE_BYTES + 2);
        return Ok(content
            .map(|content| (next + MESSAGE_BYTES + 2, Incoming::Message(None, &content[..MESSAGE_BYTES]))));
    }
    Ok(Some((next, if line == b"PONG" { Incoming::Subscribed } else { Incoming::Other })))
}

fn mqtt(bytes: &[u8]) -> Result<Option<(usize, Incoming<'_>)>> {
    // No packet is so long that its length takes more than two bytes.
    let (kind, length, begins) = match bytes {
        [kind, length @ 0..=0x7f, ..] => (*kind, usize::from(*length), 2),
        [kind, low, high, ..] => (*kind, usize::from(low & 0x7f) | (usize::from(*high) << 7), 3),
        _ => return Ok(None),
    };
    let Some(body) = bytes.get(begins..begins + length) else { return Ok(None) };
    let incoming = match (kind >> 4, body) {
        (2, [_, reason @ 1..=0xff]) => bail!("the broker refuses this client, code {reason}"),
        (9, [.., 0x80]) => bail!("the broker refuses the subscription"),
        (9, _) => Incoming::Subscribed,
        (3, [0, 1, b't', high, low, content @ ..]) if kind & 6 != 0 => {
            Incoming::Message(Some([*high, *low]), content)
        }
        (3, [0, 1, b't', content @ ..]) => Incoming::Message(None, content),
        _ => Incoming::Other,
    };
    Ok(Some((begins + length, incoming)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An encoded message has the length that its header states, and can be parsed again.
    #[test]
    fn own_messages() {
        for rate in [None, Some(1)] {
            let load =
                Load { brokers: Vec::new(), nats: false, subscribers: 1, rate, seconds: 1, turns: false };
            let mut bytes = Vec::new();
            load.put(7, Duration::ZERO, &mut bytes);
            let Ok(Some((length, Incoming::Message(id, content)))) = load.parse_incoming(&bytes) else {
                panic!("{bytes:?}")
            };
            assert_eq!((length, id, content.len()), (bytes.len(), rate.map(|_| [0, 8]), MESSAGE_BYTES));
            assert!(matches!(load.parse_incoming(&bytes[..length - 1]), Ok(None)));
        }
    }
}
