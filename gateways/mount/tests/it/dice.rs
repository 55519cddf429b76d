//! Draws steps. There are few names and descriptors, so that the two mounts often meet.

use gossamer_client::mount::CHUNK_BYTES;
use gossamer_mount::stand_in::Sharing;
use gossamer_proto::limits::INLINE_BYTES;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom, IteratorRandom};
use rand::{RngExt, SeedableRng};

use crate::model::Model;
use crate::step::{Call, Data, Fd, IfExists, Path, Position, Side, Span, Step};

/// Every path that a step can name.
pub(crate) const PATHS: [Path; 15] = [
    "", "a", "b", "a/a", "a/b", "b/a", "b/b", "a/a/a", "a/a/b", "a/b/a", "a/b/b", "b/a/a", "b/a/b", "b/b/a",
    "b/b/b",
];
const DESCRIPTORS: u8 = 2;

pub(crate) struct Dice {
    random: SmallRng,
    theme: Theme,
    side: Side,
    /// A size from which a file is stored in another way, or zero. Offsets lie close to it, or to the start.
    edge: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Theme {
    /// Both mounts work on one file, which keeps its name.
    OneFile,
    /// The same with two files, of about a chunk or two, between which they copy.
    Copies,
    Tree,
}

impl Dice {
    pub(crate) fn new(seed: u64) -> Dice {
        let random = SmallRng::seed_from_u64(seed);
        if seed % 5 == 4 {
            let edge = CHUNK_BYTES as usize * (1 + seed as usize % 2);
            return Dice { random, theme: Theme::Copies, side: Side::Left, edge };
        }
        let theme = if seed.is_multiple_of(2) { Theme::OneFile } else { Theme::Tree };
        let edge = [0, INLINE_BYTES, 0, CHUNK_BYTES as usize][seed as usize / 2 % 4];
        Dice { random, theme, side: Side::Left, edge }
    }

    /// The step may make no sense, or have no promised answer. `previous` is the last one drawn, unless it was of that kind.
    pub(crate) fn draw_step(&mut self, model: &Model, previous: Option<Step>) -> Step {
        match previous {
            // A lock is taken to read what the other side has written.
            Some((side, Call::Flock(fd, Some(_)))) => {
                return (side, Call::Read(fd, 0));
            }
            // A later change would often hide what has gone wrong in this one.
            Some((side, Call::WriteAndSync(..) | Call::Fsync(_))) if self.theme == Theme::OneFile => {
                return (side, Call::Inspect("a"));
            }
            Some((side, Call::CopyRange(_, target, _))) if self.random.random_bool(0.3) => {
                return (side, Call::Read(target, 0));
            }
            // Seldom, so that several changes meet in one draft.
            _ if self.random.random_bool(0.2) => self.side = self.side.other(),
            _ => {}
        }
        (self.side, self.draw_call(model))
    }

    fn draw_call(&mut self, model: &Model) -> Call {
        let fd = Fd(self.random.random_range(0..DESCRIPTORS));
        if self.random.random_bool(if self.theme == Theme::Copies { 0.4 } else { 0.03 }) {
            return Call::CopyRange(fd, Fd((fd.0 + 1) % DESCRIPTORS), self.draw_span());
        }
        let path = self.draw_path(model);
        let if_exists = self.choose(&[IfExists::Keep, IfExists::Keep, IfExists::Empty, IfExists::Fail]);
        let position =
            if self.random.random_bool(0.4) { Position::End } else { Position::At(self.draw_size()) };
        let data = Data { first: self.random.random_range(1..=u8::MAX), length: self.draw_length() };
        let word = Data { length: 3, ..data };
        let offset = self.draw_size();
        // The weights are for one or two files, and for a tree.
        let weighted = [
            ([10, 20], Call::Open(fd, path, if_exists)),
            ([16, 10], Call::Write(fd, position, data)),
            ([16, 12], Call::WriteAndSync(fd, position, data)),
            ([12, 3], Call::Truncate(fd, self.draw_size())),
            ([12, 8], Call::Read(fd, self.choose(&[0, 0, offset]))),
            ([3, 2], Call::Fsync(fd)),
            (
                [12, 3],
                Call::Flock(fd, self.choose(&[None, None, Some(Sharing::Shared), Some(Sharing::Exclusive)])),
            ),
            ([3, 8], Call::Close(fd)),
            ([0, 8], Call::MakeFolder(path)),
            ([0, 1], Call::MakeLink(path, word)),
            ([0, 12], Call::MakeHardLink(path, self.draw_path(model))),
            ([0, 16], Call::Rename(path, self.draw_path(model))),
            ([0, 4], Call::Remove(path)),
            ([1, 2], Call::ChangeMode(path, self.random.random_range(0..=0o777))),
            (
                [1, 2],
                Call::ChangeXattr(path, self.choose(&["user.a", "user.b"]), self.choose(&[None, Some(word)])),
            ),
            ([3, 7], Call::Inspect(self.choose(&["", path, path, path]))),
            ([1, 1], Call::Pause),
        ];
        let column = usize::from(self.theme == Theme::Tree);
        weighted.choose_weighted(&mut self.random, |(weights, _)| weights[column]).unwrap().1
    }

    /// Mostly one that exists, or could be made.
    fn draw_path(&mut self, model: &Model) -> Path {
        let class = self.random.random_range(0..20);
        let paths = PATHS[1..].iter().filter(|path| match class {
            _ if self.theme == Theme::OneFile => **path == "a",
            _ if self.theme == Theme::Copies => ["a", "b"].contains(*path),
            0 => true,
            1..10 => model.has_folder_for(path),
            _ => model.has_name(path),
        });
        paths.choose(&mut self.random).copied().unwrap_or("a")
    }

    /// Mostly one that keeps its position and begins with a chunk, so that the files can share chunks.
    fn draw_span(&mut self) -> Span {
        let anywhere = self.draw_size();
        let from = self.choose(&[0, 0, 0, self.edge, anywhere]);
        let elsewhere = self.draw_size();
        let to = self.choose(&[from, from, from, from, elsewhere]);
        let part = self.draw_size();
        Span { from, to, length: self.choose(&[1 << 30, 1 << 30, CHUNK_BYTES as usize, part]) }
    }

    fn draw_size(&mut self) -> usize {
        (self.choose(&[0, self.edge]) + self.random.random_range(0..24)).saturating_sub(4)
    }

    /// Some writes are too long for a patch.
    fn draw_length(&mut self) -> usize {
        if self.edge > 0 && self.random.random_bool(0.1) {
            INLINE_BYTES + 1
        } else {
            self.random.random_range(1..12)
        }
    }

    fn choose<T: Copy>(&mut self, among: &[T]) -> T {
        *among.choose(&mut self.random).unwrap()
    }
}
