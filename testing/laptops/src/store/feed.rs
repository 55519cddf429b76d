//! A listing and the changes after it, as the client's `Watch` gives them: each page is read at another moment, changes come late, and
//! those that the listing has shown already are left out.

use std::collections::BTreeMap;

use gossamer_pair::{Change, Feed, Record, StoreError};
use rand::RngExt;

use super::Connection;
use crate::world::World;

pub(crate) struct Changes {
    connection: Connection,
    /// The version of each name that was listed.
    listed: BTreeMap<String, u64>,
    /// The position of the next change in the cluster's.
    next: usize,
    gaps: u64,
}

impl Changes {
    pub(super) fn begin(connection: Connection, world: &World) -> Changes {
        let gaps = world.cluster.access[connection.0.laptop].gaps;
        Changes { connection, listed: BTreeMap::new(), next: world.cluster.changes.len(), gaps }
    }

    fn take_changes(&mut self, world: &mut World) -> Option<Result<Vec<Change>, StoreError>> {
        let access = &world.cluster.access[self.connection.0.laptop];
        // It takes a while until silence is noticed.
        if access.is_offline {
            return world.one_in(8).then(|| Err(StoreError::Unreachable("offline".into())));
        }
        if access.gaps != self.gaps {
            return Some(Err(StoreError::Gap));
        }
        let (made, first) = world.cluster.changes.get(self.next)?;
        let due = *made + world.setup.feed_lag;
        if due > world.now() {
            world.set_alarm(due);
            return None;
        }
        let last_index = first.index + world.random.random_range(0..4);
        let taken =
            world.cluster.changes[self.next..].iter().take_while(|(_, change)| change.index <= last_index);
        self.next += taken.clone().count();
        let is_new =
            |change: &Change| self.listed.get(&change.name).is_none_or(|listed| change.index > *listed);
        let shown =
            taken.map(|(_, change)| change).filter(|change| access.may_read(&change.name) && is_new(change));
        Some(Ok(shown.cloned().collect()))
    }
}

impl Feed for Changes {
    async fn listed(&mut self) -> Result<Option<Vec<(String, Record)>>, StoreError> {
        let read_page = |world: &mut World| {
            let length = world.random.random_range(1..8);
            let access = &world.cluster.access[self.connection.0.laptop];
            let after = self.listed.keys().next_back();
            let rest =
                world.cluster.files.iter().filter(|(name, _)| Some(*name) > after && access.may_read(name));
            let page = rest.take(length);
            let shown = page
                .clone()
                .map(|(name, file)| format!("{name}={} v{} ", file.content, file.version))
                .collect();
            let records = page.map(|(name, file)| (name.clone(), file.to_record()));
            Ok((records.collect::<Vec<_>>(), shown))
        };
        let page = self.connection.call("page", "", read_page).await?;
        self.listed.extend(page.iter().map(|(name, record)| (name.clone(), record.version)));
        Ok((!page.is_empty()).then_some(page))
    }

    async fn changes(&mut self) -> Result<Vec<Change>, StoreError> {
        let seat = self.connection.0.clone();
        let changes = seat.wait_for(|world| self.take_changes(world)).await;
        let show = |change: &Change| {
            format!("{}{} v{}", change.record.map_or("-", |_| "+"), change.name, change.index)
        };
        let shown = changes.as_ref().map(|changes| changes.iter().map(show).collect::<Vec<_>>());
        seat.enter().log(seat.name(), format_args!("store: feed {shown:?}"));
        changes
    }
}
