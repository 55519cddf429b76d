//! Reads files with their drafts, and fetches ahead of a program that reads in order.

use std::ops::Range;
use std::time::Duration;

use gossamer_client::Bytes;
use gossamer_client::mount::{CHUNK_BYTES, File, Staged, Volume};
use rustix::io::{Errno, Result};
use tokio::time::Instant;

use super::open::HandleId;
use crate::Access;
use crate::drops::content::DropContent;
use crate::error::errno_of;
use crate::names::find::{Detail, Freshness};
use crate::names::path;
use crate::node::{Node, NodeId, Place};
use crate::refusal::refuse;
use crate::state::FileSystem;

/// A reader is ahead by this many times what it has read in order, and by this many requests.
const AHEAD_FACTOR: u64 = 4;
pub(crate) const MAX_PREFETCHES: usize = 8;
/// After this time, a reader no longer takes a share of the memory for reading ahead.
const READER_IDLE_TIME: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct ReadAhead {
    position: u64,
    /// Bytes that were read since the last jump.
    streak: u64,
    fetched_until: u64,
    fetched: Option<Instant>,
}

/// Whether a read may fetch what follows its range.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Prefetch {
    Allowed,
    Never,
}

/// The layers of a range, from the bottom.
struct Layers {
    range: Range<u64>,
    volume: Volume,
    base: Option<File>,
    kept: u64,
    staged: Vec<(u64, Staged)>,
    written: Vec<(u64, Bytes)>,
}

impl FileSystem {
    pub(crate) async fn read(&self, id: NodeId, handle: HandleId, range: Range<u64>) -> Result<Bytes> {
        self.read_range(id, handle, range, Prefetch::Allowed).await
    }

    pub(super) async fn read_range(
        &self,
        id: NodeId,
        handle: HandleId,
        range: Range<u64>,
        prefetch: Prefetch,
    ) -> Result<Bytes> {
        if self.state().fenced.contains(&handle) {
            return Err(Errno::IO);
        }
        if self.is_dropped(id) {
            return Box::pin(DropContent { fs: self, id }.read(handle, range)).await;
        }
        loop {
            let (layers, version) =
                self.with_node(id, |node| (self.layers(node, range.clone()), node.entry.version))?;
            let Some(layers) = layers else { return Ok(Bytes::new()) };
            if prefetch == Prefetch::Allowed {
                self.read_ahead(handle, &layers);
            }
            match self.flatten(id, layers).await {
                Err(Errno::STALE | Errno::NOENT) => {}
                read => return read,
            }
            let _turn = self.turn(id).await?;
            self.pull().await?;
            self.refresh(id, Freshness::Recent, Detail::File).await?;
            if self.with_node(id, |node| node.entry.version)? == version {
                return Err(Errno::STALE);
            }
        }
    }

    pub(crate) async fn read_link(&self, id: NodeId) -> Result<Bytes> {
        let file = self.refresh(id, Freshness::Current, Detail::File).await?.ok_or(Errno::STALE)?;
        let volume = self.with_node(id, |node| self.volume_of(node))?;
        let name = &file.entry().name;
        let target = Box::pin(volume.read(&file, 0..CHUNK_BYTES)).await.map_err(errno_of(name))?;
        // Samba keeps links within a share, but follows any link that has taken the place of the shared folder itself.
        let has_one_place = self.with_node(id, |node| node.has_one_place())?;
        let highest_place = if has_one_place { name.as_str() } else { path::bucket_folder(name) };
        let within_mount = highest_place.strip_prefix(&self.config.folder).unwrap_or_default();
        if matches!(self.config.access, Access::Within(_)) && !path::leads_inside(within_mount, &target) {
            return Err(refuse(
                name,
                "a share follows no link that may lead out of the store",
                Errno::ACCESS,
            ));
        }
        Ok(target)
    }

    fn volume_of(&self, node: &Node) -> Volume {
        if let Place::Past(_, volume) = &node.place { Volume::clone(volume) } else { self.volume.clone() }
    }

    fn layers(&self, node: &Node, range: Range<u64>) -> Option<Layers> {
        let range = Some(range.start..range.end.min(node.size())).filter(|range| !range.is_empty())?;
        let (mut kept, mut staged, mut written) = (node.entry.size, Vec::new(), Vec::new());
        if let Some(draft) = &node.draft {
            let chunks = draft.staged.range(range.start / CHUNK_BYTES..range.end.div_ceil(CHUNK_BYTES));
            kept = draft.content.kept();
            staged.extend(chunks.map(|(number, chunk)| (number * CHUNK_BYTES, chunk.clone())));
            written.extend(draft.content.within(range.clone()));
        }
        Some(Layers { range, volume: self.volume_of(node), base: node.file.clone(), kept, staged, written })
    }

    async fn flatten(&self, id: NodeId, layers: Layers) -> Result<Bytes> {
        let Layers { range: Range { start, end }, volume, base, kept, staged, written } = layers;
        let (length, mut pieces) = ((end - start) as usize, Vec::new());
        if written.iter().map(|(_, run)| run.len()).sum::<usize>() < length {
            if let Some(base) = base.filter(|_| start < kept) {
                let stored = Box::pin(volume.read(&base, start..end.min(kept))).await;
                pieces.push((start, stored.map_err(errno_of(&base.entry().name))?));
            }
            for (at, chunk) in staged {
                let chunk =
                    Box::pin(self.session().await?.read_staged(&chunk)).await.map_err(self.errno_at(id))?;
                let part = start.saturating_sub(at) as usize..chunk.len().min((end - at) as usize);
                if !part.is_empty() {
                    pieces.push((at.max(start), chunk.slice(part)));
                }
            }
        }
        pieces.extend(written);
        if let Some((_, whole)) = pieces.pop_if(|(_, top)| top.len() == length) {
            return Ok(whole);
        }
        let mut bytes = vec![0; length];
        for (at, piece) in pieces {
            bytes[(at - start) as usize..][..piece.len()].copy_from_slice(&piece);
        }
        Ok(bytes.into())
    }

    fn read_ahead(&self, handle: HandleId, layers: &Layers) -> Option<()> {
        let (range, base, mut state) = (&layers.range, layers.base.as_ref()?, self.state());
        let ahead = &mut state.handles.get_mut(&handle)?.ahead;
        // The kernel's own requests ahead may overtake each other.
        if range.start.abs_diff(ahead.position) > CHUNK_BYTES {
            *ahead = ReadAhead::default();
        }
        let is_in_same_chunk =
            ahead.fetched.is_some() && ahead.position / CHUNK_BYTES == range.end / CHUNK_BYTES;
        (ahead.position, ahead.streak) = (range.end, ahead.streak + range.end - range.start);
        if is_in_same_chunk || ahead.streak * AHEAD_FACTOR < 2 * CHUNK_BYTES {
            return None;
        }
        ahead.fetched = Some(Instant::now());
        let readers = state
            .handles
            .values()
            .filter_map(|it| it.ahead.fetched)
            .filter(|at| at.elapsed() < READER_IDLE_TIME);
        let share = (self.config.memory().ahead_bytes / readers.count().max(1) as u64).max(CHUNK_BYTES);
        let ahead = &mut state.handles.get_mut(&handle)?.ahead;
        let (window, next) =
            (share.min(ahead.streak * AHEAD_FACTOR), range.end.next_multiple_of(CHUNK_BYTES));
        let step = (window / AHEAD_FACTOR).next_multiple_of(CHUNK_BYTES);
        ahead.fetched_until = ahead.fetched_until.max(next);
        while ahead.fetched_until < layers.kept && ahead.fetched_until + step <= next + window {
            let permit = self.prefetches.clone().try_acquire_owned().ok()?;
            let part = ahead.fetched_until..layers.kept.min(ahead.fetched_until + step);
            let (volume, base) = (layers.volume.clone(), base.clone());
            ahead.fetched_until += step;
            tokio::spawn(async move {
                Box::pin(volume.prefetch(&base, part)).await;
                drop(permit);
            });
        }
        Some(())
    }
}
