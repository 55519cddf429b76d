//! How far undo reaches back, and what it, snapshots and S3 versions keep.

use gossamer_client::Client;
use gossamer_proto::history::{DAY_MS, MINUTE_MS};
use gossamer_proto::v1::{NodeReport, Shortening};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde::Serialize;

use crate::text::size;

/// The command that turns undo on.
const TURN_ON: &str = "`gossamer config set keep 3d` turns it on";

/// In JSON, these are fields of the status. Fields are only ever added. Shared content counts for each record that has it.
#[derive(Serialize)]
pub struct History {
    undo: Undo,
    snapshots: Kept,
    /// Number of schedules that take snapshots.
    snapshot_schedules: u64,
    /// Noncurrent S3 versions.
    versions: Kept,
    /// Whether any node has reported.
    #[serde(skip)]
    is_reported: bool,
    /// Without a leader, no setting can be changed.
    #[serde(skip)]
    has_leader: bool,
    #[serde(skip)]
    now_ms: u64,
}

#[derive(Serialize)]
struct Undo {
    /// The cluster's setting; 0: off.
    keep_ms: u64,
    /// How far back it reaches in buckets that follow that setting and were not shortened.
    since_ms: Option<u64>,
    /// Whether that is less far than the setting says, because the disks were filling.
    has_given_way: bool,
    records: u64,
    bytes: u64,
    /// Number of buckets in which it has given way, and how far back it reaches in all of them.
    shortened_buckets: u64,
    shortened_since_ms: Option<u64>,
    /// The one with the shortest reach, if this client may know it.
    shortest_bucket: Option<String>,
    /// Why that one was shortened.
    #[serde(skip)]
    shortening: Shortening,
    /// Number of buckets that have turned it on for themselves.
    #[serde(skip)]
    own_buckets: u64,
}

#[derive(Serialize)]
struct Kept {
    count: u64,
    bytes: u64,
}

impl History {
    /// Takes it from the report of the best informed node.
    pub fn of(report: Option<&NodeReport>, leader: Option<u64>) -> History {
        let history = report.and_then(|report| report.history).unwrap_or_default();
        let retained = history.retained.unwrap_or_default();
        let [undo, snapshots, versions] =
            [retained.undo, retained.snapshots, retained.versions].map(Option::unwrap_or_default);
        History {
            undo: Undo {
                keep_ms: history.keep_ms,
                since_ms: (history.keep_ms > 0 && history.begins_ms > 0).then_some(history.begins_ms),
                has_given_way: history.has_given_way,
                records: undo.records,
                bytes: undo.bytes,
                shortened_buckets: history.shortened_buckets,
                shortened_since_ms: (history.shortened_buckets > 0).then_some(history.shortened_to_ms),
                shortest_bucket: None,
                shortening: Shortening::None,
                own_buckets: history.undo_buckets,
            },
            snapshots: Kept { count: history.snapshots, bytes: snapshots.bytes },
            snapshot_schedules: history.schedules,
            versions: Kept { count: versions.records, bytes: versions.bytes },
            is_reported: report.is_some(),
            has_leader: leader.is_some(),
            now_ms: report.map_or(0, |report| report.unix_ms),
        }
    }

    /// Asks which bucket was shortened most. Reports name none, because every key may see them.
    pub async fn name_shortest(&mut self, client: &Client) {
        let Some(since_ms) = self.undo.shortened_since_ms else { return };
        let mut buckets = client.bucket_histories().await.unwrap_or_default().into_iter();
        let shortest = buckets.find(|it| it.history.is_shortened() && it.history.horizon_ms >= since_ms);
        if let Some(bucket) = shortest {
            self.undo.shortening = bucket.history.shortening();
            self.undo.shortest_bucket = Some(bucket.name + "/");
        }
    }

    /// Labels with their texts; sizes in bytes if `exact`.
    pub fn facts(&self, exact: bool) -> Vec<(&'static str, String)> {
        let up_to = |bytes| format!("up to {}{}", size::of(bytes, exact), if exact { " bytes" } else { "" });
        let Undo { keep_ms, since_ms, bytes, own_buckets, .. } = self.undo;
        let undo = match since_ms {
            _ if !self.is_reported => return Vec::new(),
            _ if keep_ms == 0 && own_buckets == 0 && !self.has_leader => "off".to_owned(),
            _ if keep_ms == 0 && own_buckets == 0 => format!("off; {TURN_ON}"),
            _ if keep_ms == 0 => format!("only in {}; {}", buckets(own_buckets), up_to(bytes)),
            None => format!("on; {}", up_to(bytes)),
            Some(since_ms) if self.undo.has_given_way => {
                let why = Shortening::FillingDisks.clause();
                format!("back to {}; {} (shortened{why})", self.moment(since_ms), up_to(bytes))
            }
            Some(since_ms) => format!("back to {}; {}", self.moment(since_ms), up_to(bytes)),
        };
        let mut facts = vec![("undo", undo + &self.shortened().unwrap_or_default())];
        let Kept { count, bytes } = self.snapshots;
        let schedules = match self.snapshot_schedules {
            0 => String::new(),
            1 => "; 1 schedule".to_owned(),
            more => format!("; {more} schedules"),
        };
        facts.extend(
            (count > 0 || !schedules.is_empty())
                .then(|| ("snapshots", format!("{count}; {} of old content{schedules}", up_to(bytes)))),
        );
        let Kept { count, bytes } = self.versions;
        facts.extend(
            (count > 0).then(|| ("versions", format!("{} noncurrent; {}", size::count(count), up_to(bytes)))),
        );
        facts
    }

    /// The same in whole sentences, for the web UI.
    pub(super) fn describe(&self) -> Vec<String> {
        const OFF: &str = "undo is off, so deleted files cannot be brought back";
        let Undo { keep_ms, since_ms, own_buckets, has_given_way, .. } = self.undo;
        let mut undo = match since_ms {
            _ if !self.is_reported => return Vec::new(),
            _ if keep_ms == 0 && own_buckets == 0 && !self.has_leader => OFF.to_owned(),
            _ if keep_ms == 0 && own_buckets == 0 => format!("{OFF}; {TURN_ON}"),
            _ if keep_ms == 0 => {
                format!("deleted files can be brought back only in {}", buckets(own_buckets))
            }
            None => "deleted files can be brought back".to_owned(),
            Some(since_ms) => format!("files deleted since {} can be brought back", self.moment(since_ms)),
        };
        if has_given_way && since_ms.is_some() {
            undo += &format!(" (shortened{})", Shortening::FillingDisks.clause());
        }
        let mut sentences = vec![undo + &self.shortened().unwrap_or_default()];
        for (kept, what) in [(&self.snapshots, "snapshots"), (&self.versions, "old S3 versions")] {
            if kept.bytes > 0 {
                sentences.push(format!("{what} keep up to {} of old content", size::bytes(kept.bytes)));
            }
        }
        sentences
    }

    fn shortened(&self) -> Option<String> {
        let reach = match self.now_ms.saturating_sub(self.undo.shortened_since_ms?) / MINUTE_MS {
            minutes @ ..120 => format!("{minutes} min"),
            minutes => format!("{} h", minutes / 60),
        };
        let which = match (&self.undo.shortest_bucket, self.undo.shortened_buckets) {
            (None, count) => buckets(count),
            (Some(name), 1) => name.clone(),
            (Some(name), count) => format!("{name} and {} more", count - 1),
        };
        Some(format!(" ({which}: only {reach}{})", self.undo.shortening.clause()))
    }

    /// A past minute in this machine's zone. The weekday stands for the date while that is unambiguous.
    fn moment(&self, unix_ms: u64) -> String {
        let format = if self.now_ms.saturating_sub(unix_ms) < 6 * DAY_MS { "%A %H:%M" } else { "%F %H:%M" };
        let at = i64::try_from(unix_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        TimeZone::system().to_datetime(at.unwrap_or(Timestamp::MAX)).strftime(format).to_string()
    }
}

fn buckets(count: u64) -> String {
    if count == 1 { "1 bucket".to_owned() } else { format!("{count} buckets") }
}
