//! Who gets in: tokens and keys, and how they end.

mod groups;
mod hidden;
mod keys;
mod links;
pub(crate) mod new_token;
mod passwords;
mod provider;
mod revoked;
mod roads;
mod spelling;
mod tokens;
mod wrong_token;
