//! What is known of other clusters: their last records, and how old those are.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::v1::{KnownCluster, KnownClusters};
use prost::Message;
use tokio::time::Instant;

use crate::key::RegistryKey;
use crate::record::{Record, RecordError};
use crate::{CLUSTERS, NAME_RESERVATION, StoredRecord, TIME_TO_LIVE};

/// A cluster that was silent for [`NAME_RESERVATION`] is forgotten only after it has also been missing from a readable registry for this
/// long. When a registry comes back, running clusters reappear in it within seconds.
const MISSING_GRACE: Duration = Duration::from_secs(60);

/// A cluster, as it was last heard of.
#[derive(Clone, Debug)]
pub struct Neighbour {
    /// Its last record.
    pub record: Record,
    sealed: Bytes,
    /// Age of the record when it was read. `read` is the time of reading.
    age: Duration,
    read: Instant,
    /// Since when the cluster has been missing from the registry.
    missing_since: Option<Instant>,
}

impl Neighbour {
    /// Time since the cluster was last heard of.
    pub fn age(&self) -> Duration {
        self.age + self.read.elapsed()
    }

    /// Whether the cluster has been silent for so long that it has probably stopped, or cannot reach the registry.
    pub fn is_stale(&self) -> bool {
        self.age() >= TIME_TO_LIVE
    }
}

/// All known clusters, by name.
#[derive(Debug, Default)]
pub struct KnownNeighbours(BTreeMap<String, Neighbour>);

impl KnownNeighbours {
    /// Merges the records that were read from a registry. Returns the names of those that are refused, and why.
    pub fn hear(&mut self, found: Vec<StoredRecord>, key: &RegistryKey) -> Vec<(String, RecordError)> {
        for neighbour in self.0.values_mut() {
            let is_there = found.iter().any(|found| found.name == neighbour.record.name);
            neighbour.missing_since =
                if is_there { None } else { neighbour.missing_since.or_else(|| Some(Instant::now())) };
        }
        let mut refused = Vec::new();
        for StoredRecord { name, sealed, age } in found {
            match Record::open(&sealed, key) {
                Ok(record) if record.name != name => {
                    refused.push((name, RecordError::Content("another cluster's name")));
                }
                Ok(record) => self.note(record, sealed, age),
                Err(error) => refused.push((name, error)),
            }
        }
        let is_missing_too_long = |since: Instant| since.elapsed() >= MISSING_GRACE;
        self.0.retain(|_, other| {
            other.age() < NAME_RESERVATION || !other.missing_since.is_some_and(is_missing_too_long)
        });
        while self.0.len() > CLUSTERS {
            let oldest = self.0.values().max_by_key(|neighbour| neighbour.age());
            let Some(name) = oldest.map(|neighbour| neighbour.record.name.clone()) else { break };
            self.0.remove(&name);
        }
        refused
    }

    /// Notes a record. If it is no newer than the known one, it is an old copy: it changes nothing, not even the cluster's age.
    fn note(&mut self, record: Record, sealed: Bytes, age: Option<Duration>) {
        let known = self.0.get(&record.name).filter(|known| known.record.cluster == record.cluster);
        if known.is_some_and(|known| (known.record.epoch, known.record.beat) >= (record.epoch, record.beat)) {
            return;
        }
        // If the registry cannot say how old a record is, the cluster counts as alive only once its record has changed.
        let assumed_age = if known.is_some() { Duration::ZERO } else { TIME_TO_LIVE };
        let age = age.unwrap_or(assumed_age);
        self.0.insert(
            record.name.clone(),
            Neighbour { record, sealed, age, read: Instant::now(), missing_since: None },
        );
    }

    /// The cluster with this name.
    pub fn get(&self, name: &str) -> Option<&Neighbour> {
        self.0.get(name)
    }

    /// All clusters, in the order of their names.
    pub fn all(&self) -> impl Iterator<Item = &Neighbour> {
        self.0.values()
    }

    /// Encodes all clusters for storing them in a file. `now_ms` is the current Unix time in milliseconds.
    pub fn encode(&self, now_ms: u64) -> Vec<u8> {
        let cluster = |neighbour: &Neighbour| KnownCluster {
            sealed: neighbour.sealed.clone(),
            heard_ms: now_ms.saturating_sub(neighbour.age().as_millis() as u64),
        };
        KnownClusters { clusters: self.0.values().map(cluster).collect() }.encode_to_vec()
    }

    /// Reads what [`KnownNeighbours::encode`] has written. Records that do not fit the key are left out. A damaged file holds nothing.
    pub fn decode(file: Bytes, now_ms: u64, key: &RegistryKey) -> Self {
        let clusters = KnownClusters::decode(file).unwrap_or_default().clusters;
        let found = clusters.into_iter().filter_map(|KnownCluster { sealed, heard_ms }| {
            let name = Record::open(&sealed, key).ok()?.name;
            Some(StoredRecord {
                name,
                sealed,
                age: Some(Duration::from_millis(now_ms.saturating_sub(heard_ms))),
            })
        });
        let mut known = KnownNeighbours::default();
        known.hear(found.collect(), key);
        known
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(name: &str, cluster: u8, epoch: u64, beat: u64, age: Option<Duration>) -> StoredRecord {
        let record = Record {
            name: name.to_owned(),
            cluster: [cluster; 16],
            epoch,
            beat,
            queues: vec!["h:1".to_owned()],
            insecure: true,
        };
        StoredRecord { name: name.to_owned(), sealed: record.seal(&RegistryKey::open()).bytes, age }
    }

    /// An old copy neither replaces the known record nor makes it younger. A newer record does, and so does one of another cluster with
    /// that name.
    #[tokio::test(start_paused = true)]
    async fn old_copies() {
        let (key, mut known) = (RegistryKey::open(), KnownNeighbours::default());
        let now = Some(Duration::ZERO);
        assert!(known.hear(vec![found("b", 1, 5, 7, now)], &key).is_empty());
        tokio::time::advance(TIME_TO_LIVE).await;
        for old in [found("b", 1, 5, 7, now), found("b", 1, 4, 900, now)] {
            known.hear(vec![old], &key);
            assert!(known.get("b").unwrap().is_stale());
            assert_eq!(known.get("b").unwrap().record.epoch, 5);
        }
        known.hear(vec![found("b", 1, 6, 1, None)], &key);
        assert!(!known.get("b").unwrap().is_stale());
        known.hear(vec![found("b", 2, 1, 1, now)], &key);
        assert_eq!(known.get("b").unwrap().record.cluster, [2; 16]);
    }

    /// A cluster is forgotten when it has been silent for a day and a readable registry does not have it, but not right after an outage of
    /// the registry.
    #[tokio::test(start_paused = true)]
    async fn forgotten() {
        let (key, mut known) = (RegistryKey::open(), KnownNeighbours::default());
        known.hear(vec![found("b", 1, 5, 7, Some(Duration::ZERO))], &key);
        tokio::time::advance(NAME_RESERVATION * 3).await;
        let mut known =
            KnownNeighbours::decode(Bytes::from(known.encode(1_000_000_000)), 1_000_000_000, &key);
        known.hear(Vec::new(), &key);
        assert!(known.get("b").is_some());
        tokio::time::advance(MISSING_GRACE).await;
        known.hear(Vec::new(), &key);
        assert!(known.get("b").is_none());
    }

    /// Saved records come back with their age. A stranger's record, a wrong name and a damaged file are refused.
    #[tokio::test(start_paused = true)]
    async fn kept() {
        let (key, mut known) = (RegistryKey::open(), KnownNeighbours::default());
        let mut misnamed = found("c", 3, 1, 1, None);
        misnamed.name = "d".to_owned();
        let garbage = StoredRecord { name: "e".to_owned(), sealed: Bytes::from_static(b"?"), age: None };
        let age = Some(Duration::from_secs(2));
        let refused = known.hear(vec![found("b", 1, 5, 7, age), misnamed, garbage], &key);
        assert_eq!(refused.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(), ["d", "e"]);
        let file = Bytes::from(known.encode(10_000));
        let again = KnownNeighbours::decode(file.clone(), 70_000, &key);
        assert_eq!(again.get("b").unwrap().age(), Duration::from_secs(62));
        let other = RegistryKey::of_secret("another secret of many letters").unwrap();
        assert_eq!(KnownNeighbours::decode(file.clone(), 0, &other).all().count(), 0);
        assert_eq!(KnownNeighbours::decode(file.slice(3..), 0, &key).all().count(), 0);
    }
}
