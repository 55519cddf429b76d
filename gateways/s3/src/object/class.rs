//! Storage classes. All objects are stored alike; programs only get back the name of the class that they have asked for.

use gossamer_proto::v1::{self, Property};
use hyper::{HeaderMap, StatusCode};

use crate::error::S3Error;
use crate::text::header;

/// The header with the class. Its value is stored under the same name.
pub(crate) const HEADER: &str = "x-amz-storage-class";
const STANDARD: &str = "STANDARD";
/// Other classes whose objects can be read at any time.
const READABLE_CLASSES: [&str; 5] =
    ["GLACIER_IR", "INTELLIGENT_TIERING", "ONEZONE_IA", "REDUCED_REDUNDANCY", "STANDARD_IA"];
/// Classes whose objects have to be restored before programs read them. They count as standard here, where there is nothing to restore.
const ARCHIVE_CLASSES: [&str; 2] = ["DEEP_ARCHIVE", "GLACIER"];

/// The class that a request gives an object. None if it is the standard one.
pub(crate) fn given(headers: &HeaderMap) -> Result<Option<Property>, S3Error> {
    let class = header(headers, HEADER).unwrap_or_default();
    if class.is_empty() || class == STANDARD || ARCHIVE_CLASSES.contains(&class) {
        return Ok(None);
    }
    if !READABLE_CLASSES.contains(&class) {
        let why = "there is no storage class with this name";
        return Err(S3Error::new(StatusCode::BAD_REQUEST, "InvalidStorageClass", why));
    }
    Ok(Some(Property { name: HEADER.to_owned(), value: class.to_owned() }))
}

/// Whether a property holds the storage class of an object.
pub(super) fn is_class(property: &Property) -> bool {
    property.name == HEADER
}

/// The class of an object.
pub(super) fn of(given: &v1::Object) -> &str {
    let class = given.headers.iter().find(|property| is_class(property));
    class.map_or(STANDARD, |class| class.value.as_str())
}

#[cfg(test)]
mod tests {
    use hyper::header::{HeaderName, HeaderValue};

    use super::*;

    /// The name of a class is returned as given, unless programs would then wait for the object to be restored. Unknown names are refused.
    #[test]
    fn names() {
        let of_request = |class: &'static str| {
            let header = (HeaderName::from_static(HEADER), HeaderValue::from_static(class));
            let class = given(&HeaderMap::from_iter([header])).map_err(|error| error.code)?;
            let object = v1::Object { headers: class.into_iter().collect(), ..Default::default() };
            Ok::<_, &str>(of(&object).to_owned())
        };
        assert_eq!(of_request("REDUCED_REDUNDANCY").as_deref(), Ok("REDUCED_REDUNDANCY"));
        assert_eq!(of_request("GLACIER").as_deref(), Ok(STANDARD));
        assert_eq!(of_request("REDUCED"), Err("InvalidStorageClass"));
    }
}
