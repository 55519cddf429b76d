//! Stores many small files at once with the client library.

use futures_util::{StreamExt, stream};
use gossamer_client::{Client, PutOptions};

use super::User;

/// Maximum number of concurrent puts.
const MAX_CONCURRENT_PUTS: usize = 128;

impl User {
    /// Stores something under each name, many at a time: a folder record if the name ends with a slash, otherwise a
    /// file of ten bytes.
    pub(crate) fn fill(&self, names: impl IntoIterator<Item = String>) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        runtime.block_on(async {
            let client = self.cluster.client();
            let puts = stream::iter(names).map(|name| put(client.clone(), name));
            puts.buffer_unordered(MAX_CONCURRENT_PUTS).collect::<()>().await;
        });
    }

    /// All names that begin with `prefix`, from `ls -r`.
    pub(crate) fn all(&self, prefix: &str) -> Vec<String> {
        self.names(&["ls", "-r", prefix])
    }

    /// The names in a listing, without sizes and times.
    pub(crate) fn names(&self, args: &[&str]) -> Vec<String> {
        let text = self.run(args).ok().text();
        let name = |line: &str| line.rsplit("  ").next().unwrap().to_owned();
        text.lines().map(name).collect()
    }
}

async fn put(client: Client, name: String) {
    let stored = if name.ends_with('/') {
        client.put_folder(&name, PutOptions::default()).await
    } else {
        client.put_bytes(&name, "ten bytes!".into(), PutOptions::default()).await
    };
    stored.unwrap_or_else(|error| panic!("put {name}: {error}"));
}
