//! The rule for every way of copying between a disk and the store (ADR 123):
//!
//! **A copy takes only what was named, shows it to nobody new, and keeps what it displaces.**
//!
//! | part | home |
//! | --- | --- |
//! | only what was named | [`Bounds`] stops at links that lead out, and at the folders that are Gossamer's [`Own`]. [`check_pattern`] refuses patterns that would not leave out what they seem to |
//! | to nobody new | [`Mode`], which [`put_within_mode`] stores |
//! | keeps what it displaces | [`LocalTrash`](crate::Attic) on a disk, and undo in the store |
//!
//! # What it does not guarantee
//! - Another program that changes the folder during a copy can put a link in the way.

mod bounds;
mod mistakes;
mod mode;
mod own;
mod upload;

pub(crate) use self::bounds::resolve;
pub use self::bounds::{Barred, Bounds, Links};
pub use self::mistakes::{Mistake, check_pattern};
pub use self::mode::Mode;
pub use self::own::{Own, UserFolders, is_data_folder};
pub(crate) use self::upload::put_over;
pub use self::upload::{Upload, describe_within_mode, put_within_mode};
