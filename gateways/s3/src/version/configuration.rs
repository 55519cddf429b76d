//! `GetBucketVersioning` and `PutBucketVersioning`.

use gossamer_proto::v1::{SetBucket, Versioning};
use hyper::StatusCode;

use crate::body::{Content, document};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::xml::{self, Xml};

const ROOT: &str = "VersioningConfiguration";
/// SDKs differ in how they spell this element.
const MFA_ELEMENTS: [&str; 2] = ["MfaDelete", "MFADelete"];

pub(crate) async fn show(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    Ok(to_xml(gateway.buckets.current(&call.bucket).await?.versioning))
}

pub(crate) async fn put(gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
    let wanted = document(gateway, call, content, read).await?;
    if wanted == gateway.buckets.current(&call.bucket).await?.versioning {
        return Ok(());
    }
    if wanted == Versioning::Off {
        let why = "the bucket has versioning, so its Status has to be Enabled or Suspended";
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "IllegalVersioningConfigurationException", why));
    }
    gateway
        .buckets
        .set_history(call, SetBucket { versioning: Some(wanted.into()), ..SetBucket::default() })
        .await
}

pub(crate) fn read(document: &[u8]) -> Result<Versioning, S3Error> {
    xml::read(document, ROOT, |root| {
        if xml::all(root, "ExcludedPrefixes").chain(xml::all(root, "ExcludeFolders")).next().is_some() {
            return Err(S3Error::unsupported("exclusions from versioning"));
        }
        xml::check_elements(root, &[&MFA_ELEMENTS[..], &["Status"]].concat(), &[])?;
        for status in MFA_ELEMENTS.into_iter().filter_map(|tag| xml::text(root, tag)) {
            match status.as_str() {
                "Disabled" => {}
                "Enabled" => return Err(S3Error::unsupported("MFA delete: use object lock")),
                _ => return Err(S3Error::xml()),
            }
        }
        match xml::text(root, "Status").as_deref() {
            None => Ok(Versioning::Off),
            Some("Enabled") => Ok(Versioning::Enabled),
            Some("Suspended") => Ok(Versioning::Suspended),
            Some(_) => Err(S3Error::xml()),
        }
    })
}

pub(crate) fn to_xml(versioning: Versioning) -> String {
    Xml::document(ROOT, true, |xml| {
        if versioning != Versioning::Off {
            xml.text("Status", if versioning == Versioning::Enabled { "Enabled" } else { "Suspended" });
        }
    })
}
