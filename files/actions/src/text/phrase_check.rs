//! Lets tests check that the phrases of a translation still occur in messages. Those are written in many crates, and most need a cluster
//! in a certain state, so their sources are read.

use std::fs;
use std::path::Path;

use super::web_ui::{Translation, translate};

const WORKSPACE_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// They have the phrases themselves.
const TABLE_FILES: [&str; 2] = ["web_ui.rs", "wording.rs"];

/// Returns the lines with string literals in these folders of the workspace, without comments and tests.
pub(crate) fn read_messages(folders: &[&str]) -> String {
    folders.iter().map(|folder| read_folder(&Path::new(WORKSPACE_DIR).join(folder))).collect()
}

/// Returns the phrases that translate nothing, also because an earlier one has taken their place.
pub(crate) fn list_unused(mut messages: String, translations: &[Translation]) -> Vec<&'static str> {
    let mut unused = Vec::new();
    for translation in translations {
        let translated = translate(&messages, &[*translation]);
        if translated == messages {
            unused.push(translation.0);
        }
        messages = translated;
    }
    unused
}

fn read_folder(folder: &Path) -> String {
    let mut messages = String::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        if name.starts_with("tests") || TABLE_FILES.contains(&name) {
            continue;
        }
        if path.is_dir() {
            messages += &read_folder(&path);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            messages += &select_messages(&fs::read_to_string(&path).unwrap());
        }
    }
    messages
}

fn select_messages(source: &str) -> String {
    let code = source.split_once("\nmod tests {").map_or(source, |(code, _)| code);
    // A literal goes on after a backslash at the end of a line.
    let joined: String = code.split("\\\n").map(str::trim_start).collect();
    let is_message = |line: &&str| line.contains('"') && !line.trim_start().starts_with("//");
    joined.split_inclusive('\n').filter(is_message).collect()
}
