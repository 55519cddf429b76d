//! Recognises the failure of a read whose moment is no longer complete. [`Kind`](crate::Kind) calls it `Failed`: programs match that type
//! exhaustively, so it cannot get a new variant.

use crate::{CopyError, GetError, ListError, StatError};

macro_rules! is_gone {
    ($($error:ident),+) => {$(
        impl $error {
            /// Whether a past state was asked for that is no longer complete.
            pub fn is_gone(&self) -> bool {
                matches!(self, Self::Ask(error) if error.is_gone())
            }
        }
    )+};
}

is_gone!(CopyError, GetError, ListError, StatError);
