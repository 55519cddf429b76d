//! Tests of the checker.

mod checker;
