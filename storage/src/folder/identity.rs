//! The identity of a node, and the text in which its folder keeps it.

use std::collections::BTreeMap;

use bytes::Bytes;
use gossamer_records::{hex, unhex, v1};
use gossamer_world::small_file::TEXT_BYTES;

use super::checksum;

/// Number of former identities that a folder remembers. Once its log has been damaged this often, a leader has usually removed the oldest
/// of these nodes.
const MAX_FORMER_IDENTITIES: usize = 8;
/// First words of the lines that this program knows.
const KNOWN_KEYS: [&str; 9] =
    ["storage", "run", "cluster", "name", "name-hex", "node", "role", "epoch", "replaces"];

/// The identity of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Random id, generated before the first join. It binds node ids to this folder.
    pub storage_id: [u8; 16],
    /// The cluster and this node's id in it, once it has entered one.
    pub member: Option<Member>,
    /// The identities that the folder had before it lost its log, the latest one last. The members may still count any of them as a node.
    pub replaces: Vec<Former>,
    /// Number of times that this folder was opened, including this time.
    pub run: u64,
    /// Lines that newer programs have written about this node. They are written back unchanged.
    pub(crate) unknown: Vec<String>,
}

/// An identity that a folder had before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Former {
    /// The former node id.
    pub node_id: u64,
    /// The former storage id.
    pub storage_id: [u8; 16],
}

impl Former {
    /// Converts the identity to the message that is sent to the leader.
    pub fn report(&self) -> v1::Former {
        v1::Former { node_id: self.node_id, storage_id: Bytes::copy_from_slice(&self.storage_id) }
    }
}

impl Identity {
    /// Adds this node id and the present storage id to the former identities. The node has lost its log, and with it the promises that it
    /// made to others, so it needs a new identity.
    pub(crate) fn replace(&mut self, node_id: u64) {
        if self.replaces.len() == MAX_FORMER_IDENTITIES {
            self.replaces.remove(0);
        }
        self.replaces.push(Former { node_id, storage_id: self.storage_id });
    }
}

/// A node's membership in a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// Id of the cluster, 16 bytes.
    pub cluster_id: Bytes,
    /// Name of the cluster, for people.
    pub cluster_name: String,
    /// Id of the node. No other node ever gets the same one.
    pub node_id: u64,
    /// Whether this node has to initialise the cluster. No other node ever may.
    pub founder: bool,
    /// The cluster's epoch, which changes with each recovery.
    pub epoch: u64,
}

fn read_id(text: &str) -> Option<[u8; 16]> {
    unhex(text)?.try_into().ok()
}

/// Encodes an identity as readable `key value` lines with a checksum. The text has at most [`TEXT_BYTES`], or the folder could not be
/// opened again.
pub(crate) fn encode(identity: &Identity) -> String {
    let mut text = format!("storage {}\nrun {}\n", hex(&identity.storage_id), identity.run);
    let mut name = None;
    if let Some(member) = &identity.member {
        let founder = if member.founder { "founder" } else { "member" };
        text += &format!("cluster {}\n", hex(&member.cluster_id));
        name = Some((text.len(), &member.cluster_name));
        text += &format!("node {}\nrole {founder}\nepoch {}\n", member.node_id, member.epoch);
    }
    for former in &identity.replaces {
        text += &format!("replaces {} {}\n", former.node_id, hex(&former.storage_id));
    }
    for line in &identity.unknown {
        text += &format!("{line}\n");
    }
    if let Some((at, name)) = name {
        let room = TEXT_BYTES.saturating_sub(text.len() + checksum::LINE_BYTES);
        text.insert_str(at, &name_lines(name, room));
    }
    checksum::add(text)
}

/// A name with line breaks is written twice: with spaces instead of the breaks, for older programs, and as hexadecimal digits. If there is
/// no room for the digits, only the first line is written. A name that is too long even for that line is truncated.
fn name_lines(name: &str, room: usize) -> String {
    let line = format!("name {name}\n");
    let is_one_line = line.lines().eq([line.trim_end_matches('\n')]);
    let mut blanks = name.replace(['\n', '\r'], " ");
    let lines =
        if is_one_line { line } else { format!("name {blanks}\nname-hex {}\n", hex(name.as_bytes())) };
    if lines.len() <= room {
        return lines;
    }
    while "name \n".len() + blanks.len() > room && blanks.pop().is_some() {}
    format!("name {blanks}\n")
}

pub(crate) fn decode(text: &str) -> Option<Identity> {
    let body = checksum::check(text)?;
    let fields: BTreeMap<&str, &str> = body.lines().filter_map(|line| line.split_once(' ')).collect();
    let member = match fields.get("node") {
        None => None,
        Some(node) => Some(Member {
            cluster_id: Bytes::copy_from_slice(&read_id(fields.get("cluster")?)?),
            cluster_name: match fields.get("name-hex") {
                Some(digits) => String::from_utf8(unhex(digits)?).ok()?,
                None => (*fields.get("name")?).to_owned(),
            },
            node_id: node.parse().ok()?,
            founder: *fields.get("role")? == "founder",
            epoch: fields.get("epoch").map_or(Some(0), |epoch| epoch.parse().ok())?,
        }),
    };
    let former = |line: &str| {
        let (node, storage) = line.split_once(' ')?;
        Some(Former { node_id: node.parse().ok()?, storage_id: read_id(storage)? })
    };
    let replaces = body.lines().filter_map(|line| line.strip_prefix("replaces ")).map(former);
    let replaces = replaces.collect::<Option<Vec<_>>>()?;
    let run = fields.get("run").map_or(Some(0), |run| run.parse().ok())?;
    let is_known = |line: &&str| KNOWN_KEYS.contains(&line.split(' ').next().unwrap_or_default());
    let unknown = body.lines().filter(|line| !is_known(line)).map(str::to_owned).collect();
    Some(Identity { storage_id: read_id(fields.get("storage")?)?, member, replaces, run, unknown })
}
