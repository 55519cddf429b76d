//! The file of the base, as redb sees it. A power cut keeps or loses what was not synced.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rand::RngExt;
use rand::rngs::SmallRng;
use redb::{BackendError, StorageBackend};

#[derive(Clone, Debug)]
enum Write {
    Bytes { offset: usize, bytes: Vec<u8> },
    Length(usize),
}

impl Write {
    fn apply(&self, file: &mut Vec<u8>) {
        match self {
            Write::Length(length) if *length <= file.len() => file.truncate(*length),
            Write::Length(length) => file.extend_from_slice(&vec![0; length - file.len()]),
            Write::Bytes { offset, bytes } => {
                let end = offset + bytes.len();
                Write::Length(end.max(file.len())).apply(file);
                file[*offset..end].copy_from_slice(bytes);
            }
        }
    }
}

#[derive(Debug, Default)]
struct State {
    cached: Vec<u8>,
    durable: Vec<u8>,
    unsynced: Vec<Write>,
    /// Counts the processes that have had it open. A dead one can write no more, not even while it is dropped.
    process: u64,
    syncs_until_power_cut: Option<u32>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct BaseFile(Arc<Mutex<State>>);

impl BaseFile {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn open(&self) -> OpenBase {
        OpenBase { file: self.clone(), process: self.lock().process }
    }

    pub(crate) fn end_process(&self) {
        self.lock().process += 1;
    }

    /// A commit does not yield, so a power cut within it is arranged beforehand. `None` takes that back.
    pub(crate) fn plan_power_cut(&self, syncs: Option<u32>) {
        self.lock().syncs_until_power_cut = syncs.map(|syncs| syncs + 1);
    }

    pub(crate) fn is_power_cut_due(&self) -> bool {
        self.lock().syncs_until_power_cut == Some(0)
    }

    /// Header and pages survive independently. Single pages are not drawn, because redb's order of writes need not repeat.
    pub(crate) fn cut_power(&self, random: &mut SmallRng) {
        let keeps_header: bool = random.random();
        let keeps_pages: bool = random.random();
        let state = &mut *self.lock();
        for write in state.unsynced.drain(..) {
            let is_header = matches!(write, Write::Bytes { offset: 0, .. });
            if matches!(write, Write::Length(_)) || if is_header { keeps_header } else { keeps_pages } {
                write.apply(&mut state.durable);
            }
        }
        state.cached.clone_from(&state.durable);
        state.syncs_until_power_cut = None;
    }
}

/// The descriptor of one process.
#[derive(Debug)]
pub(crate) struct OpenBase {
    file: BaseFile,
    process: u64,
}

impl OpenBase {
    fn reach(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.file.lock();
        if state.process != self.process || state.syncs_until_power_cut == Some(0) {
            return Err(io::Error::other("the process is dead"));
        }
        Ok(state)
    }

    fn change(&self, write: Write) -> Result<(), BackendError> {
        let mut state = self.reach()?;
        write.apply(&mut state.cached);
        state.unsynced.push(write);
        Ok(())
    }
}

impl StorageBackend for OpenBase {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.reach()?.cached.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let state = self.reach()?;
        let bytes = state.cached.get(offset as usize..offset as usize + out.len());
        out.copy_from_slice(bytes.ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))?);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.change(Write::Length(len as usize))
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        if let Some(syncs) = &mut self.reach()?.syncs_until_power_cut {
            *syncs -= 1;
        }
        let state = &mut *self.reach()?;
        state.unsynced.drain(..).for_each(|write| write.apply(&mut state.durable));
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.change(Write::Bytes { offset: offset as usize, bytes: data.to_vec() })
    }
}
