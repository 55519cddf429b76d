//! What users do with the store, once for the command line and the page. This crate prints nothing, and asks nobody.
//!
//! # Layout
//! - [`health`], [`settings`], [`rights`]: the texts that people read about the cluster, and the input that they type
//! - [`text`]: names, sizes and durations, as they are typed and shown

pub mod health;
pub mod rights;
pub mod settings;
pub mod text;

pub use gossamer_sync::{Error, Failures};

/// The error for input that can never work.
fn usage(why: impl std::fmt::Display) -> Error {
    Error::new(gossamer_client::Kind::Usage, why)
}
