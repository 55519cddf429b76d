//! Files with certificates and keys: whatever is joined to a certificate, that is either found or the file is refused.

use gossamer_proto::certificate::{Constraints, Contents};

const CERTIFICATE: &[u8] = include_bytes!("../../../cli/tests/it/drip/node.pem");

/// The input is read as a file, and as the rest of a file that begins with a certificate.
pub fn run(bytes: &[u8]) {
    if let Some(constraints) = Constraints::of(bytes) {
        assert!(constraints.to_der().is_some() && !constraints.permit("com"));
    }
    if let Ok(all) = Contents::of(bytes).certificates() {
        let der: Vec<u8> = all.iter().flat_map(|one| one.to_vec()).collect();
        assert_eq!(Contents::of(&der).certificates(), Ok(all));
    }
    if let Ok(key) = Contents::of(bytes).key() {
        assert_eq!(Contents::of(key.secret_der()).key().as_ref(), Ok(&key));
    }
    if let Ok(all) = Contents::of(&[CERTIFICATE, bytes].concat()).certificates() {
        assert_eq!(all[..1], Contents::of(CERTIFICATE).certificates().unwrap());
    }
}
