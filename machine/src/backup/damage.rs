//! What follows when a check has found damage, whether the command line or the web UI has asked for it.

use gossamer_backup::Checked;
use gossamer_backup::format::Owner;
use gossamer_client::{AskError, Client};
use gossamer_proto::v1::{BackupRun, backup_change};
use gossamer_world::World;

use super::Job;

/// Says what the damage costs, and what mends it.
pub fn explain_damage(checked: &Checked) -> String {
    let loss = match checked.lost.len() {
        _ if !checked.unusable.is_empty() => "not every backup can be restored".to_owned(),
        0 => "there is damage, but everything can still be restored".to_owned(),
        lost => format!("files and old versions that cannot be restored: {lost}"),
    };
    match &checked.unmarked {
        _ if checked.damage.iter().any(|damage| damage.file == Owner::FILE) => {
            format!(
                "{loss}; no run succeeds until the job is added again, with its name, target and --key-file"
            )
        }
        Some(error) => format!("{loss}; the next run will not know of this, because {error}"),
        None => format!("{loss}; the next run stores again what the cluster still has"),
    }
}

/// Marks a job as failed. So `status` warns, and a job with a schedule soon runs again.
pub async fn report_damage(client: &Client, name: &str, job: &Job) -> Result<(), AskError> {
    let backups = client.backups().await?;
    let Some(listed) = backups.job(name).filter(|listed| job.id[..] == listed.id && listed.failed.is_none())
    else {
        return Ok(());
    };
    let problem = format!(
        "a check has found damage in the target; `gossamer backup run {name}` stores again what the cluster still has"
    );
    let run = BackupRun { unix_ms: World::real().clock.unix_ms(), problem, ..BackupRun::default() };
    client.change_backup(listed, backup_change::Kind::Failed(run)).await?;
    Ok(())
}
