//! `gossamer rollback FOLDER/ --to MOMENT`: counts first, asks, then makes the folder as it was.

use futures_util::TryStreamExt;
use gossamer_actions::rollback::{Plan, Step, suggest_snapshots};
use gossamer_actions::text::name::shown;
use gossamer_actions::undo::Restore;
use gossamer_actions::{Error, Observer};
use gossamer_client::Client;
use gossamer_client::history::Moment;
use gossamer_proto::input::typed::for_shell;
use serde::Serialize;

use super::{stranded, view};
use crate::args::{Common, Rollback, Since};
use crate::command::consent::Consent;
use crate::command::{client, full_entry};
use crate::failure::{COMPACTED, Failure};
use crate::failures::{self, say_failed};
use crate::show::output::Output;
use crate::show::progress::Bar;
use crate::show::{self, inform, size, tell};
use crate::{epilogue, undo_line};

/// A changed file in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    change: &'static str,
    size: u64,
    /// Of the copy. None in a dry run, and for a removal.
    version: Option<u64>,
    from_version: Option<u64>,
    replaced_version: Option<u64>,
}

impl<'a> Row<'a> {
    fn of(step: &'a Step) -> Self {
        let (change, version, from_version, replaced_version) = match step {
            Step::Restore(Restore { old, current, version, .. }) => {
                (if current.is_some() { "replace" } else { "restore" }, *version, Some(old.version), *current)
            }
            Step::Remove(info) => ("remove", None, None, Some(info.version)),
        };
        Row {
            name: &step.record().name,
            change,
            size: step.record().size,
            version,
            from_version,
            replaced_version,
        }
    }

    fn line(&self) -> String {
        format!("{} {}", self.change, self.name)
    }
}

pub(super) async fn run(common: &Common, args: Rollback) -> Result<(), Failure> {
    let folder = match &*args.folder {
        "/" => String::new(),
        bare if !bare.ends_with('/') => bare.to_owned(),
        folder => full_entry(folder)?,
    };
    let client = client(common).await?;
    let (moment, repeatable) = find_moment(common, &client, &folder, &args.to).await?;
    let looking = Bar::looking(common.quiet);
    let plan = Plan::make(&client, &folder, moment).await?;
    drop(looking);
    if plan.count().is_empty() {
        inform!(common, "gossamer: {} is as it was then", shown(&folder));
        return Ok(());
    }
    if args.dry_run {
        preview(common, &plan).await?;
        inform!(common, "gossamer: would {}", plan.describe());
        return Ok(());
    }
    if !args.yes {
        Consent::Required.obtain(plan.consequences()).await?.tell(common);
    }
    let rollback = plan.begin(&gossamer_world::World::real().host_name()).await?;
    common.epilogue.set(epilogue::Step::EndLease(rollback.lease())).await;
    if !common.quiet {
        tell!("gossamer: the snapshot {} has the present state", rollback.snapshot());
        undo_line::tell_command(
            common,
            "rollback",
            &[&folder],
            &format!("--to {} --yes", rollback.snapshot()),
        );
    }
    let outcome =
        rollback.run(&Printer { common, bar: Bar::of_files(plan.count().files(), common.quiet) }).await;
    let done = format!("rolled back {}", size::files(outcome.done.files));
    if outcome.failures.count() == 0 && !common.quiet {
        tell!("gossamer: {done}");
        stranded::tell_all(&client, &folder).await;
    }
    say_failed(common, outcome.failures.kept())?;
    let rest = format!(
        "{done}, so {} is only partly rolled back; repeat this with --to {repeatable}",
        shown(&folder)
    );
    failures::end(common, &outcome.failures, &rest)
}

/// Finds the moment, and says which one it is. Also returns the word for it that always means the same.
async fn find_moment(
    common: &Common,
    client: &Client,
    folder: &str,
    to: &Since,
) -> Result<(Moment, String), Failure> {
    let (moment, understood) = match to {
        Since::Index(index) => (Moment { index: *index, ..Moment::default() }, format!("log index {index}")),
        Since::Time { unix_ms } => match view::described(*unix_ms, client.moment_at(*unix_ms).await) {
            Ok((moment, understood)) => (moment, format!("{understood} (log index {})", moment.index)),
            Err(gone) if gone.code == COMPACTED => {
                return Err(suggest_snapshots(client, folder, gone.named(None, None)).await.into());
            }
            Err(failure) => return Err(failure),
        },
        Since::Snapshot(name) => {
            let (snapshot, understood) = view::find_snapshot(client, name).await?;
            (snapshot.moment(), understood)
        }
    };
    inform!(common, "gossamer: to {understood}");
    let repeatable =
        if let Since::Snapshot(name) = to { for_shell(name).into_owned() } else { moment.index.to_string() };
    Ok((moment, repeatable))
}

async fn preview(common: &Common, plan: &Plan) -> Result<(), Failure> {
    let mut out = Output::new();
    let mut steps = plan.preview();
    while let Some(step) = steps.try_next().await? {
        match (step.record().is_folder(), common.json) {
            (true, _) => {}
            (false, true) => out.json(&Row::of(&step))?,
            (false, false) => out.line(&Row::of(&step).line())?,
        }
    }
    out.flush()
}

struct Printer<'a> {
    common: &'a Common,
    bar: Bar,
}

impl Observer<Step> for Printer<'_> {
    fn observe(&self, step: &Step) -> Result<(), Error> {
        self.bar.step();
        if !self.common.json && self.common.verbose == 0 {
            return Ok(());
        }
        let row = Row::of(step);
        let printed =
            self.bar.suspend(|| if self.common.json { show::json(&row) } else { show::line(&row.line()) });
        show::unless_closed(printed).map_err(|failure| failure.of_item(&[row.name]))
    }
}
