//! Somebody who changes the store directly: on the page, by S3 or in a mount.

use rand::RngExt;

use crate::content::Content;
use crate::world::World;

/// Names that must reach no disk.
const BAD_NAMES: [&str; 3] = ["../a", ".gossamer-pair/base.redb", ".Gossamer-Pair/trash/a"];

pub(crate) struct RemoteUser<'a>(pub(crate) &'a mut World);

impl RemoteUser<'_> {
    pub(crate) fn act(&mut self) {
        let path = self.0.draw_path();
        let names: Vec<String> = self.0.cluster.files.keys().cloned().collect();
        let existing = self.0.pick(&names);
        self.0.cluster.index += 1;
        match (self.0.random.random_range(0..20), existing) {
            (0..4, Some(name)) => self.set(&name, None),
            (4..8, Some(name)) if name != path && !name.ends_with('/') => self.rename(&name, &path),
            (8..10, _) => self.set(&path, Some(Content::Half)),
            (10..13, _) => self.finish_saves(),
            (13, _) => {
                let name = self.0.pick(&BAD_NAMES).unwrap_or_default();
                self.save(name);
            }
            _ => self.save(&path),
        }
    }

    pub(crate) fn finish_saves(&mut self) {
        let unfinished = self.0.cluster.files.iter().filter(|(_, file)| file.content == Content::Half);
        for name in unfinished.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.0.cluster.index += 1;
            self.save(&name);
        }
    }

    fn save(&mut self, name: &str) {
        let content = self.0.ledger.draw_content();
        self.0.ledger.note_durable(content);
        self.set(name, Some(content));
    }

    /// Both names change in one log entry.
    fn rename(&mut self, from: &str, to: &str) {
        let file = self.0.cluster.files[from];
        let released = self.release(to);
        self.0.ledger.note_renamed(file.content);
        self.0.cluster.set(from, None);
        self.0.cluster.set(to, Some((file.content, file.attributes)));
        self.0.log("the page", format_args!("moves {} from {from:?} to {to:?}{released}", file.content));
    }

    fn set(&mut self, name: &str, content: Option<Content>) {
        let released = self.release(name);
        let attributes = self.0.cluster.stamp_attributes();
        self.0.cluster.set(name, content.map(|content| (content, attributes)));
        let what = content.map_or_else(|| "deletes".into(), |content| format!("writes {content} to"));
        self.0.log("the page", format_args!("{what} {name:?}{released}"));
    }

    fn release(&mut self, name: &str) -> String {
        let Some(old) = self.0.cluster.files.get(name) else { return String::new() };
        self.0.ledger.release(old.content);
        format!(", giving up {}", old.content)
    }
}
