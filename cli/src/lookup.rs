//! Host name lookup in a statically linked program, such as the released one (ADR 27).
//!
//! The C library loads the machine's modules for the services in `/etc/nsswitch.conf`. These modules need the machine's own C library, and
//! may crash a process that has a different one. So only the built-in services are used: `/etc/hosts` and DNS.

/// Restricts host name lookup to `/etc/hosts` and DNS. Must be called before any other thread runs.
#[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
#[allow(unsafe_code, reason = "the C library has no safe interface")]
pub(crate) fn without_modules() {
    use std::ffi::{c_char, c_int};

    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
    }
    // SAFETY: both are strings that end with a zero byte, and the C library copies what it keeps of them.
    unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
}

/// Does nothing: a dynamically linked program uses the machine's own C library.
#[cfg(not(all(target_env = "gnu", target_feature = "crt-static")))]
pub(crate) fn without_modules() {}
