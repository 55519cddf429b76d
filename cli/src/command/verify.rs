//! `gossamer verify`: compares the digests of all nodes at one log index, and re-reads and hashes every chunk.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_actions::machines::has_unheard_shards;
use gossamer_client::history::{ListedVersion, Unreadable};
use gossamer_client::{Client, NodeVerify};
use gossamer_proto::hex;
use gossamer_proto::name::internal;
use serde::Serialize;

use super::{client, nodes};
use crate::args::Common;
use crate::cause;
use crate::failure::{FAILED, Failure};
use crate::show::{self, size, tell};

const WAYS_OUT: &str = "Get their content from a backup with `gossamer backup refill TARGET`, store the same content again, or give \
                        them up: `gossamer verify --drop-lost`";

/// The result for a node in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Node {
    node: u64,
    index: u64,
    digest: Option<String>,
    equal: bool,
    chunks: u64,
    bytes: u64,
    bad: Vec<Bad>,
    error: Option<String>,
}

#[derive(Serialize)]
struct Bad {
    hash: String,
    reason: String,
    file: String,
}

impl Node {
    /// Whether the node has reported nothing. Its data may be fine.
    fn is_unread(&self) -> bool {
        self.digest.is_none() && self.chunks == 0 && self.bad.is_empty()
    }
}

pub(super) async fn run(common: &Common) -> Result<(), Failure> {
    let client = client(common).await?;
    let quiet = common.quiet || common.json;
    let mut said = std::collections::BTreeMap::new();
    let report = client
        .verify(&mut |node| {
            // A line for each GiB is enough to show progress.
            let gigabytes = node.checked_bytes >> 30;
            if !quiet && said.insert(node.node, gigabytes).is_some_and(|before| before < gigabytes) {
                tell!("gossamer: node {} has re-read {}", node.node, size::bytes(node.checked_bytes));
            }
        })
        .await
        .map_err(|error| Failure::of("verify", error.kind(), &error))?;
    let names = nodes::names(&client).await.unwrap_or_default();
    let reference = common_digest(&report.nodes);
    let (mut wrong, mut unread) = (0, 0);
    for node in &report.nodes {
        let equal = Some(&node.digest) == reference;
        let bad = node.bad.iter().map(|bad| Bad {
            hash: hex(&bad.hash),
            reason: bad.reason.clone(),
            file: bad.file.clone(),
        });
        let shown = Node {
            node: node.node,
            index: report.index,
            digest: (!node.digest.is_empty()).then(|| hex(&node.digest)),
            equal,
            chunks: node.checked_chunks,
            bytes: node.checked_bytes,
            bad: bad.collect(),
            error: node.failure.clone(),
        };
        if shown.is_unread() {
            unread += 1;
        } else if !equal || !shown.bad.is_empty() || shown.error.is_some() {
            wrong += 1;
        }
        let printed = match common.json {
            true => show::json(&shown),
            false => lines(&shown, &names.node(node.node), common.verbose > 0)
                .iter()
                .try_for_each(|line| show::line(line)),
        };
        // If the reader has closed the output, the exit code still says whether all is well.
        show::unless_closed(printed)?;
    }
    if report.nodes.is_empty() {
        return Err(Failure::new(FAILED, "verify: no node answered; see `gossamer nodes`"));
    }
    if wrong > 0 || Unreadable(&client).is_possible().await {
        check_content(&client, &report.nodes).await?;
    }
    if wrong > 0 {
        return Err(Failure::new(
            FAILED,
            format!(
                "verify: {wrong} of {} nodes have errors. A node replaces a bad chunk if the others have an intact copy or \
                 enough pieces, so run verify again in a moment; if errors persist, `gossamer status` says why",
                report.nodes.len()
            ),
        ));
    }
    if unread > 0 {
        let what = format!(
            "verify: {unread} of {} nodes could not be asked, and may be fine; `gossamer doctor` finds out why",
            report.nodes.len()
        );
        return Err(Failure::new(FAILED, what));
    }
    Ok(())
}

/// Fails, and names the files, if there is content that no machine which answers has.
async fn check_content(client: &Client, nodes: &[NodeVerify]) -> Result<(), Failure> {
    let what = match client.lost().await {
        Ok(lost) if lost.is_empty() => return Ok(()),
        Ok(lost) => {
            tell_names("lost", &lost);
            format!("no node has all of these files, or of their old versions. {WAYS_OUT}")
        }
        Err(doubt) => match Unreadable(client).list_records().await {
            Ok(unreadable) if unreadable.is_empty() => return Ok(()),
            Ok(unreadable) => {
                tell_names("unreadable", &unreadable);
                format!(
                    "these files, or their old versions, cannot be read ({doubt}). `gossamer backup refill TARGET` gets their content \
                     from a backup"
                )
            }
            // The leader tells only the token.
            Err(_) if is_bad_everywhere(nodes) => format!("some chunks are bad on every node. {WAYS_OUT}"),
            Err(_) if client.describe().await.is_ok_and(|it| has_unheard_shards(&it)) => {
                "large files may be lost with the unreachable nodes; start them, or remove them with `gossamer node remove`, and \
                verify again"
                    .to_owned()
            }
            Err(_) => return Ok(()),
        },
    };
    Err(Failure::new(FAILED, format!("verify: {what}")))
}

/// Prints the name of each file once.
pub(super) fn tell_names(state: &str, records: &[ListedVersion]) {
    let names: BTreeSet<&str> =
        records.iter().filter_map(|record| Some(internal::owner(&record.file.as_ref()?.name))).collect();
    names.iter().for_each(|name| tell!("{state}: {name}"));
}

/// Whether there is a chunk that no node could repair for the others.
fn is_bad_everywhere(nodes: &[NodeVerify]) -> bool {
    let bad = nodes.iter().map(|node| node.bad.iter().map(|bad| &bad.hash).collect::<BTreeSet<_>>());
    bad.reduce(|all, of_node| &all & &of_node).is_some_and(|all| !all.is_empty())
}

/// The digest that most catalogues have; those that differ from it are wrong. In a tie, the first digest wins.
fn common_digest(nodes: &[NodeVerify]) -> Option<&Bytes> {
    let digests = nodes.iter().map(|node| &node.digest).filter(|digest| !digest.is_empty());
    let count = |digest: &Bytes| nodes.iter().filter(|node| node.digest == *digest).count();
    // In a tie, `max_by_key` returns the last element, hence the reversal.
    digests.rev().max_by_key(|digest| count(digest))
}

fn lines(node: &Node, label: &str, verbose: bool) -> Vec<String> {
    if node.is_unread() {
        let why = node.error.as_deref().unwrap_or("it gave no reason");
        return vec![format!("{label}: not verified: {why}")];
    }
    let digest = node.digest.as_deref().map_or("none", |digest| &digest[..16]);
    let verdict = if node.equal { "equal" } else { "NOT EQUAL" };
    let mut lines = vec![format!(
        "{label}: catalogue {verdict} at index {} (digest {digest}…), {} chunks re-read, {}, {} bad",
        node.index,
        node.chunks,
        size::bytes(node.bytes),
        node.bad.len()
    )];
    lines.extend(node.error.iter().map(|error| format!("{label}: {error}")));
    let bad = node.bad.iter().map(|bad| {
        let what = format!("{label}: chunk {}: {} ({})", bad.hash, bad.reason, bad.file);
        gossamer_sync::Error {
            cause: bad.reason.clone(),
            ..Failure::new(FAILED, what).named(Some(&bad.file), None)
        }
    });
    let bad: Vec<_> = bad.collect();
    match verbose {
        true => lines.extend(bad.into_iter().map(|bad| bad.message)),
        // A failing disk has thousands of bad chunks.
        false => lines.extend(cause::lines(&bad)),
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If the first node is the one that differs, the others are not blamed for it. A node without a digest has no say.
    #[test]
    fn most_nodes_are_right() {
        let common = |digests: &[&'static str]| {
            let node = |digest: &&'static str| NodeVerify {
                digest: Bytes::from_static(digest.as_bytes()),
                ..NodeVerify::default()
            };
            let nodes: Vec<NodeVerify> = digests.iter().map(node).collect();
            common_digest(&nodes).cloned()
        };
        assert_eq!(common(&["a", "b", "b"]).unwrap(), "b");
        assert_eq!(common(&["", "", "a", "b"]).unwrap(), "a");
        assert_eq!(common(&["", ""]), None);
    }
}
