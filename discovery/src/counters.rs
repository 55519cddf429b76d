//! Counts of what has happened.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use gossamer_world::metrics::Scrape;

macro_rules! counts {
    ($($variant:ident $name:literal $help:literal,)*) => {
        /// Something that is counted.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Count {
            $(#[doc = $help] $variant,)*
        }

        const TABLE: &[(&str, &str)] = &[$(($name, $help),)*];
    };
}

counts! {
    Sent "sent" "Requests and censuses broadcast.",
    SendFailed "send_failed" "Datagrams that the kernel did not take.",
    Received "received" "Datagrams received.",
    ReceiveFailed "receive_failed" "Errors while receiving.",
    Heard "heard" "Good requests heard without a queue server to tell of.",
    Answered "answered" "Requests answered.",
    Answers "answers" "Good answers of queue servers.",
    Confirmed "confirmed" "Queue servers that confirmed themselves.",
    Census "census" "Censuses answered.",
    Foreign "foreign" "Queue servers of other clusters that answered a census.",
    Own "own" "Ignored: sent by this process.",
    BadMac "bad_mac" "Ignored: proof of another token, or changed on the way.",
    Malformed "malformed" "Ignored: none of the layouts.",
    Replayed "replayed" "Ignored: a nonce that was seen before.",
    OffLink "off_link" "Ignored: from outside the subnet of the interface.",
    Limited "limited" "Ignored: its source was answered within the last second.",
    Late "late" "Ignored: answer or confirmation of nothing that was asked lately.",
    Full "full" "Ignored: a queue server more than are remembered.",
}

/// All counts. They are relaxed atomics, so counting is cheap.
#[derive(Debug, Default)]
pub struct Counters([AtomicU64; TABLE.len()]);

impl Counters {
    /// How often something has happened.
    pub fn get(&self, count: Count) -> u64 {
        self.0[count as usize].load(Relaxed)
    }

    /// Increments a counter.
    pub(crate) fn add(&self, count: Count) {
        self.0[count as usize].fetch_add(1, Relaxed);
    }

    pub(crate) fn add_to(&self, scrape: &mut Scrape) {
        for ((name, help), value) in TABLE.iter().zip(&self.0) {
            scrape.number(&format!("discovery_{name}_total"), help, value.load(Relaxed));
        }
    }
}
