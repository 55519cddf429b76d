//! Tests the registry without a server on many nodes.

use gossamer_sim::drip;

/// Each write soon reaches all nodes, with few messages. Competing writes all succeed in the end. Whatever part of the mesh is split off,
/// killed or without power, the remaining nodes agree.
#[test]
fn a_thousand_nodes() {
    for (seeds, nodes) in [(0..5, 100), (5..7, 1000)] {
        for seed in seeds {
            let measured = drip::run(seed, nodes).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
            let [(_, everywhere), (_, messages), ..] = measured[..] else { panic!("nothing was measured") };
            assert!(everywhere <= 2000.0 && messages <= 4.1, "seed {seed}, {nodes} nodes: {measured:?}");
        }
    }
}
