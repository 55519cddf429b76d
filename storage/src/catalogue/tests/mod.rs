//! Tests of the whole catalogue.

mod access;
mod administrators;
mod chunks;
pub(crate) mod fake;
mod feed;
mod frozen;
mod grouping;
mod history;
mod key_groups;
mod keys;
mod levels;
mod links;
mod logins;
mod makers;
mod model;
mod passwords;
mod provider;
pub(crate) mod random;
mod rules;
mod subscriptions;
