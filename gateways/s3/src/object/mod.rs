//! What requests do with a single object.

pub(crate) mod amend;
pub(crate) mod class;
pub(crate) mod conditions;
pub(crate) mod copy;
pub(crate) mod delete;
pub(crate) mod describe;
pub(crate) mod find;
pub(crate) mod get;
pub(crate) mod part;
pub(crate) mod properties;
pub(crate) mod put;
pub(crate) mod stored;
pub(crate) mod tags;
