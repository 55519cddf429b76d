//! How much a laptop fetches, and how fast.

use std::fs;
use std::time::{Duration, Instant};

use super::laptop::found;
use crate::content::{self, MIB};
use crate::hosts::Hosts;

/// Returns the bytes that have crossed the loopback interface of this test.
fn count_traffic() -> usize {
    let table = fs::read_to_string("/proc/thread-self/net/dev").unwrap();
    let counters = table.lines().find_map(|line| line.trim().strip_prefix("lo:")).unwrap();
    counters.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
fn the_limit_is_saved_and_an_appended_line_costs_little() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.pair("family/docs/").ok();
    ben.pair("family/docs/ --limit-rate 4MiB").ok();
    let mut mail = content::bytes(1, 9 * MIB).to_vec();
    anna.write("mail", &mail);
    anna.sync();
    let began = Instant::now();
    ben.sync();
    assert!(began.elapsed() >= Duration::from_millis(1900), "{:?}", began.elapsed());
    assert_eq!(ben.status()["limit_rate"], 4 * MIB);
    ben.pair("--limit-rate 5").fails(2, "unit");
    ben.pair("--limit-rate none").ok();
    assert!(ben.status()["limit_rate"].is_null());

    mail.extend(b"one more line");
    anna.write("mail", &mail);
    anna.sync();
    let before = count_traffic();
    ben.sync();
    let moved = count_traffic() - before;
    assert!(fs::read(ben.path("mail")).unwrap() == mail);
    assert!(moved < MIB, "{moved}");
}
