//! Writes the results into docs/design/benchmarks.md. The text around them stays.

use std::fs;

use anyhow::{Context, Result};

use crate::rounds::Round;
use crate::table::table;
use crate::{Arguments, machine};

/// The page, from the root of the checkout.
const PAGE: &str = "docs/design/benchmarks.md";
const END: &str = "<!-- to here -->\n";

/// A part of the page, which is written as a whole.
pub(crate) struct Part {
    /// The marker line that precedes the part.
    begin: &'static str,
}

pub(crate) const IN_MEMORY: Part = Part { begin: "<!-- Written by bench/compare from here: in memory -->\n" };
pub(crate) const ON_DISK: Part = Part { begin: "<!-- Written by bench/compare from here -->\n" };
pub(crate) const S3_ON_ONE: Part =
    Part { begin: "<!-- Written by bench/compare from here: S3 on one machine -->\n" };
pub(crate) const S3_ON_THREE: Part =
    Part { begin: "<!-- Written by bench/compare from here: S3 on three machines -->\n" };

impl Part {
    /// Writes new results into the page.
    pub(crate) fn write(&self, results: &str) -> Result<()> {
        let page = fs::read_to_string(PAGE).context(PAGE)?;
        fs::write(PAGE, self.replaced(&page, results)?)?;
        println!("written to {PAGE}");
        Ok(())
    }

    /// The page with new results in this part.
    fn replaced(&self, page: &str, results: &str) -> Result<String> {
        let Part { begin } = *self;
        let (before, rest) = page.split_once(begin).with_context(|| format!("no {begin}"))?;
        let (_, after) = rest.split_once(END).with_context(|| format!("no {END}"))?;
        Ok([before, begin, results, "\n", END, after].concat())
    }
}

/// The machine, the versions, and how fast everything was.
pub(crate) fn results(arguments: &Arguments, rounds: &[Round]) -> Result<String> {
    let (machine, versions) = (machine::machine(&arguments.scratch)?, machine::versions(arguments)?);
    Ok(format!("Rounds: {}. {machine}.\n{versions}.\n\n{}", rounds.len(), table(arguments, rounds)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each part has its own results, and the text around them stays.
    #[test]
    fn only_one_part_changes() -> Result<()> {
        let empty = ["before\n", IN_MEMORY.begin, END, "between\n", ON_DISK.begin, END, "after\n"].concat();
        let on_disk = ON_DISK.replaced(&empty, "9 ms\n")?;
        let both = IN_MEMORY.replaced(&on_disk, "1 ms\n")?;
        let at = ["before", "1 ms", "between", "9 ms", "after"];
        assert!(at.map(|text| both.find(text)).is_sorted(), "{both}");
        assert_eq!(IN_MEMORY.replaced(&both, "1 ms\n")?, both);
        assert!(ON_DISK.replaced("without marks", "9 ms\n").is_err());
        Ok(())
    }
}
