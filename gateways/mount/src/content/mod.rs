//! Files from [`open`] to close: [`mod@write`] and [`attributes`] collect changes in a [`draft`], whose [`overlay`] covers the stored version
//! for [`read`], until [`commit`] stores it.

pub(crate) mod attributes;
mod commit;
pub(crate) mod draft;
pub(crate) mod open;
mod overlay;
pub(crate) mod read;
pub(crate) mod write;
