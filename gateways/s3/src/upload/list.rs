//! `ListParts` and `ListMultipartUploads`.

use gossamer_client::parts;
use gossamer_proto::name::internal::{self, MARK};
use gossamer_proto::v1::List;

use crate::bucket::encoding::{Encoding, read_marker};
use crate::bucket::list::{group, limit};
use crate::bucket::settings::owner;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::object::properties::etag;
use crate::text::{iso_time, number};
use crate::xml::Xml;

pub(crate) async fn parts(call: &Call) -> Result<String, S3Error> {
    let (id, _) = super::look_up(call).await?;
    let after = number("part-number-marker", call.query.get("part-number-marker"))?.unwrap_or_default();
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

/// An entry in a list of uploads.
enum Entry {
    Upload {
        key: String,
        id: String,
        begun_ms: u64,
    },
    /// The common prefix of some uploads.
    Group(String),
}

pub(crate) async fn uploads(gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
    let settings = gateway.buckets.settings(&call.bucket).await?;
    let parameter = |name: &str| call.query.get(name).unwrap_or_default();
    let (limit, encoding) = (limit(call.query.get("max-uploads"))?, Encoding::of(&call.query)?);
    let (key, id) = (read_marker(&call.query, "key-marker"), parameter("upload-id-marker"));
    let (entries, more) = page(call, (&key, id), limit).await?;
    Ok(Xml::document("ListMultipartUploadsResult", true, |xml| {
        xml.text("Bucket", &call.bucket).text("Prefix", encoding.name(parameter("prefix")));
        xml.text("KeyMarker", encoding.name(&key)).text("UploadIdMarker", id);
        xml.text("MaxUploads", limit).text("IsTruncated", more);
        xml.optional("Delimiter", call.query.value("delimiter").map(|text| encoding.name(text)));
        encoding.declare(xml);
        if let Some(last) = entries.last().filter(|_| more) {
            let (key, id) = match last {
                Entry::Upload { key, id, .. } => (key, id.as_str()),
                Entry::Group(group) => (group, ""),
            };
            xml.text("NextKeyMarker", encoding.marker(key)).text("NextUploadIdMarker", id);
        }
        for entry in &entries {
            let Entry::Upload { key, id, begun_ms } = entry else { continue };
            xml.within("Upload", |xml| {
                xml.text("Key", encoding.name(key))
                    .text("UploadId", id)
                    .text("Initiated", iso_time(*begun_ms));
                xml.text("StorageClass", "STANDARD");
                xml.within("Initiator", |xml| owner(xml, &settings.owner));
                xml.within("Owner", |xml| owner(xml, &settings.owner));
            });
        }
        for entry in &entries {
            let Entry::Group(group) = entry else { continue };
            xml.within("CommonPrefixes", |xml| {
                xml.text("Prefix", encoding.name(group));
            });
        }
    }))
}

/// Up to `limit` entries after this key and upload, and whether there are more.
async fn page(call: &Call, (key, id): (&str, &str), limit: usize) -> Result<(Vec<Entry>, bool), S3Error> {
    let [prefix, delimiter] = ["prefix", "delimiter"].map(|name| call.query.get(name).unwrap_or_default());
    let after = match key {
        "" => String::new(),
        // After all uploads of this key, or after one of them.
        key => format!("{MARK}{}/{key}{MARK}{}", call.bucket, if id.is_empty() { "g" } else { id }),
    };
    let mut list = (limit > 0).then(|| List {
        prefix: format!("{MARK}{}/{prefix}", call.bucket),
        after,
        ..List::default()
    });
    let (mut entries, mut last_group) = (Vec::new(), key.to_owned());
    while let Some(listed) = call.client().next_page(&mut list).await? {
        for found in listed {
            // Parts and the settings of the bucket are listed, too.
            let upload = internal::parts(&found.name).filter(|(_, id)| !id.is_empty() && !id.contains(MARK));
            let Some((name, id)) = upload else { continue };
            let key = &name[call.bucket.len() + 1..];
            let entry = match group(key, prefix, delimiter) {
                Some(group) if group == last_group => continue,
                Some(group) => {
                    last_group = group.to_owned();
                    Entry::Group(group.to_owned())
                }
                None => Entry::Upload { key: key.to_owned(), id: id.to_owned(), begun_ms: found.modified_ms },
            };
            if entries.len() == limit {
                return Ok((entries, true));
            }
            entries.push(entry);
        }
    }
    Ok((entries, false))
}
