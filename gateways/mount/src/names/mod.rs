//! Names: [`find`] and [`list`] read them through the [`cache`], [`change`] makes, removes and renames them, and [`identity`] ties them to
//! nodes. [`snapshots`] has those of the past, [`versions`] the same for Samba, and [`spelling`] escapes those that the store forbids.
//! [`times`] chooses the time of a folder, and [`top`] has the metadata of buckets. [`moved`] follows large folders.
//! [`hard_links`] gives a file several names, and the [`link_table`] knows them. [`covered`] shows names whose place is taken.
//! [`key_watch`] drops the cache when rights change. [`rename`] moves nodes, and [`displace`] handles the one that loses its name.
//! [`follow_up`] brings this mount's own changes into the cache, and [`intent`] decides whether that may answer a lookup.
//! [`budget`] bounds the memory of the cache. [`new_file`] stores a delayed file together with its link or rename.

pub(crate) mod budget;
pub(crate) mod cache;
pub(crate) mod change;
mod covered;
mod displace;
pub(crate) mod find;
mod follow_up;
pub(crate) mod hard_links;
mod identity;
pub(crate) mod intent;
pub(crate) mod key_watch;
mod link_table;
pub(crate) mod list;
mod moved;
pub(crate) mod new_file;
pub(crate) mod path;
mod rename;
mod snapshots;
pub mod spelling;
pub(crate) mod times;
pub(crate) mod top;
pub(crate) mod versions;
