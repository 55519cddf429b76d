//! Translates the texts about a cluster's health for the web UI: machines by name, and screens in place of commands (ADR 156).
//!
//! # Invariants
//! - No two machines have the same label.
//! - A command that remains keeps its node ids.

use std::collections::BTreeMap;

use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::v1::Description;

use crate::text::web_ui::{Translation, replace_commands, translate};

const TERMS: &[Translation] = &[
    // That id belongs to another cluster.
    ("which node * at ", "which the machine at "),
    ("this voter ", "it "),
    ("this replica ", "it "),
    ("1 node votes", "only 1 machine votes"),
    ("2 nodes vote", "only 2 machines vote"),
    ("no node ", "no machine "),
    ("other node", "other machine"),
    ("running node", "running machine"),
    ("unreachable node", "unreachable machine"),
    ("the node is still starting", "the machine is still starting"),
    ("as a new node", "as a new machine"),
    ("start a node", "start a machine"),
    ("the node then uses", "the machine then uses"),
    ("the node's user", "Gossamer's user"),
    ("three voters can", "three voting machines can"),
    ("1 chunk has too few", "1 part of a file has too few"),
    ("chunks have too few", "parts of files have too few"),
    ("has all chunks", "has all content"),
    ("the missing chunks", "the missing content"),
    ("no room for chunks", "no room for large files"),
    ("a chunk disk", "a disk"),
];

/// What the web UI calls the machines of a cluster.
pub struct Wording {
    names: MachineNames,
    labels: BTreeMap<u64, String>,
}

impl Wording {
    /// Labels each machine with its name. If that is missing or shared, it gets its host, and if that is shared too, its address.
    pub fn of(description: &Description) -> Wording {
        let names = MachineNames::of(description);
        let reports = description.nodes.iter().chain(&description.far).flat_map(|node| &node.report);
        let addresses: BTreeMap<u64, &str> = reports.map(|it| (it.id, it.control_addr.as_str())).collect();
        let hosts = addresses.iter().filter_map(|(id, address)| Some((*id, address.rsplit_once(':')?.0)));
        let ids = addresses.keys().chain(description.remembered_names.keys());
        let named = ids.filter_map(|id| Some((*id, names.get(*id)?)));

        // Later ones replace earlier ones.
        let mut labels = keep_unique(&addresses);
        labels.extend(keep_unique(&hosts.collect()));
        labels.extend(keep_unique(&named.collect()));
        Wording { names, labels }
    }

    /// What a machine is called. Its id has to do if nothing else tells it apart.
    pub fn label(&self, node: u64) -> String {
        self.labels.get(&node).cloned().unwrap_or_else(|| self.names.node(node))
    }

    /// Translates a text that `gossamer status` would show, and capitalizes it unless it begins with a machine.
    pub fn sentence(&self, text: &str) -> String {
        let text = translate(&replace_commands(text), TERMS);
        let named = self.name_machines(&text);
        if self.read_machines(&text).is_some() { named } else { capitalize(&named) }
    }

    /// Translates a text that goes on after another, or that begins with a name.
    pub fn clause(&self, text: &str) -> String {
        self.name_machines(&translate(&replace_commands(text), TERMS))
    }

    fn name_machines(&self, text: &str) -> String {
        let mut named = String::new();
        let mut rest = text;
        while let Some(at) = rest.find("node") {
            let (before, mention) = rest.split_at(at);
            let word =
                if before.ends_with(char::is_alphanumeric) { None } else { self.read_machines(mention) };
            let (labels, after) = word.unwrap_or_else(|| ("node".to_owned(), &mention["node".len()..]));
            named.extend([before, labels.as_str()]);
            rest = after;
        }
        named + rest
    }

    /// Reads what [`MachineNames::nodes`] has written at the start of a text. Returns the labels, and the remaining text.
    fn read_machines<'a>(&self, text: &'a str) -> Option<(String, &'a str)> {
        if let Some(one) = text.strip_prefix("node ") {
            return self.read_machine(one);
        }
        let (first, mut rest) = self.read_machine(text.strip_prefix("nodes ")?)?;
        let mut labels = vec![first];
        while let Some((label, after)) = self.read_machine(rest.trim_start_matches([',', ' '])) {
            labels.push(label);
            rest = after;
        }
        Some((labels.join(", "), rest))
    }

    /// Reads `3 (pc3)` or `3's disk (pc3)`, with or without the name.
    fn read_machine<'a>(&self, text: &'a str) -> Option<(String, &'a str)> {
        let rest = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let node: u64 = text.strip_suffix(rest)?.parse().ok()?;
        let label = self.label(node);
        match rest.split_once(self.names.suffix(node).as_str()) {
            Some((part, after)) if part.is_empty() || part.starts_with("'s ") => Some((label + part, after)),
            _ => Some((label, rest)),
        }
    }
}

/// The entries whose text no other has.
fn keep_unique(texts: &BTreeMap<u64, &str>) -> BTreeMap<u64, String> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for text in texts.values() {
        *counts.entry(text).or_default() += 1;
    }
    let unique = texts.iter().filter(|(_, text)| !text.is_empty() && counts.get(**text) == Some(&1));
    unique.map(|(node, text)| (*node, (*text).to_owned())).collect()
}

/// The text with a capital letter at its beginning.
pub(super) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{NodeReport, NodeState};

    use super::*;
    use crate::text::phrase_check::{list_unused, read_messages};

    #[test]
    fn each_term_occurs_in_a_message() {
        let messages = read_messages(&["proto/src/health", "proto/src/report", "files/actions/src/health"]);
        let filled = messages.replace("this {kind} ", "this voter or this replica ");
        assert_eq!(list_unused(filled, TERMS), [""; 0]);
    }

    #[test]
    fn machines_are_told_apart_without_their_ids() {
        let machines = [(1, "nas", "10.0.0.1:1"), (2, "pi", "10.0.0.2:1"), (3, "pi", "10.0.0.1:2")];
        let nodes = machines.map(|(id, name, address)| {
            let report = NodeReport {
                id,
                voters: vec![1, 2, 3],
                host_name: name.to_owned(),
                control_addr: address.to_owned(),
                ..NodeReport::default()
            };
            NodeState { report: Some(report), age_ms: 0, connected: true }
        });
        let description = Description { nodes: nodes.into(), ..Description::default() };
        let (names, wording) = (MachineNames::of(&description), Wording::of(&description));
        for (text, translated) in [
            (format!("{} is full", names.disk(1)), "nas's disk is full"),
            (
                format!("level 5 waits for {}", names.nodes(&[1, 2, 3])),
                "Level 5 waits for nas, 10.0.0.2, 10.0.0.1:2",
            ),
            (
                format!("`gossamer recover --lost 2` lets {} go on", names.node(1)),
                "`gossamer recover --lost 2` lets nas go on",
            ),
            ("inode 1 of node 9".to_owned(), "Inode 1 of node 9"),
        ] {
            assert_eq!(wording.sentence(&text), translated);
        }
    }
}
