//! Reads all backups of a job, as `gossamer backup check` does.

use gossamer_backup::{Checked, Error, Meter};
use gossamer_client::Client;
use gossamer_proto::name::internal;

use super::activity::{Outcome, Task};
use super::error::RequestError;
use super::threads::run_unless_silent;
use super::{OwnJob, Service};
use crate::backup::runner::CancelOnDrop;
use crate::backup::{explain_damage, report_damage};

pub(super) async fn begin(service: &Service, job: &[u8]) -> Result<(), RequestError> {
    let own = service.find_job(job).await?;
    let meter = Meter::default();
    let observed = meter.clone();
    let task = Task {
        job: own.job.id,
        subject: String::new(),
        read_progress: Box::new(move || observed.progress()),
    };
    let work = Box::pin(run(service.client.clone(), own, CancelOnDrop(meter)));
    service.checks.begin(task, "this machine is running a check already; wait for its end, or stop it", work)
}

async fn run(client: Client, own: OwnJob, meter: CancelOnDrop) -> Outcome {
    let checked = match check(&own, &meter.0).await {
        Ok(checked) => checked,
        Err(error) => return Outcome::failure(error),
    };
    if !checked.is_sound()
        && let Err(error) = report_damage(&client, &own.name, &own.job).await
    {
        tracing::warn!(%error, "the damage that a backup check has found is not recorded");
    }
    describe(&checked)
}

async fn check(own: &OwnJob, meter: &Meter) -> Result<Checked, Error> {
    let repository = own.open(meter.clone()).await?;
    run_unless_silent(meter, move || gossamer_backup::check(repository)).await
}

fn describe(checked: &Checked) -> Outcome {
    if checked.is_sound() {
        return Outcome { summary: checked.describe_sound(), ..Outcome::default() };
    }
    let unusable = checked.unusable.iter().map(|id| format!("backup {id} cannot be restored"));
    let lost = checked.lost.keys().map(|record| format!("lost: {}", internal::owner(&record.name)));
    let damaged = checked.damage.iter().map(ToString::to_string);
    Outcome::failure(explain_damage(checked)).with_details(unusable.chain(lost).chain(damaged))
}
