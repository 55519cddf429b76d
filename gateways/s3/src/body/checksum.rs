//! Checksums that clients choose beside the MD5: `x-amz-checksum-…`.

use crc_fast::{CrcAlgorithm, Digest, checksum_combine};
use data_encoding::BASE64;
use hyper::HeaderMap;
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA256};

use crate::error::S3Error;
use crate::text::value;

/// The header that says which checksum an object gets.
pub(crate) const ALGORITHM_HEADER: &str = "x-amz-checksum-algorithm";
/// The header that says whether a checksum is of the content, or of the checksums of its parts.
pub(crate) const TYPE_HEADER: &str = "x-amz-checksum-type";

/// A checksum algorithm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Algorithm {
    Crc32,
    Crc32c,
    Crc64Nvme,
    Sha1,
    Sha256,
}

const ALL: [Algorithm; 5] =
    [Algorithm::Crc32, Algorithm::Crc32c, Algorithm::Crc64Nvme, Algorithm::Sha1, Algorithm::Sha256];

/// A checksum that is being computed.
pub(crate) enum RunningChecksum {
    Crc(Algorithm, Digest),
    Hash(Context),
}

impl Algorithm {
    /// The header or trailer with the checksum.
    pub(crate) const fn header(self) -> &'static str {
        match self {
            Algorithm::Crc32 => "x-amz-checksum-crc32",
            Algorithm::Crc32c => "x-amz-checksum-crc32c",
            Algorithm::Crc64Nvme => "x-amz-checksum-crc64nvme",
            Algorithm::Sha1 => "x-amz-checksum-sha1",
            Algorithm::Sha256 => "x-amz-checksum-sha256",
        }
    }

    /// The element with the checksum in XML documents.
    pub(crate) const fn element(self) -> &'static str {
        match self {
            Algorithm::Crc32 => "ChecksumCRC32",
            Algorithm::Crc32c => "ChecksumCRC32C",
            Algorithm::Crc64Nvme => "ChecksumCRC64NVME",
            Algorithm::Sha1 => "ChecksumSHA1",
            Algorithm::Sha256 => "ChecksumSHA256",
        }
    }

    /// The algorithm with this header, or with this name as `x-amz-checksum-algorithm` has it.
    pub(crate) fn from_name(name: &str) -> Option<Algorithm> {
        let name = name.to_ascii_lowercase();
        let short = name.strip_prefix("x-amz-checksum-").unwrap_or(&name);
        ALL.into_iter().find(|algorithm| algorithm.header().ends_with(&format!("-{short}")))
    }

    /// Refuses a header with a checksum of an unknown kind, because it cannot be compared.
    pub(super) fn check_header(name: &str) -> Result<(), S3Error> {
        let is_known = match name.strip_prefix("x-amz-checksum-") {
            Some("algorithm" | "mode" | "type") | None => true,
            Some(kind) => Algorithm::from_name(kind).is_some(),
        };
        if is_known { Ok(()) } else { Err(S3Error::unsupported("checksums of this kind")) }
    }

    /// The algorithm whose checksum is in this header.
    pub(crate) fn from_header(name: &str) -> Option<Algorithm> {
        ALL.into_iter().find(|algorithm| algorithm.header() == name)
    }

    /// The algorithm that the value of a header names. An unknown one is refused.
    pub(crate) fn named_in(headers: &HeaderMap, name: &str) -> Result<Option<Algorithm>, S3Error> {
        let known =
            |name| Algorithm::from_name(name).ok_or_else(|| S3Error::unsupported("checksums of this kind"));
        value(headers, name).map(known).transpose()
    }

    /// The checksum in the headers of a request. Several are refused, as by AWS, because only one is computed.
    pub(crate) fn sent_in(headers: &HeaderMap) -> Result<Option<(Algorithm, &str)>, S3Error> {
        headers.keys().try_for_each(|name| Algorithm::check_header(name.as_str()))?;
        let mut sent = ALL.into_iter().filter_map(|kind| Some((kind, value(headers, kind.header())?)));
        match (sent.next(), sent.next()) {
            (only, None) => Ok(only),
            _ => Err(S3Error::request("a request can have only one x-amz-checksum- header")),
        }
    }

    /// The checksum of some bytes, in base64.
    pub(crate) fn of(self, bytes: &[u8]) -> String {
        let mut running = self.begin();
        running.update(bytes);
        running.finish()
    }

    pub(crate) fn begin(self) -> RunningChecksum {
        match self.crc() {
            Some((crc, _)) => RunningChecksum::Crc(self, Digest::new(crc)),
            None if self == Algorithm::Sha1 => RunningChecksum::Hash(Context::new(&SHA1_FOR_LEGACY_USE_ONLY)),
            None => RunningChecksum::Hash(Context::new(&SHA256)),
        }
    }

    /// The CRC, and its length in bytes.
    fn crc(self) -> Option<(CrcAlgorithm, usize)> {
        match self {
            Algorithm::Crc32 => Some((CrcAlgorithm::Crc32IsoHdlc, 4)),
            Algorithm::Crc32c => Some((CrcAlgorithm::Crc32Iscsi, 4)),
            Algorithm::Crc64Nvme => Some((CrcAlgorithm::Crc64Nvme, 8)),
            Algorithm::Sha1 | Algorithm::Sha256 => None,
        }
    }

    /// The checksum of the whole content, from those of its parts and their lengths. None if that cannot be computed: then clients expect
    /// a checksum of the checksums.
    pub(crate) fn of_whole(self, parts: &[(String, u64)]) -> Option<String> {
        let (crc, bytes) = self.crc()?;
        let mut whole: Option<u64> = None;
        for (part, length) in parts {
            let decoded = BASE64.decode(part.as_bytes()).ok().filter(|decoded| decoded.len() == bytes)?;
            let part = decoded.iter().fold(0, |number, byte| (number << 8) | u64::from(*byte));
            whole = Some(whole.map_or(part, |whole| checksum_combine(crc, whole, part, *length)));
        }
        whole.map(|whole| BASE64.encode(&whole.to_be_bytes()[8 - bytes..]))
    }

    /// The checksum of the checksums of the parts.
    pub(crate) fn of_parts(self, parts: &[(String, u64)]) -> Option<String> {
        let mut running = self.begin();
        for (part, _) in parts {
            running.update(&BASE64.decode(part.as_bytes()).ok()?);
        }
        Some(format!("{}-{}", running.finish(), parts.len()))
    }
}

impl RunningChecksum {
    pub(crate) fn update(&mut self, bytes: &[u8]) {
        match self {
            RunningChecksum::Crc(_, digest) => digest.update(bytes),
            RunningChecksum::Hash(context) => context.update(bytes),
        }
    }

    /// The checksum in base64.
    pub(crate) fn finish(self) -> String {
        match self {
            RunningChecksum::Crc(algorithm, digest) => {
                let bytes = algorithm.crc().map_or(8, |(_, bytes)| bytes);
                BASE64.encode(&digest.finalize().to_be_bytes()[8 - bytes..])
            }
            RunningChecksum::Hash(context) => BASE64.encode(context.finish().as_ref()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The checksums of the digits 1 to 9 match the published values. For every CRC, the checksums of two parts combine to that of the
    /// whole.
    #[test]
    fn known_and_joined() {
        let of = Algorithm::of;
        for (algorithm, known) in [
            (Algorithm::Crc32, "y/Q5Jg=="),
            (Algorithm::Crc32c, "4waSgw=="),
            (Algorithm::Crc64Nvme, "rosUhgp5mIg="),
        ] {
            assert_eq!(of(algorithm, b"123456789"), known);
            let parts = [(of(algorithm, b"1234"), 4), (of(algorithm, b"56789"), 5)];
            assert_eq!(algorithm.of_whole(&parts).as_deref(), Some(known));
            assert_eq!(Algorithm::from_name(algorithm.header()), Some(algorithm));
        }
        assert_eq!(Algorithm::from_name("SHA256"), Some(Algorithm::Sha256));
        assert!(Algorithm::Sha1.of_whole(&[(of(Algorithm::Sha1, b"1"), 1)]).is_none());
    }

    /// A checksum of an unknown kind is refused. Headers that only describe checksums are not.
    #[test]
    fn unknown() {
        for known in ["x-amz-checksum-sha256", "x-amz-checksum-type", "x-amz-meta-checksum"] {
            assert!(Algorithm::check_header(known).is_ok(), "{known}");
        }
        assert!(Algorithm::check_header("x-amz-checksum-xxhash64").is_err());
    }
}
