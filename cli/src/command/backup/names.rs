//! Prints a list of names below the line that counts them.

use crate::args::Common;
use crate::show::tell;

/// How many names are printed without `-v`.
const MAX_NAMES_SHOWN: usize = 20;

/// Prints nothing if there are no names.
pub(super) fn tell_names(common: &Common, heading: &str, names: &[String]) {
    if names.is_empty() || common.quiet {
        return;
    }
    tell!("gossamer: {heading}:");
    let shown = if common.verbose > 0 { names.len() } else { MAX_NAMES_SHOWN.min(names.len()) };
    names[..shown].iter().for_each(|name| tell!("  {name}"));
    if shown < names.len() {
        tell!("  and {} more, which -v shows", names.len() - shown);
    }
}
