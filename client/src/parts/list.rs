//! Lists the parts of an upload.

use gossamer_proto::name::internal::{self, MARK};
use gossamer_proto::v1::{List, Listed};

use crate::{Client, ListError};

/// Lists one page of an upload's parts, beginning after this part number. Also returns whether more follow.
pub async fn list(
    client: &Client,
    name: &str,
    id: &str,
    after: u32,
    limit: usize,
) -> Result<(Vec<(u32, Listed)>, bool), ListError> {
    let prefix = format!("{}{MARK}", internal::upload(name, id));
    let list =
        List { prefix, after: internal::part(name, id, after), limit: limit as u32, ..List::default() };
    let (listed, more) = client.list_objects(list).await?;
    let numbered = |part: Listed| Some((part.name.rsplit(MARK).next()?.parse().ok()?, part));
    Ok((listed.into_iter().filter_map(numbered).collect(), more))
}
