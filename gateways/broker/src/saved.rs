//! What survives a restart: retained messages and, if there is no other broker, sessions.
//!
//! Retained messages are saved every ten seconds if they have changed. Both are saved when the broker stops.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::v1::SavedTopics;
use gossamer_world::alerts::{About, Alert};
use gossamer_world::files::Mode;
use gossamer_world::{World, small_file};
use prost::Message;
use tokio::time::Instant;

use crate::BrokerContext;

/// Name of the file.
const FILE_NAME: &str = "topics";
/// How long the operator is shown that saved messages were lost.
const LOSS_ALERT_TIME: Duration = Duration::from_secs(3600);
const CANNOT_SAVE: &str = "retained MQTT messages cannot be saved";

/// Reads what was saved. If it cannot be read, the broker begins with nothing.
pub(crate) async fn read(context: &Arc<BrokerContext>) {
    let (world, path) = (context.world.clone(), context.dir.join(FILE_NAME));
    let saved = context.world.blocking.run(move || load(&world, &path)).await;
    match saved {
        Ok(saved) => {
            let (mut state, now) = (context.state(), Instant::now());
            // If this process is killed, the next one must not find these sessions again.
            state.restore_retained(&saved.kept, !saved.sessions.is_empty(), now);
            for session in &saved.sessions {
                state.restore(session, now);
            }
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => {
            let what = "saved MQTT messages cannot be read";
            tracing::warn!(%error, "{what}");
            let next = format!("{error}: the broker has started without them");
            context.world.alerts.raise_for(what, LOSS_ALERT_TIME, Alert::warning(About::Mqtt, what, next));
        }
    }
}

fn load(world: &World, path: &Path) -> io::Result<SavedTopics> {
    let file = world.files.open(path, Mode::Read)?;
    let length = usize::try_from(file.len()?).map_err(io::Error::other)?;
    let content = small_file::read_bytes(world, path, length)?.unwrap_or_default();
    SavedTopics::decode(&content[..]).map_err(io::Error::other)
}

/// Saves retained messages if they have changed. With `stops`, it also saves sessions. At other times the file has none, as they would soon
/// be outdated.
pub(crate) async fn write(context: &Arc<BrokerContext>, stops: bool) {
    let now = Instant::now();
    let (kept, sessions) = {
        let mut state = context.state();
        let sessions = if stops { state.sessions_to_save(now) } else { Vec::new() };
        (state.changed_retained(stops), sessions)
    };
    let Some(kept) = kept else { return };
    let (world, dir) = (context.world.clone(), context.dir.clone());
    let save = move || {
        let kept = kept.iter().map(|message| message.to_wire(now)).collect();
        small_file::replace(&world, &dir, FILE_NAME, SavedTopics { kept, sessions }.encode_to_vec())
    };
    if let Err(error) = context.world.blocking.run(save).await {
        context.state().save_again();
        tracing::warn!(%error, "{CANNOT_SAVE}");
        let next = format!("the file `{FILE_NAME}` in the data folder: {error}; a restart would lose them");
        context.world.alerts.raise(CANNOT_SAVE, Alert::warning(About::Mqtt, CANNOT_SAVE, next));
    } else {
        context.world.alerts.clear(CANNOT_SAVE);
    }
}
