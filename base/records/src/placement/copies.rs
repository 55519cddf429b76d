//! The values of the setting `copies`.

use std::fmt;
use std::str::FromStr;

use super::form::{MAX_DATA_PIECES, MAX_PARITY_PIECES};

/// The setting stores `K+M` as this times K, plus M.
const DATA_FACTOR: u64 = 100;
const MAX_WHOLE_COPIES: u8 = 7;

/// How the content of large files is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Copies {
    /// Whole, on every machine.
    All,
    /// Whole, on so many machines.
    Whole(u8),
    /// In pieces on `data + parity` machines, of which any `data` give the content.
    Parity {
        /// K: from 2 to 6.
        data: u8,
        /// M: 1 or 2.
        parity: u8,
    },
}

/// A text is no value of `copies`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", crate::setting::Setting::Copies.entry().value.refusal)]
pub struct NotCopies;

impl Copies {
    /// Reads the stored value of the setting.
    pub fn from_setting(value: u64) -> Option<Copies> {
        let rest = (value % DATA_FACTOR) as u8;
        let copies = match u8::try_from(value / DATA_FACTOR).ok()? {
            0 if rest == 0 => Copies::All,
            0 => Copies::Whole(rest),
            data => Copies::Parity { data, parity: rest },
        };
        copies.is_valid().then_some(copies)
    }

    /// Reads the fields `copies` and `data_pieces` of a placement or a report.
    pub fn from_fields(copies: u32, data_pieces: u32) -> Copies {
        let narrow = |count: u32| u8::try_from(count).unwrap_or(u8::MAX);
        match (copies, data_pieces) {
            (0, _) => Copies::All,
            (_, 0) => Copies::Whole(narrow(copies)),
            _ => Copies::Parity { data: narrow(data_pieces), parity: narrow(copies - 1) },
        }
    }

    /// The stored value of the setting.
    pub fn to_setting(self) -> u64 {
        match self {
            Copies::All => 0,
            Copies::Whole(count) => count.into(),
            Copies::Parity { data, parity } => u64::from(data) * DATA_FACTOR + u64::from(parity),
        }
    }

    /// On how many machines each chunk is. `None` for all.
    pub fn machines(self) -> Option<usize> {
        self.survives().map(|spare| self.data_pieces() + spare)
    }

    /// How many of these machines give a chunk: K, or 1 for whole copies.
    pub fn data_pieces(self) -> usize {
        if let Copies::Parity { data, .. } = self { data.into() } else { 1 }
    }

    /// How many machines may be lost once nothing is missing. `None` for all but one.
    pub fn survives(self) -> Option<usize> {
        match self {
            Copies::All => None,
            Copies::Whole(count) => Some(usize::from(count).saturating_sub(1)),
            Copies::Parity { parity, .. } => Some(parity.into()),
        }
    }

    /// Whether chunks are stored in pieces.
    pub fn has_parity(self) -> bool {
        matches!(self, Copies::Parity { .. })
    }

    pub(super) fn is_valid(self) -> bool {
        match self {
            Copies::All => true,
            Copies::Whole(count) => (2..=MAX_WHOLE_COPIES).contains(&count),
            Copies::Parity { data, parity } => {
                (2..=MAX_DATA_PIECES).contains(&data) && (1..=MAX_PARITY_PIECES).contains(&parity)
            }
        }
    }
}

impl FromStr for Copies {
    type Err = NotCopies;

    fn from_str(text: &str) -> Result<Copies, NotCopies> {
        let parse = |digits: &str| match digits.trim() {
            signed if signed.starts_with('+') => Err(NotCopies),
            digits => digits.parse().map_err(|_| NotCopies),
        };
        let copies = match text.split_once('+') {
            None if text == "all" => Copies::All,
            None => Copies::Whole(parse(text)?),
            Some((data, parity)) => Copies::Parity { data: parse(data)?, parity: parse(parity)? },
        };
        if copies.is_valid() { Ok(copies) } else { Err(NotCopies) }
    }
}

impl fmt::Display for Copies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Copies::All => f.write_str("all"),
            Copies::Whole(count) => write!(f, "{count}"),
            Copies::Parity { data, parity } => write!(f, "{data}+{parity}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level;
    use crate::setting::Setting;

    #[test]
    fn every_value_is_typed_as_it_is_shown_and_parity_needs_its_level() {
        let all: Vec<Copies> = (0..30_000).filter_map(Copies::from_setting).collect();
        let shown: Vec<String> = all.iter().map(Copies::to_string).collect();
        assert_eq!(shown.join(" "), "all 2 3 4 5 6 7 2+1 2+2 3+1 3+2 4+1 4+2 5+1 5+2 6+1 6+2");
        for (copies, text) in all.into_iter().zip(shown) {
            assert_eq!(text.parse(), Ok(copies));
            assert_eq!(Setting::Copies.check(copies.to_setting()), Ok(()));
            let before = level::rules(level::PARITY - 1).settings.check(Setting::Copies, copies.to_setting());
            assert_eq!(before.is_err(), copies.has_parity());
        }
        for text in ["", "0", "1", "8", "201", "1+1", "7+1", "2+0", "2+3", "2+", "+2", "2++1", "2+1+1"] {
            assert_eq!(text.parse::<Copies>(), Err(NotCopies), "{text}");
        }
    }
}
