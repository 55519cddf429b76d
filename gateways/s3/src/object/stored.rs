//! Stores existing content under a new name or with new properties. Usually only its list of chunks is needed, and no byte moves.

use std::ops::Range;

use gossamer_client::parts::StoredSource;
use gossamer_client::{Joined, Object, StoredVersion, VersionOptions};
use gossamer_proto::v1;

use crate::body::checksum::Algorithm;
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
    let (reader, mut running) = (gateway.reader(call, object).await?, Box::new(algorithm.begin()));
    let mut pieces = reader.read_range(object.clone(), range, gateway.room(call).await?);
    while let Some(piece) = pieces.recv().await.transpose()? {
        let update = move || {
            running.update(&piece);
            running
        };
        running = gateway.world.blocking.run(update).await;
    }
    Ok(v1::Property { name, value: running.finish() })
}

/// Stores the content of an object under the request's name, with the properties in `given`.
pub(crate) async fn store_again(
    gateway: &Gateway,
    call: &Call,
    object: Object,
    given: &v1::Object,
    options: VersionOptions,
) -> Result<StoredVersion, S3Error> {
    let (name, client) = (call.name(), call.client());
    let (reader, room) = (gateway.reader(call, &object).await?, gateway.room(call).await?);
    let (size, blake3) = (object.info.size, object.info.blake3);
    if size == 0 || object.data().is_some() || object.is_patched() {
        let source = StoredSource::new(&reader, vec![object], given, room);
        return Ok(client.put_version(&name, source, options).await?);
    }
    let chunks = reader.chunks_of(&object).await?;
    let source = StoredSource::new(&reader, vec![object], given, room);
    Ok(client.put_joined_version(&name, Joined { size, blake3, chunks }, source, options).await?)
}
