//! Files from [`open`] to close: [`mod@write`] and [`attributes`] collect changes in a [`draft`], whose [`overlay`] covers the stored version
//! for [`read`], until [`commit`] stores it. [`risk`] says when that must not wait, and [`saves`] where a program's save ends,
//! with a guess by [`closer`]. [`xattrs`] reads extended attributes, and [`room`] free space and quotas.
//! [`copy`] gives a draft the chunks of another file.
//! Before a change is accepted, [`reserve`] gets its room from the [`account`] of its bucket.

pub(crate) mod account;
pub(crate) mod attributes;
mod closer;
mod commit;
pub(crate) mod copy;
pub(crate) mod draft;
pub(crate) mod open;
mod overlay;
pub(crate) mod read;
pub(crate) mod reserve;
mod risk;
pub(crate) mod room;
pub(crate) mod saves;
pub(crate) mod write;
pub(crate) mod xattrs;
