//! The sender for [`super::hostile`]: this test binary itself, started again on a host of the lab.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::time::{Duration, Instant};

use serde_json::json;

use crate::random::SplitMix;

/// The test name to pass with `--exact`.
pub(super) const TEST_NAME: &str = "lan::flood::flooder";
/// The environment variable with the target addresses, separated by commas. Without it nothing is sent.
pub(super) const TARGETS_VARIABLE: &str = "GOSSAMER_TEST_FLOOD";
/// Number of datagrams to send.
pub(super) const DATAGRAMS: u64 = 100_000;
/// Datagrams per [`TICK`], which makes 10,000 a second.
const DATAGRAMS_PER_TICK: u64 = 100;
const TICK: Duration = Duration::from_millis(10);
/// The discovery port.
const PORT: u16 = 8888;
/// Number of real requests to capture before sending begins.
const REQUESTS_TO_CAPTURE: usize = 4;

/// Bytes sent to each address, and bytes received from it.
#[derive(Default)]
struct Traffic {
    sent: BTreeMap<Ipv4Addr, u64>,
    answered: BTreeMap<Ipv4Addr, u64>,
    out: u64,
    back: u64,
}

/// Runs only when the test of [`super::hostile`] starts it; on its own it does nothing.
#[test]
#[ignore = "the test of lan::hostile runs it, inside a host of the lab"]
fn flooder() {
    let Ok(targets) = std::env::var(TARGETS_VARIABLE) else { return };
    let targets: Vec<Ipv4Addr> = targets.split(',').map(|address| address.parse().unwrap()).collect();
    let captured = capture_requests();
    println!("sending");
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).unwrap();
    socket.set_broadcast(true).unwrap();
    socket.set_nonblocking(true).unwrap();
    let mut traffic = Traffic::default();
    let mut random = SplitMix::new(8888);
    let began = Instant::now();
    for number in 0..DATAGRAMS {
        if number % DATAGRAMS_PER_TICK == 0 {
            traffic.receive(&socket);
            let due = TICK * (number / DATAGRAMS_PER_TICK) as u32;
            std::thread::sleep(due.saturating_sub(began.elapsed()));
        }
        let datagram = datagram(&captured, &mut random);
        traffic.send(&socket, &datagram, &targets, &mut random);
    }
    // Answers that arrive late count as well.
    std::thread::sleep(Duration::from_secs(1));
    traffic.receive(&socket);
    let by_address = |all: &BTreeMap<Ipv4Addr, u64>| {
        all.iter().map(|(address, bytes)| (address.to_string(), *bytes)).collect::<BTreeMap<_, _>>()
    };
    println!(
        "{}",
        json!({
            "datagrams": DATAGRAMS,
            "bytes_out": traffic.out,
            "bytes_back": traffic.back,
            "sent": by_address(&traffic.sent),
            "answered": by_address(&traffic.answered),
        })
    );
}

/// Listens until it has captured some requests that others broadcast.
fn capture_requests() -> Vec<Vec<u8>> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)).unwrap();
    // Begins on a new line, because the test harness may have printed part of one.
    println!("\nlistening");
    let mut buffer = [0; 2048];
    let mut receive = || socket.recv(&mut buffer).map(|length| buffer[..length].to_vec()).unwrap();
    (0..REQUESTS_TO_CAPTURE).map(|_| receive()).collect()
}

/// A third of the datagrams are random, a third are captured requests, and a third are modified ones.
fn datagram(captured: &[Vec<u8>], random: &mut SplitMix) -> Vec<u8> {
    let mut bytes = captured[random.below(captured.len())].clone();
    match random.below(3) {
        0 => (0..random.below(1400)).map(|_| random.next() as u8).collect(),
        1 => bytes,
        _ => {
            for _ in 0..=random.below(3) {
                let at = random.below(bytes.len().max(1));
                match random.below(3) {
                    0 => bytes.truncate(at),
                    1 => bytes.extend((0..random.below(64)).map(|_| at as u8)),
                    _ => bytes.iter_mut().skip(at).take(1).for_each(|byte| *byte ^= 1 << random.below(8)),
                }
            }
            bytes
        }
    }
}

impl Traffic {
    /// Broadcasts one datagram in ten; sends the others to a single target.
    fn send(&mut self, socket: &UdpSocket, datagram: &[u8], targets: &[Ipv4Addr], random: &mut SplitMix) {
        let one = [random.pick(targets)];
        let (to, hearers) = match random.below(10) {
            0 => (Ipv4Addr::new(10, 1, 0, 255), targets),
            _ => (one[0], &one[..]),
        };
        // If the socket's buffer is full, the datagram is not sent and not counted, which only makes the
        // checked limit stricter.
        if socket.send_to(datagram, SocketAddrV4::new(to, PORT)).is_ok() {
            self.out += datagram.len() as u64;
            for hearer in hearers {
                *self.sent.entry(*hearer).or_default() += datagram.len() as u64;
            }
        }
    }

    /// Counts the answers that have arrived.
    fn receive(&mut self, socket: &UdpSocket) {
        let mut buffer = [0; 2048];
        while let Ok((length, from)) = socket.recv_from(&mut buffer) {
            let std::net::SocketAddr::V4(from) = from else { continue };
            self.back += length as u64;
            *self.answered.entry(*from.ip()).or_default() += length as u64;
        }
    }
}
