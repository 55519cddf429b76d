//! Diagnostics on standard error.

use std::io::{self, Write};

use gossamer_proto::trace::RequestId;
use tracing_subscriber::EnvFilter;

use super::escape::escaped;
use super::{colour, tell_safe};

/// Starts logging: warnings by default, what happens with `-v`, everything with `-vv`. `GOSSAMER_LOG` takes precedence.
pub(crate) fn start(verbose: u8, quiet: bool) {
    let level = match (quiet, verbose) {
        (true, _) => "error",
        (false, 0) => {
            "warn,gossamer_cluster_node=info,gossamer_queue_server=info,gossamer_proto::certificate=info,\
             gossamer_proto::trace=info,gossamer_machine::hangup=info,gossamer_volumes=info,\
             gossamer_machine::memory_limit=info,\
             openraft=error,sled=error,openraft::raft::raft_inner=off,fuser=error"
        }
        (false, 1) => "info,openraft=warn",
        (false, _) => "debug",
    };
    // An empty variable is ignored: as a filter, it would leave only errors.
    let given = std::env::var("GOSSAMER_LOG").ok().filter(|given| !given.trim().is_empty());
    let given = given.and_then(|given| EnvFilter::try_new(with_stores(&given)).ok());
    let filter = given.unwrap_or_else(|| EnvFilter::new(with_stores(level)));
    // Set explicitly, as the library would not check whether this is a terminal.
    let colours = colour::on_standard_error();
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(move || Lines { colours });
    // If the terminal is gone, a line that cannot be written must not cause a panic.
    log.with_target(false).with_ansi(colours).log_internal_errors(false).init();
}

/// Applies a filter's directives for the node to its storage, too. The storage is a crate of its own, which users should not have to know.
fn with_stores(filter: &str) -> String {
    let node = filter.split(',').filter_map(|directive| directive.strip_prefix("gossamer_cluster_node="));
    let stores: String = node.map(|level| format!("gossamer_storage={level},")).collect();
    stores + &filter.replace("gossamer_cluster_node::storage", "gossamer_storage")
}

/// Standard error. Each event is written at once, as one line. An event within a request gets its id, without the cost of a span.
struct Lines {
    colours: bool,
}

impl Write for Lines {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        let mut line = safe(text.trim_end_matches('\n'), self.colours);
        if let Some(id) = RequestId::of_scope().map(|id| id.to_string())
            && !line.contains(&id)
        {
            line += &format!(" request={id}");
        }
        tell_safe(&line);
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Escapes all control characters in a log event, except for colour sequences if `colours` is set.
fn safe(event: &str, colours: bool) -> String {
    let mut pieces = event.split('\u{1b}');
    let mut line = escaped(pieces.next().unwrap_or_default()).into_owned();
    for piece in pieces {
        let is_colour = piece.strip_prefix('[').is_some_and(|rest| {
            rest.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == ';').starts_with('m')
        });
        line += if colours && is_colour { "\u{1b}" } else { "\\u{1b}" };
        line += &escaped(piece);
    }
    line
}

#[cfg(test)]
mod tests {
    /// A filter for the node includes its stores, unless it says something else about them.
    #[test]
    fn stores() {
        let filter = super::with_stores("warn,gossamer_cluster_node=debug,gossamer_storage=info");
        let expected = "gossamer_storage=debug,warn,gossamer_cluster_node=debug,gossamer_storage=info";
        assert_eq!(filter, expected, "the last directive counts");
        assert_eq!(
            super::with_stores("gossamer_cluster_node::storage::log=trace"),
            "gossamer_storage::log=trace"
        );
        assert_eq!(super::with_stores("info"), "info");
    }

    /// Control characters in a log event are escaped; only colours reach the terminal.
    #[test]
    fn only_colours() {
        let event = "\u{1b}[32m INFO\u{1b}[0m a\nb \u{1b}[2J\u{9b}1m";
        assert_eq!(super::safe(event, true), "\u{1b}[32m INFO\u{1b}[0m a\\nb \\u{1b}[2J\\u{9b}1m");
        assert_eq!(super::safe("\u{1b}[32mred", false), "\\u{1b}[32mred");
    }
}
