//! Whether a disk can be retired, and what retiring it or giving it up means.

use gossamer_client::Kind;
use gossamer_proto::report::disk::{is_out, use_name};
use gossamer_proto::v1::{DiskReport, DiskReports, DiskUse};

use crate::text::size;
use crate::{Consequences, Error};

/// Returns how much a retirement of `disk` moves. Fails unless it can be read, and the others in `state` have room.
pub fn count_bytes_to_move(state: &DiskReports, disk: &DiskReport) -> Result<u64, Error> {
    let refused = |why: String| Err(Error::new(Kind::Refused, why));
    let path = &disk.path;
    if disk.is_locked {
        return refused(format!("{path} is locked: {}", disk.why));
    }
    if is_out(disk) {
        return refused(format!("{path} is {}, so its chunks cannot be moved; give it up", use_name(disk)));
    }
    let others = || state.disks.iter().filter(|other| other.path != disk.path);
    let is_last = others().all(|other| other.is_data_folder || other.state() == DiskUse::Leaving);
    let takes = |other: &&DiskReport| other.state() == DiskUse::Working || other.is_data_folder && is_last;
    let promised: u64 = others().filter(|other| !takes(other)).map(|other| other.large_bytes).sum();
    let room = others().filter(takes).map(|other| other.room_bytes).sum::<u64>().saturating_sub(promised);
    if room >= disk.large_bytes {
        return Ok(disk.large_bytes);
    }
    let (bytes, room) = (size::bytes(disk.large_bytes), size::bytes(room));
    refused(format!(
        "{path} holds {bytes}, and the other disks have room for {room}; add a disk or remove files first"
    ))
}

/// Returns what a retirement of `disk` does. It is harmless: every chunk is on another disk before this one drops it.
pub fn describe_retirement(state: &DiskReports, disk: &DiskReport) -> Result<Consequences, Error> {
    let (path, bytes) = (&disk.path, size::bytes(count_bytes_to_move(state, disk)?));
    let result = if disk.is_data_folder {
        "the data folder then keeps only small files"
    } else {
        "it then disappears from the list, and can be unmounted"
    };
    let lines = vec![
        format!("{bytes} move from {path} to the other disks of this machine; all files stay available"),
        result.to_owned(),
    ];
    Ok(Consequences { lines, question: None })
}

/// Returns what to ask before the disk at `path` is given up, if it is only locked.
pub fn ask_about_locked(path: &str) -> String {
    format!("give up {path}, although that disk is only locked")
}

/// Returns what to ask before `disk` is given up, if that is needless.
pub fn ask_about_needless_loss(disk: &DiskReport) -> Option<String> {
    if disk.is_locked {
        return Some(ask_about_locked(&disk.path));
    }
    let is_working = !is_out(disk) && !disk.is_data_folder;
    is_working.then(|| {
        format!("give up {} on {}, although that disk works", size::bytes(disk.stored_bytes), disk.path)
    })
}

/// Returns what giving up `disk` does.
pub fn describe_loss(disk: &DiskReport) -> Consequences {
    let lines = vec![
        format!("this machine stops waiting for {}, and leaves it as it is", disk.path),
        "its content comes from other machines. What only this disk has is lost, unless it is added again"
            .to_owned(),
    ];
    let question = ask_about_needless_loss(disk).unwrap_or_else(|| format!("give up {}", disk.path));
    Consequences { lines, question: Some(question) }
}
