//! The way to both sides, with the checks that they are still the ones that the base describes.

use std::cell::Cell;
use std::rc::Rc;

use tokio::sync::Semaphore;

use super::eviction::TrashSize;
use crate::conflict::CopyNames;
use crate::known_bug::{self, KnownBug};
use crate::{
    Base, Clock, Engine, Folder, FolderError, Hash, Identity, Marker, Modified, Name, Order, Stop, Store,
    StoreError,
};

/// How many local files one batch reads at a time. Each takes a thread and a buffer.
const MAX_READS: usize = 4;

/// An [`Engine`] with one type parameter instead of three.
pub(crate) trait Sides {
    type Folder: Folder;
    type Store: Store<File = <Self::Folder as Folder>::File>;
    type Clock: Clock;

    fn engine(&self) -> &Engine<Self::Folder, Self::Store, Self::Clock>;
}

impl<F: Folder, S: Store<File = F::File>, C: Clock> Sides for Engine<F, S, C> {
    type Folder = F;
    type Store = S;
    type Clock = C;

    fn engine(&self) -> &Self {
        self
    }
}

/// Why no more steps may be taken.
#[derive(Debug)]
pub(crate) enum Halt {
    Stop(Stop),
    /// The store has gone back in time, so the plan is void.
    Restored,
    /// Other names take part from now on, so the plan is void. The next session takes over the order that is not carried out yet.
    IgnoreFileChanged(Option<Order>),
}

impl From<Stop> for Halt {
    fn from(stop: Stop) -> Halt {
        Halt::Stop(stop)
    }
}

impl From<StoreError> for Halt {
    fn from(error: StoreError) -> Halt {
        Halt::Stop(error.into())
    }
}

pub(crate) struct Guard<'a, S> {
    sides: &'a S,
    /// `None` in the dry run of a new pair.
    marker: Option<Marker>,
    /// The store for which the plan was made, with the highest index that was known then.
    pub(crate) store: Identity,
    serial: Rc<Cell<u64>>,
    pub(super) trash_size: Rc<TrashSize>,
    /// Each copy has its own, so that small files never wait for the large ones of another batch.
    reads: Semaphore,
}

impl<S> Clone for Guard<'_, S> {
    fn clone(&self) -> Self {
        Guard {
            store: self.store.clone(),
            serial: self.serial.clone(),
            trash_size: self.trash_size.clone(),
            reads: Semaphore::new(MAX_READS),
            ..*self
        }
    }
}

impl<'a, S: Sides> Guard<'a, S> {
    pub(crate) fn new(sides: &'a S, marker: Option<Marker>, store: Identity) -> Self {
        // Calls of a dropped run may still be writing its downloads, so the numbers do not begin at the same value.
        let now = sides.engine().clock.now();
        let serial = (now.seconds as u64).wrapping_mul(1_000_000_000).wrapping_add(now.nanos.into());
        Guard {
            sides,
            marker,
            store,
            serial: Rc::new(Cell::new(serial)),
            trash_size: Rc::default(),
            reads: Semaphore::new(MAX_READS),
        }
    }

    pub(crate) fn folder(&self) -> &'a S::Folder {
        &self.sides.engine().folder
    }

    pub(crate) fn store(&self) -> &'a S::Store {
        &self.sides.engine().store
    }

    pub(super) fn base(&self) -> &'a Base {
        &self.sides.engine().base
    }

    pub(crate) fn clock(&self) -> &'a S::Clock {
        &self.sides.engine().clock
    }

    pub(super) fn now(&self) -> Modified {
        self.clock().now()
    }

    pub(super) fn copy_names(&self) -> CopyNames {
        CopyNames::new(&self.sides.engine().device, self.now())
    }

    pub(super) async fn hash_file(&self, name: &Name) -> Result<Hash, FolderError> {
        let _turn = self.reads.acquire().await;
        self.folder().hash(name).await
    }

    pub(super) async fn copy_file(&self, from: &Name, to: &Name) -> Result<(), FolderError> {
        let _turn = self.reads.acquire().await;
        self.folder().copy(from, to).await
    }

    /// A number for a name in the state folder.
    pub(super) fn take_serial(&self) -> u64 {
        self.serial.replace(self.serial.get().wrapping_add(1))
    }

    /// Checks that what was just seen on the disk was seen in the paired folder, and not where it is usually mounted.
    pub(crate) async fn check_marker(&self) -> Result<(), Halt> {
        if self.marker.is_none() || known_bug::is_back(KnownBug::MarkerIgnored) {
            return Ok(());
        }
        let marker = self.folder().marker().await.map_err(Stop::Folder)?;
        if marker == self.marker { Ok(()) } else { Err(Stop::Unmounted.into()) }
    }

    /// Checks that the history of the store has only grown since the plan was made, and returns its index.
    pub(crate) async fn check_store(&self) -> Result<u64, Halt> {
        let found = self.store().identity().await?;
        if found.continues(&self.store)? { Ok(found.index) } else { Err(Halt::Restored) }
    }
}

impl Identity {
    pub(crate) fn continues(&self, earlier: &Identity) -> Result<bool, Stop> {
        if self.place != earlier.place {
            return Err(Stop::OtherPlace { paired: earlier.place.clone(), found: self.place.clone() });
        }
        Ok(self.epoch == earlier.epoch && self.index >= earlier.index
            || known_bug::is_back(KnownBug::EpochIgnored))
    }
}
