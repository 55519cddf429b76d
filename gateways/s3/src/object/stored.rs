//! Stores existing content under a new name or with new properties. Usually only its list of chunks is needed, and no byte moves.

use std::ops::Range;

use data_encoding::HEXLOWER;
use fast_md5::Md5;
use gossamer_client::parts::StoredSource;
use gossamer_client::{Joined, Object, ObjectOptions, Stored};
use gossamer_proto::v1;

use crate::body::checksum::{Algorithm, RunningChecksum};
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;

/// The checksum of a range of an object, as the property that holds it. Reads the content, unless the object has this checksum already.
pub(crate) async fn checksum(
    gateway: &Gateway,
    call: &Call,
    object: &Object,
    range: Range<u64>,
    algorithm: Algorithm,
) -> Result<v1::Property, S3Error> {
    let name = algorithm.header().to_owned();
    // A checksum with a dash is one of the checksums of parts.
    let known = object.given.headers.iter().find(|known| known.name == name && !known.value.contains('-'));
    if let Some(known) = known.filter(|_| range == (0..object.info.size)) {
        return Ok(known.clone());
    }
    let running =
        hash_range(gateway, call, object, range, algorithm.begin(), RunningChecksum::update).await?;
    Ok(v1::Property { name, value: running.finish() })
}

/// The MD5 of a range of an object, in hexadecimal. Reads the content.
pub(crate) async fn md5(
    gateway: &Gateway,
    call: &Call,
    object: &Object,
    range: Range<u64>,
) -> Result<String, S3Error> {
    let md5 = hash_range(gateway, call, object, range, Md5::new(), Md5::update).await?;
    Ok(HEXLOWER.encode(&md5.finalize()))
}

async fn hash_range<H: Send + 'static>(
    gateway: &Gateway,
    call: &Call,
    object: &Object,
    range: Range<u64>,
    hasher: H,
    update: fn(&mut H, &[u8]),
) -> Result<Box<H>, S3Error> {
    let (reader, mut hasher) = (gateway.reader(call, object).await?, Box::new(hasher));
    let mut pieces = reader.read_range(object.clone(), range, gateway.room(call).await?);
    while let Some(piece) = pieces.recv().await.transpose()? {
        let add_piece = move || {
            update(&mut hasher, &piece);
            hasher
        };
        hasher = gateway.world.blocking.run(add_piece).await;
    }
    Ok(hasher)
}

/// Stores the content of an object under the request's name, with the properties in `given`.
pub(crate) async fn store_again(
    gateway: &Gateway,
    call: &Call,
    object: Object,
    given: &v1::Object,
    options: ObjectOptions,
) -> Result<Stored, S3Error> {
    let (name, client) = (call.name(), call.client());
    let (reader, room) = (gateway.reader(call, &object).await?, gateway.room(call).await?);
    let (size, blake3) = (object.info.size, object.info.blake3);
    if size == 0 || object.data().is_some() || object.is_patched() {
        let source = StoredSource::new(&reader, vec![object], given, room);
        return Ok(client.put_object(&name, source, options).await?);
    }
    let chunks = reader.chunks_of(&object).await?;
    let tree = reader.read_tree(&object).await?;
    let source = StoredSource::new(&reader, vec![object], given, room);
    Ok(client.put_joined(&name, Joined { size, blake3, chunks }, tree, source, options).await?)
}
