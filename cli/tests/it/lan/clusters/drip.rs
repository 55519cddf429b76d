//! A registry without a server: clusters switch to it while they are used, and members die.

use super::super::lab::Lab;
use super::{MEMBER_OPTIONS, World, drip_url};
use crate::cluster::{wait, wait_lasting};

/// Three clusters switch from Redis to a registry that runs on their own machines, and no command fails meanwhile, although Redis is gone
/// at the end. A cluster whose machine loses power counts as silent, while the other two still see each other. The silent cluster comes
/// back automatically, and still owns its name.
#[test]
fn changing_over() {
    let Some(lab) = Lab::start(4) else { return };
    let mut world = World::start(&lab, "redis", &["alpha", "beta", "gamma"], 1);
    world.clusters[1].put(&world.client, "own/file", 7, 100_000);
    world.url = drip_url(3);
    let world = &world;
    std::thread::scope(|scope| {
        let changing = scope.spawn(|| {
            (0..3).for_each(|at| world.join(at));
            (0..3).for_each(|at| world.wait_known(at, 3));
            lab.run(&world.client, &["redis-cli", "shutdown", "nosave"]);
            for at in 0..3 {
                wait("the new registry to be used", || {
                    world.run(at, &["clusters"]).ok().stderr.is_empty().then_some(())
                });
            }
        });
        while !changing.is_finished() {
            world.clusters[0].put(&world.client, "own/file", 1, 1000);
            world.clusters[0].check(&world.client, "own/file", 1, 1000);
            world.run(0, &["cat", "beta:own/file"]).ok();
        }
        changing.join().unwrap();
    });
    let silent = |at: usize| -> Vec<String> {
        let known = world.known(at).into_iter().filter(|cluster| cluster["stale"] == true);
        known.map(|cluster| cluster["name"].as_str().unwrap().to_owned()).collect()
    };
    lab.power_cycle(&["h1"]);
    for at in [1, 2] {
        wait_lasting("alpha alone to be silent", || (silent(at) == ["alpha"]).then_some(()));
    }
    lab.up("h1", &MEMBER_OPTIONS);
    (0..3).for_each(|at| world.wait_known(at, 3));
    wait_lasting("no complaint", || world.run(0, &["clusters"]).ok().stderr.is_empty().then_some(()));
}
