//! Access control lists. The gateway supports two: a bucket or an object is either private to the keys with a right to it, or readable by
//! everybody.
//!
//! An object without a list of its own inherits that of its bucket.

use gossamer_proto::object;
use hyper::{HeaderMap, StatusCode};

use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::xml::{self, Xml};

/// The header that names a list. For an object, its value is stored under the same name.
pub(crate) const HEADER: &str = object::ACL;
/// The header by which a new bucket forbids lists, if it has the value [`OWNER_ENFORCED`].
pub(crate) const OWNERSHIP_HEADER: &str = "x-amz-object-ownership";
pub(crate) const OWNER_ENFORCED: &str = "BucketOwnerEnforced";
/// The names of the two lists that the gateway has.
const ACL_NAMES: [&str; 2] = ["private", object::PUBLIC];
/// The group of all users, as XML documents name it.
const ALL_USERS_URI: &str = "http://acs.amazonaws.com/groups/global/AllUsers";

/// Whether a request makes a bucket or object public. None if it does not say.
pub(crate) fn is_public(headers: &HeaderMap) -> Result<Option<bool>, S3Error> {
    if headers.iter().any(|(name, value)| name.as_str().starts_with("x-amz-grant-") && !value.is_empty()) {
        return Err(unsupported());
    }
    match headers.get(HEADER).map(|acl| acl.as_bytes()) {
        None | Some(b"") => Ok(None),
        // The owner of the bucket may do everything anyway.
        Some(b"bucket-owner-full-control" | b"bucket-owner-read") => Ok(None),
        Some(b"private") => Ok(Some(false)),
        Some(b"public-read") => Ok(Some(true)),
        Some(b"public-read-write" | b"authenticated-read" | b"aws-exec-read" | b"log-delivery-write") => {
            Err(unsupported())
        }
        Some(_) => Err(S3Error::invalid("there is no access control list with this name")),
    }
}

/// Refuses to make something public in a bucket that forbids lists. `named` is the name of the list that a request sets.
pub(crate) async fn check_allowed(
    gateway: &Gateway,
    bucket: &str,
    named: Option<&str>,
) -> Result<(), S3Error> {
    if named == Some(object::PUBLIC) && gateway.buckets.settings(bucket).await?.forbids_acls {
        let why = "the bucket was created with BucketOwnerEnforced; DeleteBucketOwnershipControls ends that";
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "AccessControlListNotSupported", why));
    }
    Ok(())
}

fn unsupported() -> S3Error {
    S3Error::unsupported("access control lists but private and public-read: use `gossamer key grant`")
}

/// The name of a list.
pub(crate) fn name(is_public: bool) -> &'static str {
    ACL_NAMES[usize::from(is_public)]
}

/// Reads a list in XML, and returns whether it is public. `owner` is the id of the owner, who has to keep all rights.
pub(crate) fn read(document: &[u8], owner: &str) -> Result<bool, S3Error> {
    xml::read(document, "AccessControlPolicy", |root| {
        let list = xml::all(root, "AccessControlList").next().ok_or_else(S3Error::xml)?;
        let (mut is_owned, mut is_public) = (false, false);
        for grant in xml::all(list, "Grant") {
            let grantee = xml::all(grant, "Grantee").next().ok_or_else(S3Error::xml)?;
            let (id, group) = (xml::text(grantee, "ID"), xml::text(grantee, "URI"));
            match xml::text(grant, "Permission").as_deref() {
                Some("FULL_CONTROL") if id.as_deref() == Some(owner) => is_owned = true,
                Some("READ") if group.as_deref() == Some(ALL_USERS_URI) => is_public = true,
                _ => return Err(unsupported()),
            }
        }
        if is_owned { Ok(is_public) } else { Err(unsupported()) }
    })
}

/// Writes the list of a bucket or object.
pub(crate) fn to_xml(owner: &str, is_public: bool) -> String {
    let grant = |xml: &mut Xml, kind: &str, who: &[(&str, &str)], permission: &str| {
        xml.within("Grant", |xml| {
            let namespace = "xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"";
            xml.with_attributes("Grantee", &format!("{namespace} xsi:type=\"{kind}\""), |xml| {
                for (tag, text) in who {
                    xml.text(tag, text);
                }
            });
            xml.text("Permission", permission);
        });
    };
    let person = [("ID", owner), ("DisplayName", owner)];
    Xml::document("AccessControlPolicy", true, |xml| {
        xml.within("Owner", |xml| {
            for (tag, text) in person {
                xml.text(tag, text);
            }
        });
        xml.within("AccessControlList", |xml| {
            if is_public {
                grant(xml, "Group", &[("URI", ALL_USERS_URI)], "READ");
            }
            grant(xml, "CanonicalUser", &person, "FULL_CONTROL");
        });
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A list survives a round trip through XML. A list that gives anybody else a right, or takes one from the owner, is refused.
    #[test]
    fn there_and_back() {
        for is_public in [false, true] {
            let list = to_xml("anna", is_public);
            assert_eq!(read(list.as_bytes(), "anna").map_err(|error| error.code), Ok(is_public));
            assert_eq!(read(list.as_bytes(), "ben").map_err(|error| error.code), Err("NotImplemented"));
            let writes = list.replace("<Permission>READ<", "<Permission>WRITE<");
            assert_eq!(read(writes.as_bytes(), "anna").is_ok(), !is_public);
        }
    }
}
