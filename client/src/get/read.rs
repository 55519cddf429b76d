//! A complete read, from the record to the last byte. It starts over if the version vanishes meanwhile.

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::name;
use gossamer_proto::v1::{Code, Failure, Found};
use gossamer_world::network::BoxFuture;

use super::GetError;
use super::assemble::{Interruption, Read};
use crate::progress::{Progress, Silent};
use crate::sink::{BytesSink, Sink};
use crate::{Client, Info};

/// Maximum number of times that a read starts, if the file keeps being replaced.
const MAX_STARTS: u32 = 8;

/// The result of a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Got {
    /// The file.
    pub info: Info,
    /// Bytes of content that were not fetched, because an interrupted attempt or the replaced file had them.
    pub resumed_bytes: u64,
}

impl Client {
    /// Reads a file into `sink`. All bytes are of one version: the newest that was acknowledged before the call,
    /// or a later one. Each byte was checked against a hash.
    pub async fn get(
        &self,
        name: &str,
        sink: &mut impl Sink,
        progress: &dyn Progress,
    ) -> Result<Got, GetError> {
        let name = name::complete(name)?;
        self.read(&name, sink, progress).await
    }

    /// Reads a file of at most `limit` bytes into memory.
    pub async fn get_bytes(&self, name: &str, limit: u64) -> Result<(Info, Bytes), GetError> {
        let mut sink = BytesSink::new(limit);
        let got = self.get(name, &mut sink, &Silent).await?;
        Ok((got.info, sink.into_bytes()))
    }

    fn read<'a>(
        &'a self,
        name: &'a str,
        sink: &'a mut dyn Sink,
        progress: &'a dyn Progress,
    ) -> BoxFuture<'a, Result<Got, GetError>> {
        Box::pin(async move {
            let mut ended = GetError::Replaced(name.to_owned());
            for _ in 0..MAX_STARTS {
                // The content of a small file comes with its record.
                let limit = &self.0.bandwidth.down;
                limit.wait_turn(INLINE_BYTES).await;
                let mut budget = self.budget(progress, format!("get {name}"));
                let found = self.find_content(name, &mut budget).await;
                limit.refund(INLINE_BYTES.saturating_sub(found.as_ref().map_or(0, |found| found.data.len())));
                let found = found.map_err(|error| match error.code() {
                    Some(Code::NotFound) => GetError::NotFound(name.to_owned()),
                    _ => GetError::Ask(error),
                })?;
                let Found { record: Some(record), data, serving } = found else {
                    return Err(budget.nonsense("no record in the answer to a read").into());
                };
                let info = Info::of_record(name, &record)
                    .ok_or_else(|| budget.nonsense("a hash of the wrong length"))?;
                progress.total(Some(info.size));
                if let Some(posix) = record.posix.filter(|posix| posix.mode != 0) {
                    sink.limit_mode(posix.mode);
                }
                let sink_failed = |error| GetError::Sink { name: name.to_owned(), error };
                if data.len() as u64 == info.size {
                    if Hash::of(&data) != info.blake3 {
                        // The file is small enough to ask for again, and the next node may have the right bytes.
                        progress.waiting("the bytes did not match their hash; asking again");
                        let why =
                            "the nodes' bytes do not match their hash; `gossamer verify` names the node";
                        ended = budget.failed(Failure::new(Code::Corrupt, why)).into();
                        continue;
                    }
                    sink.whole(&info, data).await.map_err(sink_failed)?;
                    progress.moved(info.size);
                    return Ok(Got { info, resumed_bytes: 0 });
                }
                sink.begin(info.size).await.map_err(sink_failed)?;
                let read = if record.is_patched() {
                    let overlay = match Box::pin(self.overlay(&info, &record)).await {
                        Err(GetError::Replaced(_)) => continue,
                        overlay => overlay?,
                    };
                    Box::pin(self.read_patched(&info, &record, overlay, sink, progress)).await
                } else {
                    Read::new(self, &info, &record, serving, progress)?.run(sink).await
                };
                let resumed_bytes = match read {
                    Ok(bytes) => bytes,
                    Err(Interruption::Replaced { written }) if !written || sink.is_positioned() => continue,
                    Err(Interruption::Replaced { .. }) => return Err(GetError::Replaced(name.to_owned())),
                    Err(Interruption::Sink(error)) => return Err(sink_failed(error)),
                    Err(Interruption::Ask(error)) => return Err(error.into()),
                };
                sink.finish(&info).await.map_err(sink_failed)?;
                return Ok(Got { info, resumed_bytes });
            }
            Err(ended)
        })
    }
}
