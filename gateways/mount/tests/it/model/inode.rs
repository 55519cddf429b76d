//! A file, link or folder of the model, and what is promised of it to each mount.

use std::ops::Range;

use rustix::fs::FileType;

use super::{Stop, require};
use crate::step::{Attributes, Data, Position, Side};

/// It has every change at once. Where a real mount may lag behind that, nothing is promised.
pub(super) struct Inode {
    pub(super) attributes: Attributes,
    pub(super) content: Vec<u8>,
    pub(super) removed_by: Option<Side>,
    /// The mount that has locks on it, or has had them since the other one last asked for any.
    pub(super) locked_by: Option<Side>,
    views: [View; 2],
}

/// How one mount may differ from the cluster.
#[derive(Default)]
pub(super) struct View {
    /// What it has changed, and need not have stored yet.
    unstored: Vec<Part>,
    /// Whether its open files may lack what the other mount has stored.
    pub(super) may_lag: bool,
    /// Whether a change was refused, which its open files report from then on.
    pub(super) has_failed: bool,
}

pub(super) enum Part {
    Bytes(Range<usize>),
    Attributes,
}

impl Part {
    pub(super) const CONTENT: Part = Part::Bytes(0..usize::MAX);

    fn overlaps(&self, other: &Part) -> bool {
        match (self, other) {
            (Part::Bytes(one), Part::Bytes(other)) => one.start < other.end && other.start < one.end,
            (Part::Attributes, Part::Attributes) => true,
            _ => false,
        }
    }
}

impl Inode {
    pub(super) fn new(kind: FileType, permissions: u32, content: Vec<u8>) -> Inode {
        let attributes = Attributes { kind, permissions, xattrs: Default::default() };
        Inode { attributes, content, removed_by: None, locked_by: None, views: Default::default() }
    }

    pub(super) fn view(&mut self, side: Side) -> &mut View {
        &mut self.views[side as usize]
    }

    pub(super) fn is_lost_to(&self, side: Side) -> bool {
        self.removed_by == Some(side.other())
    }

    /// Changes apply in the order in which they are stored, and a mount may store early. So a part that the other mount has yet to store
    /// can be neither read nor changed with a certain result.
    pub(super) fn require_settled(&self, side: Side, part: &Part) -> Result<(), Stop> {
        require(!self.views[side.other() as usize].unstored.iter().any(|other| other.overlaps(part)))
    }

    pub(super) fn require_all_settled(&self, side: Side) -> Result<(), Stop> {
        require(self.views[side.other() as usize].unstored.is_empty())
    }

    pub(super) fn begin_change(&mut self, side: Side, part: Part) -> Result<(), Stop> {
        require(!self.is_lost_to(side))?;
        self.require_settled(side, &part)?;
        self.view(side).unstored.push(part);
        Ok(())
    }

    pub(super) fn store(&mut self, side: Side) {
        let had_changes = !std::mem::take(&mut self.view(side).unstored).is_empty();
        self.view(side.other()).may_lag |= had_changes;
    }

    pub(super) fn write(&mut self, side: Side, position: Position, data: Data) -> Result<(), Stop> {
        self.write_bytes(side, position, &data.to_bytes())
    }

    pub(super) fn write_bytes(&mut self, side: Side, position: Position, bytes: &[u8]) -> Result<(), Stop> {
        let (offset, part) = match position {
            Position::At(offset) => (offset, Part::Bytes(offset..offset + bytes.len())),
            Position::End => (self.content.len(), Part::CONTENT),
        };
        self.begin_change(side, part)?;
        self.resize(self.content.len().max(offset + bytes.len()));
        self.content[offset..][..bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    pub(super) fn truncate(&mut self, side: Side, size: usize) -> Result<(), Stop> {
        self.begin_change(side, Part::CONTENT)?;
        self.resize(size);
        Ok(())
    }

    /// `Vec::resize` is slow in a test that is not optimized.
    fn resize(&mut self, size: usize) {
        self.content.truncate(size);
        self.content.extend_from_slice(&vec![0; size - self.content.len()]);
    }
}
