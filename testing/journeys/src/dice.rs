//! The choices of a seed, among few names and contents, so that the steps of a journey meet each other.

use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};

use crate::model::{Content, Label, Model};

/// Everything happens in this bucket.
pub(crate) const HOME: &str = "home/";
/// These have the same names in them, so that one can become the other.
pub(crate) const TWIN_FOLDERS: [&str; 2] = ["home/docs/", "home/old/"];
pub(crate) const DATABASE: &str = "home/app/db";
const FOLDERS: [&str; 5] = [HOME, HOME, TWIN_FOLDERS[0], TWIN_FOLDERS[1], "home/app/"];
const FILES: [&str; 8] = [
    "home/notes",
    "home/app/photo",
    "home/docs/a",
    "home/docs/b",
    "home/docs/deep/c",
    "home/old/a",
    "home/old/b",
    "home/old/deep/c",
];

pub(crate) struct Dice {
    random: StdRng,
    contents: Vec<Content>,
    labels: u32,
}

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Dice { random: StdRng::seed_from_u64(seed), contents: vec![Content::EMPTY], labels: 0 }
    }

    pub(crate) fn pick<T>(&mut self, choices: impl IntoIterator<Item = T>) -> Option<T> {
        choices.into_iter().choose(&mut self.random)
    }

    pub(crate) fn is_one_in(&mut self, cases: u32) -> bool {
        self.random.random_ratio(1, cases)
    }

    /// A file that exists. Those with a link are likelier.
    pub(crate) fn pick_file(&mut self, model: &Model) -> Option<String> {
        let linked = model.sharing.linked_names().filter(|name| model.files.content(name).is_some());
        self.pick(model.files.tree().into_keys().chain(linked.map(str::to_owned)))
    }

    /// A name to write to. Those with a link are likelier.
    pub(crate) fn pick_target(&mut self, model: &Model) -> Option<String> {
        let linked = model.sharing.linked_names().filter(|name| FILES.contains(name));
        self.pick(FILES.into_iter().chain(linked)).map(str::to_owned)
    }

    /// The old and the new name of a file or folder.
    pub(crate) fn pick_move(&mut self, model: &Model) -> Option<(String, String)> {
        if self.is_one_in(3) {
            let [one, other] = TWIN_FOLDERS.map(str::to_owned);
            return self.pick([(one.clone(), other.clone()), (other, one)]);
        }
        self.pick_file(model).zip(self.pick_target(model))
    }

    /// A file that exists, or one of the twin folders.
    pub(crate) fn pick_scope(&mut self, model: &Model) -> Option<String> {
        if self.is_one_in(5) { self.pick(TWIN_FOLDERS).map(str::to_owned) } else { self.pick_file(model) }
    }

    pub(crate) fn pick_folder(&mut self) -> Option<&'static str> {
        self.pick(FOLDERS)
    }

    /// Mostly a new and small one. Others are empty, were used before, or are too large to travel in the log.
    pub(crate) fn pick_content(&mut self) -> Content {
        let content = match self.random.random_range(0..8) {
            0 => self.contents[self.random.random_range(0..self.contents.len())],
            1 => Content::of_size(self.random.random_range(70_000..80_000)),
            _ => Content::of_size(self.random.random_range(10..1000)),
        };
        self.contents.push(content);
        content
    }

    pub(crate) fn new_label(&mut self) -> Label {
        self.labels += 1;
        Label(self.labels)
    }
}
