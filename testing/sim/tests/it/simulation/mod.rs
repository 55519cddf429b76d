//! CPU-bound tests. `./test` runs this whole folder in parallel with the other tests, which mostly wait.

mod cluster;
mod drip;
mod tree;
