//! Stores a file of up to 64 KiB with a single task, which carries the bytes.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::v1::{self, outcome};

use super::{Put, PutError, Stored};

impl Put<'_> {
    /// `object` is an encoded [`v1::Object`], or empty.
    pub(crate) async fn inline(&self, data: Bytes, object: Bytes) -> Result<Stored, PutError> {
        let (size, hash) = (data.len() as u64, Hash::of(&data));
        self.client.0.bandwidth.up.wait_turn(data.len()).await;
        let mut budget = self.client.budget(self.progress, format!("put {}", self.display_name()));
        let operation = self.operation(&mut budget).await.map_err(PutError::Ask)?;
        let put = v1::Put {
            operation: Some(operation),
            name: self.name.clone(),
            condition: self.condition.map(Into::into),
            data,
            blake3: Hash::join(&[hash]),
            attributes: self.attributes.map(Into::into),
            object,
            lock: self.lock,
            revision: self.revision.clone(),
        };
        let answered = self.client.ask_to_put(put, &mut budget).await.map_err(|error| self.failed(error))?;
        let outcome::Kind::Written(written) = answered.kind else {
            return Err(PutError::Ask(budget.nonsense("it was not written and did not fail")));
        };
        self.progress.moved(size);
        Ok(self.stored(&written, size, hash))
    }
}
