//! `gossamer audit`: who changed keys, machines, settings and the token, and who has made files public.

use gossamer_actions::audit::Row;
use gossamer_client::{Client, Effect, LastingEffect};
use gossamer_proto::rights::EVERYTHING;

use super::own_client;
use crate::args::Common;
use crate::failure::Failure;
use crate::show::{self, size, table, tell};

/// Number of public objects and buckets that are shown after the changes.
const MAX_PUBLIC_ROWS: usize = 1000;

/// What to show.
#[derive(Clone, Copy)]
pub(super) enum Part {
    All,
    Public,
}

pub(super) async fn run(common: &Common, part: Part) -> Result<(), Failure> {
    let client = own_client(common).await?;
    if let Part::Public = part {
        let mut printed = Ok(());
        let print = |row| {
            if printed.is_ok() {
                printed = print(common, &[row]);
            }
        };
        return each_public(&client, print).await.and(printed);
    }
    let changes = client.noted_changes().await?;
    print(common, &changes.into_iter().map(Row::of).collect::<Vec<_>>())?;
    let (mut rows, mut left_out) = (Vec::new(), 0);
    let keep = |row| if rows.len() < MAX_PUBLIC_ROWS { rows.push(row) } else { left_out += 1 };
    each_public(&client, keep).await?;
    print(common, &rows)?;
    if left_out > 0 {
        tell!("{left_out} more are public: `gossamer audit --public` lists all");
    }
    Ok(())
}

async fn each_public(client: &Client, mut found: impl FnMut(Row)) -> Result<(), Failure> {
    let public = |lasting: LastingEffect| {
        if lasting.effect != Effect::LifecycleRules {
            found(Row::of_effect(lasting));
        }
    };
    Ok(client.lasting_effects(EVERYTHING, public).await?)
}

fn print(common: &Common, rows: &[Row]) -> Result<(), Failure> {
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    lines(rows).iter().try_for_each(|line| show::line(line))
}

/// The rows as a table.
pub(super) fn lines(rows: &[Row]) -> Vec<String> {
    let line = |row: &Row| {
        let by = row.by.clone().unwrap_or_else(|| "-".to_owned());
        vec![size::minute(row.unix_ms), by, row.text()]
    };
    table::lines(&rows.iter().map(line).collect::<Vec<_>>(), &[])
}
