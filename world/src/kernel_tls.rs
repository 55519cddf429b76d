//! Lets Linux encrypt what a connection sends (kernel TLS), for which rustix and socket2 have no wrapper.
#![allow(unsafe_code)]

use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;

use tokio::net::TcpStream;

use crate::network::SendingKey;

/// Exists while the kernel module `tls` is loaded. Checked first, because trying the socket option as root would load the module.
const TLS_STAT_FILE: &str = "/proc/net/tls_stat";

/// Hands the key to the kernel, and returns whether it was accepted. If not, the connection keeps sending bytes as they are written.
pub(crate) fn encrypt(stream: &TcpStream, key: &SendingKey) -> bool {
    let (salt, iv) = key.iv.split_at(4);
    // The fields of `tls12_crypto_info_aes_gcm_128`, between which there is no padding.
    let (version, cipher) = (libc::TLS_1_3_VERSION.to_ne_bytes(), libc::TLS_CIPHER_AES_GCM_128.to_ne_bytes());
    let info = [&version, &cipher, iv, &key.key, salt, &key.sequence.to_be_bytes()].concat();
    debug_assert_eq!(info.len(), size_of::<libc::tls12_crypto_info_aes_gcm_128>());
    Path::new(TLS_STAT_FILE).exists()
        && set_option(stream, libc::SOL_TCP, libc::TCP_ULP, b"tls").is_ok()
        && set_option(stream, libc::SOL_TLS, libc::TLS_TX, &info).is_ok()
}

fn set_option(stream: &TcpStream, level: libc::c_int, name: libc::c_int, value: &[u8]) -> io::Result<()> {
    let length = value.len() as libc::socklen_t;
    // SAFETY: takes a descriptor that `stream` keeps open for the whole call, and reads `length` bytes from where `value` is.
    let result = unsafe { libc::setsockopt(stream.as_raw_fd(), level, name, value.as_ptr().cast(), length) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
