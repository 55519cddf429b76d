//! `ListParts` and `ListMultipartUploads`.

use gossamer_client::parts;
use gossamer_proto::name::internal::{self, MARK};
use gossamer_proto::v1::List;

use crate::bucket::list::limit;
use crate::bucket::settings::owner;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::etag;
use crate::text::iso_time;
use crate::xml::Xml;

pub(crate) async fn parts(call: &Call) -> Result<String, S3Error> {
    let (id, _) = super::look_up(call).await?;
    let after = call.query.get("part-number-marker").and_then(|after| after.parse().ok()).unwrap_or_default();
    let limit = limit(call.query.get("max-parts"))?;
    let (parts, more) = match limit {
        0 => (Vec::new(), false),
        limit => parts::list(call.client(), &call.name(), &id, after, limit).await?,
    };
    Ok(Xml::document("ListPartsResult", true, |xml| {
        xml.text("Bucket", &call.bucket).text("Key", &call.key).text("UploadId", &id);
        xml.text("PartNumberMarker", after).text("MaxParts", limit).text("IsTruncated", more);
        xml.text("NextPartNumberMarker", parts.last().map_or(after, |(number, _)| *number));
        xml.text("StorageClass", "STANDARD");
        for (number, part) in &parts {
            xml.within("Part", |xml| {
                xml.text("PartNumber", number).text("LastModified", iso_time(part.modified_ms));
                xml.text("ETag", format!("\"{}\"", etag(&part.etag, &part.blake3))).text("Size", part.size);
            });
        }
    }))
}

pub(crate) async fn uploads(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    let parameter = |name: &str| call.query.get(name).unwrap_or_default();
    if !parameter("delimiter").is_empty() {
        return Err(S3Error::unsupported("lists of uploads with a delimiter"));
    }
    let limit = limit(call.query.get("max-uploads"))?;
    let prefix = format!("{MARK}{}/{}", call.bucket, parameter("prefix"));
    let (key, id) = (parameter("key-marker"), parameter("upload-id-marker"));
    let mut after = match key {
        "" => String::new(),
        // After all uploads of this key, or after one of them.
        key => format!("{MARK}{}/{key}{MARK}{}", call.bucket, if id.is_empty() { "g" } else { id }),
    };
    let (mut uploads, mut more) = (Vec::new(), limit > 0);
    while more && uploads.len() < limit {
        let list = List { prefix: prefix.clone(), after: after.clone(), limit: 1000, ..List::default() };
        let listed;
        (listed, more) = call.client().list_objects(list).await?;
        for found in listed {
            after.clone_from(&found.name);
            let Some((name, id)) = internal::parts(&found.name) else { continue };
            if id.is_empty() || id.contains(MARK) {
                continue;
            }
            if uploads.len() == limit {
                more = true;
                break;
            }
            uploads.push((name[call.bucket.len() + 1..].to_owned(), id.to_owned(), found.modified_ms));
        }
    }
    Ok(Xml::document("ListMultipartUploadsResult", true, |xml| {
        xml.text("Bucket", &call.bucket).text("Prefix", parameter("prefix")).text("KeyMarker", key);
        xml.text("UploadIdMarker", id).text("MaxUploads", limit).text("IsTruncated", more);
        if let Some((key, id, _)) = uploads.last().filter(|_| more) {
            xml.text("NextKeyMarker", key).text("NextUploadIdMarker", id);
        }
        for (key, id, begun_ms) in &uploads {
            xml.within("Upload", |xml| {
                xml.text("Key", key).text("UploadId", id).text("Initiated", iso_time(*begun_ms));
                xml.text("StorageClass", "STANDARD");
                xml.within("Initiator", |xml| owner(xml, &settings.owner));
                xml.within("Owner", |xml| owner(xml, &settings.owner));
            });
        }
    }))
}
