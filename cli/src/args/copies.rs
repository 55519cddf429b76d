//! What a machine stores of large files.

use clap::Args;
use gossamer_machine::provision::{Space, Wishes};
use gossamer_proto::input::typed;

use super::number;

/// Longest name of a zone.
const ZONE_BYTES: usize = 32;

/// The data folder remembers these options.
#[derive(Args, Debug, Clone, Default)]
pub(crate) struct Provision {
    /// Vote, but store large files only while another machine is down; saved for later starts
    #[arg(long)]
    arbiter: bool,
    /// Stop being an arbiter
    #[arg(long, conflicts_with = "arbiter")]
    no_arbiter: bool,
    /// Join as a far replica: store everything at another site, but never vote or delay a write; saved for later starts
    #[arg(long, conflicts_with_all = ["arbiter", "zone", "space"])]
    far: bool,
    /// Make a far replica an ordinary member
    #[arg(long, conflicts_with = "far")]
    no_far: bool,
    /// Group of machines that may fail together, or `none`; unless `copies` is all, copies and pieces are spread over the zones
    #[arg(long, value_name = "NAME", value_parser = zone)]
    zone: Option<String>,
    /// Maximum space for large files on this machine, or `auto`; with `copies all`, it applies only to an arbiter
    #[arg(long, value_name = "SIZE", value_parser = space)]
    space: Option<Space>,
}

impl Provision {
    pub(crate) fn far(&self) -> Option<bool> {
        (self.far || self.no_far).then_some(self.far)
    }

    pub(crate) fn wishes(&self) -> Wishes {
        let arbiter = (self.arbiter || self.no_arbiter).then_some(self.arbiter);
        Wishes { arbiter, zone: self.zone.clone(), space: self.space }
    }
}

#[derive(Args, Debug)]
pub(crate) struct DrainNode {
    /// Machine name or node id, as shown by `gossamer nodes`
    #[arg(value_name = "NAME|ID")]
    pub(crate) node: String,
    /// Cancel draining, so that the node stores large files again
    #[arg(long)]
    pub(crate) cancel: bool,
}

fn zone(given: &str) -> Result<String, String> {
    let name = typed::bare(given).to_ascii_lowercase();
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if !(1..=ZONE_BYTES).contains(&name.len()) || !name.bytes().all(is_allowed) {
        return Err(format!("a zone has 1 to {ZONE_BYTES} letters, digits, dots, hyphens and underscores"));
    }
    Ok(if name == "none" { String::new() } else { name })
}

fn space(given: &str) -> Result<Space, String> {
    if typed::bare(given) == "auto" {
        return Ok(Space::Auto);
    }
    match number::size(given)? {
        1..0x10_0000 => Err("write 0, or at least 1MiB with its unit".to_owned()),
        bytes => Ok(Space::Bytes(bytes)),
    }
}
