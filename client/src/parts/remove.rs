//! Removes parts, and with them their references to chunks.

use futures_util::{StreamExt, stream};

use crate::{Client, DeleteError, Kind};

/// Parts that are removed at a time. The leader writes them together.
const CONCURRENT_REMOVALS: usize = 64;

/// Removes objects. It is no error if one is not there.
pub async fn remove(client: Client, names: Vec<String>) -> Result<(), DeleteError> {
    let remove = |name: String| {
        let client = client.clone();
        async move {
            match client.delete_object(&name, None, None).await {
                Ok(_) | Err(DeleteError::NotFound(_)) => Ok(()),
                Err(error) if error.kind() == Kind::Usage => Ok(()),
                Err(error) => Err(error),
            }
        }
    };
    let removed: Vec<_> =
        stream::iter(names.into_iter().map(remove)).buffer_unordered(CONCURRENT_REMOVALS).collect().await;
    removed.into_iter().collect()
}
