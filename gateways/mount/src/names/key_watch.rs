//! Notices that the rights of the mount's key have changed. The feed says nothing of the names that a key begins or ceases to see, so the
//! cache has to be dropped then. The mount of a share is [told](crate::rights) instead.

use gossamer_proto::rights::Rights;
use rustix::io::Result;
use tokio::time::Instant;

use super::find::CACHE_TIME;
use crate::error::errno_of;
use crate::state::FileSystem;

pub(crate) struct KeyWatch {
    name: String,
    /// The last answer, and when it was asked for.
    known: Option<(Instant, Vec<(String, Rights)>)>,
}

impl KeyWatch {
    pub(crate) fn new(name: String) -> KeyWatch {
        KeyWatch { name, known: None }
    }

    /// Asks at most once in [`CACHE_TIME`], and only when the cache is about to be used.
    pub(super) async fn check(fs: &FileSystem) -> Result<()> {
        let Some(name) = fs.state().key_watch.as_ref().and_then(KeyWatch::find_due) else { return Ok(()) };
        let asked = Instant::now();
        let holder = Box::pin(fs.volume.client().find_holder(&name)).await;
        let holder = holder.map_err(|error| errno_of(&fs.config.folder)(error.into()))?;
        let grants = holder.map(|holder| holder.grants).unwrap_or_default();
        let is_same = fs.state().key_watch.as_ref().is_some_and(|watch| watch.knows(&grants));
        if !is_same {
            fs.drop_cache().await?;
        }
        fs.state().key_watch = Some(KeyWatch { name, known: Some((asked, grants)) });
        Ok(())
    }

    fn find_due(&self) -> Option<String> {
        self.known.as_ref().is_none_or(|(at, _)| at.elapsed() >= CACHE_TIME).then(|| self.name.clone())
    }

    fn knows(&self, grants: &[(String, Rights)]) -> bool {
        self.known.as_ref().is_some_and(|(_, known)| known == grants)
    }
}
