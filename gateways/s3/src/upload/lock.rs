//! The object lock that is sent when an upload begins. It is kept with the upload, and given to the object.

use gossamer_proto::v1::{Object, ObjectLock, Property};
use hyper::HeaderMap;

use crate::error::S3Error;
use crate::lock::headers::{self, LEGAL_HOLD, MODE, UNTIL};
use crate::text::{as_header, value};

const HEADERS: [&str; 3] = [MODE, UNTIL, LEGAL_HOLD];

/// The properties for the lock of a request.
pub(super) fn requested(sent: &HeaderMap) -> impl Iterator<Item = Property> {
    HEADERS
        .into_iter()
        .filter_map(|name| Some(Property { name: name.to_owned(), value: value(sent, name)?.to_owned() }))
}

/// Takes the lock out of an upload's properties. The headers that are `sent` with a later request may only repeat it.
pub(super) fn take(upload: &mut Object, sent: &HeaderMap) -> Result<Option<ObjectLock>, S3Error> {
    let kept = upload.headers.extract_if(.., |property| HEADERS.contains(&property.name.as_str()));
    let lock =
        headers::read(&kept.map(|kept| as_header(&kept.name, &kept.value)).collect::<Result<_, _>>()?)?;
    if headers::read(sent)?.is_some_and(|sent| Some(sent) != lock) {
        return Err(S3Error::invalid("the lock of an upload is set when the upload begins"));
    }
    Ok(lock)
}
