//! Nodes that get the log from other nodes instead of the leader.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};

impl Cluster {
    /// Waits until every running node has a place in the tree. Returns the output of `gossamer tree --json`, and the ids of the nodes
    /// that get the log from their parents.
    #[track_caller]
    fn wait_tree(&self, nodes: usize) -> (Vec<Value>, Vec<u64>) {
        let tree = self.wait("everybody to have a place in the tree", || {
            let tree = self.run(&["tree", "--json"]).ok().json();
            let has_place = |node: &&Value| node["role"] == "leader" || node["parent"].is_u64();
            (tree.iter().filter(has_place).count() == nodes).then_some(tree)
        });
        let fed = tree
            .iter()
            .filter(|node| node["leaders_own"] == false)
            .filter_map(|node| node["id"].as_u64())
            .collect();
        (tree, fed)
    }

    /// The position of the running node with this id.
    fn position(&self, id: u64, nodes: usize) -> usize {
        (0..nodes).find(|position| self.id(*position) == id).expect("a running node has this id")
    }
}

/// Nodes below the leader's own replicas have all files, small and large, and serve reads. They continue when their parent or the leader
/// dies. A node that was down for longer than the log reaches back gets a snapshot.
#[test]
fn beyond_the_leaders_replicas() {
    let tuning =
        ["--leaders-replicas", "2", "--children", "2", "--snapshot-entries", "60", "--keep-entries", "30"];
    let mut cluster = Cluster::tuned(1, 3, &tuning);
    cluster.run(&["config", "set", "voters", "3"]).ok();
    for _ in 0..5 {
        cluster.add_node();
    }
    let large = cluster.dir().join("large");
    content::write(&large, 1, 20 * MIB);
    let put = |cluster: &Cluster, name: &str| {
        cluster.run(&["put", "large", &format!("tree/{name}/large")]).ok();
        std::fs::write(cluster.dir().join("small"), name).unwrap();
        cluster.run(&["put", "small", &format!("tree/{name}/small")]).ok();
    };
    put(&cluster, "first");
    let fed = cluster.wait("three voters and two replicas to be the leader's own", || {
        let (_, fed) = cluster.wait_tree(8);
        (fed.len() == 3).then_some(fed)
    });
    cluster.wait_caught_up();
    // Each of these nodes serves reads, and the reads see everything that was written before.
    let mut idle: BTreeSet<u64> = fed.iter().copied().collect();
    cluster.wait("all of them to have served reads", || {
        assert_eq!(cluster.run(&["cat", "tree/first/small"]).ok().text(), "first");
        idle.retain(|id| !cluster.nodes().iter().any(|node| node["id"] == *id && node["reads"] != 0));
        idle.is_empty().then_some(())
    });

    // While this node is down, more entries are written than the log keeps.
    let away = cluster.position(fed[0], 8);
    cluster.kill(Who::Node(away));
    for number in 0..150 {
        cluster.run(&["put", "small", &format!("tree/many/{number}")]).ok();
    }
    cluster.start_again(Who::Node(away));
    cluster.wait_caught_up();

    // First the parent of another such node dies, and then the leader.
    let (tree, fed) = cluster.wait_tree(8);
    let parent = tree.iter().filter(|node| node["role"] != "leader").find_map(|node| {
        let id = node["id"].as_u64()?;
        tree.iter()
            .any(|child| child["parent"] == id && fed.iter().any(|fed| child["id"] == *fed))
            .then_some(id)
    });
    let parent = cluster.position(parent.expect("eight nodes with two children each are three levels"), 8);
    cluster.kill(Who::Node(parent));
    put(&cluster, "second");
    cluster.wait_caught_up();
    cluster.start_again(Who::Node(parent));
    let leader = cluster.leader();
    cluster.kill(Who::Node(leader));
    put(&cluster, "third");
    cluster.wait_caught_up();
    cluster.start_again(Who::Node(leader));
    cluster.wait_tree(8);
    cluster.wait_caught_up();
    cluster.verify();
}
