//! Tests the tree with a thousand nodes.

use gossamer_sim::tree;

/// Whichever nodes die, and however many at once, all living nodes soon have a place again. The tree is not much deeper than
/// necessary, no node is ever its own ancestor, and few messages are needed.
#[test]
fn a_thousand_nodes() {
    for seed in 0..5 {
        for (what, outcome) in tree::run(seed, 1000).unwrap_or_else(|error| panic!("seed {seed}: {error}")) {
            let well = outcome.beats <= 5.0 && outcome.too_deep <= 2 && outcome.messages <= 4.0;
            assert!(well, "seed {seed}, {what}: {outcome:?}");
        }
    }
}
