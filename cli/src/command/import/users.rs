//! `gossamer import --users`: copies the users of a running MinIO or of its export, and prints what has become of each.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use gossamer_import::iam::{Existing, Export, IamImport, Item, MAX_EXPORT_BYTES, Mode, Outcome};
use serde::Serialize;

use super::{source, stopped};
use crate::args::{Common, Import};
use crate::failure::{FAILED, Failure, NOT_FOUND, REFUSED, usage};
use crate::show::{self, tell};
use crate::whereabouts;

const OUTCOMES: [Outcome; 5] =
    [Outcome::Added, Outcome::Replaced, Outcome::Unchanged, Outcome::Skipped, Outcome::OnlyHere];

/// A line of `--json`.
#[derive(Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Event<'a> {
    Iam(&'a Item),
    IamResult { complete: bool, dry_run: bool },
}

/// Whether the source is a file, and not a URL.
pub(super) fn names_file(args: &Import) -> bool {
    let path = Path::new(&args.source);
    let is_zip = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip"));
    !args.source.contains("://") && (is_zip || fs::metadata(path).is_ok_and(|found| !found.is_dir()))
}

pub(super) async fn run(common: &Common, args: &Import) -> Result<(), Failure> {
    if !args.buckets.is_empty() || args.delete || args.check {
        return Err(usage(
            "a file has only users; buckets, --delete and --check require the URL of the store",
        ));
    }
    let (export, signer) = Box::pin(read_export(args)).await?;
    let whereabouts::ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let token = trust.token().filter(|token| token.client().is_none());
    let token =
        token.ok_or_else(|| Failure::new(REFUSED, "importing users requires the token of the cluster"))?;
    let import = IamImport {
        export,
        root_user: args.root_user.clone().or(signer),
        client: crate::command::client_of(common, queues, trust)?,
        token,
        existing: if args.overwrite { Existing::Overwrite } else { Existing::Keep },
        mode: if args.dry_run { Mode::DryRun } else { Mode::Write },
    };
    let items = Box::pin(import.run()).await.map_err(stopped)?;
    let complete = items.iter().all(|item| item.problems.is_empty());
    if common.json {
        let result = Event::IamResult { complete, dry_run: args.dry_run };
        show::unless_closed(items.iter().map(Event::Iam).chain([result]).try_for_each(|it| show::json(&it)))?;
    } else {
        if !common.quiet {
            show::unless_closed(print_items(&items, import.mode))?;
        }
        print_problems(&items);
    }
    if complete {
        return Ok(());
    }
    Err(Failure::new(FAILED, "not everything can be imported as it is in MinIO; the problems are above"))
}

/// Also returns the id of the key that has asked a running MinIO for it.
async fn read_export(args: &Import) -> Result<(Export, Option<String>), Failure> {
    if names_file(args) {
        let path = &args.source;
        let archive = read_file(path).map_err(|error| {
            let code = if error.kind() == io::ErrorKind::NotFound { NOT_FOUND } else { FAILED };
            Failure::new(code, format!("cannot read {path}: {error}"))
        })?;
        let export = Export::read(&archive).map_err(|error| usage(format!("{path}: {error}")))?;
        return Ok((export, None));
    }
    let (archive, signer) = source::download_export(args).await?;
    let export = Export::read(&archive).map_err(|error| {
        Failure::new(FAILED, format!("the source has not exported its users, see its log: {error}"))
    })?;
    Ok((export, Some(signer)))
}

/// Reads no more than it takes to see that a file is too long.
fn read_file(path: &str) -> io::Result<Vec<u8>> {
    let mut archive = Vec::new();
    File::open(path)?.take(MAX_EXPORT_BYTES + 1).read_to_end(&mut archive)?;
    Ok(archive)
}

fn print_items(items: &[Item], mode: Mode) -> Result<(), Failure> {
    for Item { kind, name, outcome, stored_as, .. } in items {
        let other_name = stored_as.as_ref().map(|name| format!(", as {name}")).unwrap_or_default();
        if !matches!(outcome, Outcome::Unchanged | Outcome::Skipped) || stored_as.is_some() {
            show::line(&format!("{kind} {name}: {outcome}{other_name}"))?;
        }
    }
    let count = |outcome: Outcome| items.iter().filter(|item| item.outcome == outcome).count();
    let totals = OUTCOMES.map(|outcome| format!("{} {outcome}", count(outcome)));
    show::line("never imported: temporary credentials, and the settings for LDAP and OpenID")?;
    let note = if mode == Mode::DryRun { "; this was a dry run, and nothing was changed" } else { "" };
    show::line(&format!("{}{note}", totals.join(", ")))
}

fn print_problems(items: &[Item]) {
    for item in items {
        for problem in &item.problems {
            tell!("gossamer: {} {}: {problem}", item.kind, item.name);
        }
    }
}
