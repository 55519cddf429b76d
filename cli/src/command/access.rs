//! `gossamer access`: who can do what in a place, why, and the command that ends it.

use gossamer_actions::access::{Length, Report, ShownRow};
use gossamer_actions::rights::scope;
use gossamer_proto::v1::AccessRow;

use super::own_client;
use crate::args::{Access, Common};
use crate::failure::Failure;
use crate::show::{self, size, table, tell};

const HEADINGS: [&str; 5] = ["WHO", "MAY", "WHERE", "WHY", "TO END IT"];

pub(super) async fn run(common: &Common, asked: Access) -> Result<(), Failure> {
    let place = scope(asked.path.as_deref().unwrap_or("/"))?;
    // A program that reads JSON would not notice that rows are left out.
    let length = if asked.all || common.json { Length::Full } else { Length::Short };
    let client = own_client(common).await?;
    let report = Report::make(&client, &place, asked.key.as_deref(), length).await?;
    if common.json {
        return report.rows.iter().try_for_each(|row| show::json(&ShownRow::of(row)));
    }
    if report.rows.is_empty() {
        tell!("{} has no access there", asked.key.unwrap_or_default());
        return Ok(());
    }
    let headings = HEADINGS.map(str::to_owned).to_vec();
    let cells: Vec<Vec<String>> = [headings].into_iter().chain(report.rows.iter().map(list_cells)).collect();
    table::lines(&cells, &[]).iter().try_for_each(|line| show::line(line))?;
    report.left_out.iter().try_for_each(|line| show::line(&format!("{line}; add --all to see them")))
}

fn list_cells(row: &AccessRow) -> Vec<String> {
    let ShownRow { who, mut may, place, mut why, condition, end, .. } = ShownRow::of(row);
    if may.contains(&"read") {
        may.retain(|ability| *ability != "list");
    }
    if let Some(condition) = condition {
        why += &format!(", if {condition}");
    }
    if row.until_ms > 0 {
        why += &format!(", until {}", size::minute(row.until_ms));
    }
    let place = place.unwrap_or_else(|| "as above".to_owned());
    vec![who, may.join(", "), place, why, end.unwrap_or_else(|| "-".to_owned())]
}
