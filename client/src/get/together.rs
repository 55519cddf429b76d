//! Reads many small files with one request: for a small file, the request is most of the work.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::{INLINE_BYTES, READ_TOGETHER_BYTES};
use gossamer_proto::name;
use gossamer_proto::v1::{Found, ReadMany, outcome, read_past};

use super::GetError;
use crate::{Client, Info, Progress};

impl Client {
    /// Reads small files with one request: at most [`READ_TOGETHER`](gossamer_proto::limits::READ_TOGETHER) files, with at most
    /// [`READ_TOGETHER_BYTES`] in total. The result has one entry for each name, in the
    /// same order. An entry is `None` if the file has to be read by itself, because it is gone, has become too large, or arrived
    /// damaged.
    pub async fn get_together(
        &self,
        names: &[String],
        progress: &dyn Progress,
    ) -> Result<Vec<Option<(Info, Bytes)>>, GetError> {
        let names: Vec<String> = names.iter().map(|name| name::complete(name)).collect::<Result<_, _>>()?;
        let most_bytes = READ_TOGETHER_BYTES.min(names.len() * INLINE_BYTES);
        self.0.bandwidth.down.wait_turn(most_bytes).await;
        let mut budget = self.budget(progress, format!("get {} files", names.len()));
        let many = read_past::Kind::ReadMany(ReadMany { names: names.clone() });
        let answer = self.ask_in_view(many, &mut budget).await;
        let found = match answer.inspect_err(|_| self.0.bandwidth.down.refund(most_bytes))? {
            outcome::Kind::FoundMany(many) if many.found.len() == names.len() => many.found,
            _ => return Err(budget.nonsense("other files than were asked for").into()),
        };
        let found_bytes = found.iter().map(|found| found.data.len()).sum();
        self.0.bandwidth.down.refund(most_bytes.saturating_sub(found_bytes));
        let check = move || names.iter().zip(found).map(|(name, found)| whole(name, found)).collect();
        Ok(self.0.world.blocking.run(check).await)
    }
}

/// The file, if its content is complete and matches its hash.
fn whole(name: &str, found: Found) -> Option<(Info, Bytes)> {
    let info = Info::of_record(name, &found.record?)?;
    let is_whole = found.data.len() as u64 == info.size && Hash::of(&found.data) == info.blake3;
    is_whole.then_some((info, found.data))
}
