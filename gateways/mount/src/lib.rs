//! The store as a file system.
