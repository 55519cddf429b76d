//! Addresses for servers on loopback.

use std::net::TcpListener;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

/// Ports for the servers: below the range that the kernel uses for outgoing connections, so that a port is still free when its server
/// restarts.
const PORTS: Range<u16> = 12_000..32_000;
/// Number of ports that a test process reserves at a time.
const PORTS_PER_BLOCK: usize = 500;

/// Ports that no other test process uses. The first port of each block stays bound, which tells other processes that the block is taken.
struct Ports {
    bound: Vec<TcpListener>,
    left: Range<u16>,
}

/// Returns a loopback address with a free port, which no other test gets, not even in another process.
pub fn address() -> String {
    static TAKEN: Mutex<Ports> = Mutex::new(Ports { bound: Vec::new(), left: 0..0 });
    let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
    loop {
        let Some(port) = taken.left.next() else {
            taken.take_block();
            continue;
        };
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return format!("127.0.0.1:{port}");
        }
    }
}

impl Ports {
    fn take_block(&mut self) {
        let free = |first: u16| Some((first, TcpListener::bind(("127.0.0.1", first)).ok()?));
        let (first, bound) = PORTS.step_by(PORTS_PER_BLOCK).find_map(free).expect("a free block of ports");
        self.bound.push(bound);
        self.left = first + 1..first + PORTS_PER_BLOCK as u16;
    }
}
