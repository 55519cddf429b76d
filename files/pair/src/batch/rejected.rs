//! The old files that the user has had replaced, at `.gossamer-pair/rejected/DAY/NAME`. The store may never have had them, so unlike the
//! trash they do not expire.

use super::{Guard, Sides};
use crate::conflict::format_day;
use crate::{Folder, FolderError, Name, STATE_FOLDER};

/// Renames a file out of the user's folder, and returns its new name.
pub(super) async fn keep_rejected<S: Sides>(guard: &Guard<'_, S>, name: &Name) -> Result<Name, FolderError> {
    let day = format_day(guard.now());
    match move_file(guard, name, &day).await {
        Err(FolderError::Occupied | FolderError::Missing) => {
            move_file(guard, name, &format!("{day}.{:x}", guard.take_serial())).await
        }
        moved => moved,
    }
}

async fn move_file<S: Sides>(guard: &Guard<'_, S>, name: &Name, day: &str) -> Result<Name, FolderError> {
    let kept = Name::of_valid(&format!("{STATE_FOLDER}/rejected/{day}/{name}"));
    // The state folder itself is never made: without it, this is not the paired disk.
    for folder in kept.ancestors().skip(1) {
        match guard.folder().make_folder(&Name::of_valid(folder)).await {
            Ok(()) | Err(FolderError::Occupied) => {}
            Err(error) => return Err(error),
        }
    }
    guard.folder().rename(name, &kept).await.map(|()| kept)
}
