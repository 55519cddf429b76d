//! Names, sizes, durations and messages, as people type and read them.

pub mod history;
pub mod lock;
pub mod name;
pub mod number;
#[cfg(test)]
pub(crate) mod phrase_check;
pub mod size;
pub mod spelling;
pub mod web_ui;
