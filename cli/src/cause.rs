//! Groups failures by cause, one line each: an unwritable folder makes hundreds of files fail, but is only one thing to fix.

use std::collections::BTreeMap;

use gossamer_client::folders::common_folder;
use gossamer_sync::Error;

use crate::show::escape::escaped;

/// Failures that have the same cause.
struct Cause<'a> {
    first: &'a Error,
    more: usize,
    /// The innermost folder that contains all of them, with its slash; empty if there is none.
    folder: &'a str,
}

/// One line for each cause, in the order in which the causes first occurred. The lines are safe for a terminal.
pub(crate) fn lines(failures: &[Error]) -> Vec<String> {
    let (mut causes, mut known) = (Vec::<Cause>::new(), BTreeMap::new());
    for failure in failures {
        let folder = folder(failure);
        let at = match failure.cause.as_str() {
            "" => causes.len(),
            cause => *known.entry((failure.kind.exit_code(), cause)).or_insert(causes.len()),
        };
        match causes.get_mut(at) {
            None => causes.push(Cause { first: failure, more: 0, folder }),
            Some(cause) => {
                cause.more += 1;
                cause.folder = common_folder([cause.folder, folder]);
            }
        }
    }
    causes.iter().map(|cause| escaped(&cause.line()).into_owned()).collect()
}

impl Cause<'_> {
    fn line(&self) -> String {
        let Cause { first: Error { message, .. }, more, folder } = self;
        let place = if folder.is_empty() { String::new() } else { format!(" in {folder}") };
        match more {
            0 => message.clone(),
            more => format!("{message}; and {more} more{place} for the same reason (-v names them)"),
        }
    }
}

/// The folder of a failed item: of its local path if it has one, otherwise of its name in the store.
fn folder(item: &Error) -> &str {
    let place = item.path.as_ref().or(item.name.as_ref()).map_or("", String::as_str);
    place.rfind('/').map_or("", |end| &place[..=end])
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use gossamer_client::Kind;

    use super::*;

    /// Failures with the same cause become one line with a count and their common folder, whatever names and figures
    /// they contain. A different cause gets a line of its own, and so does every failure without a known cause.
    #[test]
    fn one_line_each() {
        let denied = |path: &str| {
            Error::because(path, "Permission denied").with(Some("store/x"), Some(Path::new(path)))
        };
        let full = |name: &str, free: u32| {
            Error::new(Kind::Failed, format!("{name} was not stored: {free} MiB free")).with(Some(name), None)
        };
        let unwritable = |file: &str| {
            let (name, path) = (format!("store/x/{file}"), format!("back/x/{file}"));
            let why = format!("{name} was not read completely: cannot write {path}: Permission denied");
            Error::new(Kind::Failed, why).with(Some(&name), Some(Path::new(&path)))
        };
        let failures = [
            denied("out/a/1"),
            full("abc/x/1", 16),
            denied("out/a/2"),
            Error::new(Kind::Failed, "something"),
            full("abc/y/200", 15),
            denied("out/ab/3"),
            Error::new(Kind::Failed, "something"),
            unwritable("rome.jpg"),
            unwritable("oslo.jpg"),
        ];
        let expected = [
            "out/a/1: Permission denied; and 2 more in out/ for the same reason (-v names them)",
            "abc/x/1 was not stored: 16 MiB free; and 1 more in abc/ for the same reason (-v names them)",
            "something",
            "something",
            "store/x/rome.jpg was not read completely: cannot write back/x/rome.jpg: Permission denied; and 1 more in back/x/ \
             for the same reason (-v names them)",
        ];
        assert_eq!(lines(&failures), expected);
    }
}
