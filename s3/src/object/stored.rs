//! Stores existing content under a new name or with new properties. Usually only its list of chunks is needed, and no byte moves.

use gossamer_client::parts::StoredSource;
use gossamer_client::{Joined, Object, ObjectOptions, Stored};
use gossamer_proto::v1;

use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;

/// Stores the content of an object under the request's name, with the properties in `given`.
pub(crate) async fn store_again(
    gateway: &Gateway,
    call: &Call,
    object: Object,
    given: &v1::Object,
    options: ObjectOptions,
) -> Result<Stored, S3Error> {
    let (name, client) = (call.name(), call.client());
    let (reader, room) = (gateway.reader(call, &object).await?, gateway.room().await?);
    let (size, blake3) = (object.info.size, object.info.blake3);
    if size == 0 || object.data().is_some() {
        let source = StoredSource::new(reader, vec![object], given, room);
        return Ok(client.put_object(&name, source, options).await?);
    }
    let chunks = reader.chunks_of(&object).await?;
    let source = StoredSource::new(reader, vec![object], given, room);
    Ok(client.put_joined(&name, Joined { size, blake3, chunks }, source, options).await?)
}
