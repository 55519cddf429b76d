//! A small `mc`: the commands of MinIO's client that health checks and init jobs use. It works with any S3 store, except for [`admin`].
//!
//! # Layout
//! - [`args`]: the arguments; [`alias`]: the names of stores; [`place`]: what a path stands for; [`local`]: the local side of a copy
//! - [`health`], [`bucket`], [`anonymous`], [`lifecycle`], [`list`], [`copy`], [`remove`], [`share`]: the commands
//! - [`canned`]: the usual policies; [`entry_point`]: which commands of a container are for `mc`
//!
//! # Invariants
//! - As with MinIO's client, every failure exits with 1, and a path that does not begin with an alias is local.
//! - A command or flag that it lacks fails. Only flags about the look of the output are ignored.
//!
//! # What it does not guarantee
//! - The wording of MinIO's client, or all fields of its JSON.

mod admin;
mod alias;
mod anonymous;
mod args;
mod bucket;
pub mod canned;
mod copy;
mod entry_point;
mod failure;
mod health;
mod lifecycle;
mod list;
mod local;
mod place;
mod remove;
mod share;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Parser;
use gossamer_terminal::{stdout, tell_safe};
use gossamer_world::workers;
use serde_json::{Value, json};

use self::args::{Arguments, Command, Config, Options, Share};
pub use self::entry_point::is_meant;
use self::failure::{Failure, failed, unless_closed};

/// Runs `mc` with these arguments, which do not include the program's name.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let Arguments { options, command } =
        match Arguments::try_parse_from(std::iter::once("mc".into()).chain(arguments)) {
            Ok(arguments) => arguments,
            Err(error) => {
                let _ = error.print();
                return ExitCode::from(u8::from(error.use_stderr()));
            }
        };
    let ended = workers::on_this_thread().map_err(failed).and_then(|runtime| {
        let ended = runtime.block_on(Box::pin(run(&options, command)));
        // A read of standard input may never return.
        runtime.shutdown_background();
        ended
    });
    match unless_closed(ended) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            options.complain(&failure);
            ExitCode::FAILURE
        }
    }
}

async fn run(options: &Options, command: Command) -> Result<(), Failure> {
    match command {
        Command::Alias(action) | Command::Config(Config::Host(action)) => alias::run(options, action).await,
        Command::Ready { alias } => health::ready(options, &alias).await,
        Command::Ping(ping) => health::ping(options, &ping).await,
        Command::Admin(command) => Box::pin(admin::run(options, command)).await,
        Command::Quota(action) => admin::quota::run(options, action).await,
        Command::Mb(mb) => {
            each(options, &mb.paths, async |path| bucket::make(options, &mb, path).await).await
        }
        Command::Rb(rb) => {
            each(options, &rb.paths, async |path| remove::bucket(options, &rb, path).await).await
        }
        Command::Rm(rm) => {
            each(options, &rm.paths, async |path| remove::objects(options, &rm, path).await).await
        }
        Command::Version(action) => bucket::versioning(options, action).await,
        Command::Cors(action) => bucket::cors(options, action).await,
        Command::Tag(action) => bucket::tag(options, action).await,
        Command::Retention(action) => bucket::retain(options, action).await,
        Command::Anonymous(action) => anonymous::run(options, action).await,
        Command::Policy(action) => anonymous::run_as_policy(options, action).await,
        Command::Ilm(action) => lifecycle::run(options, action).await,
        Command::Ls(ls) => each(options, &ls.paths, async |path| list::ls(options, &ls, path).await).await,
        Command::Find { path } => list::find(options, &path).await,
        Command::Stat { paths } => each(options, &paths, async |path| list::stat(options, path).await).await,
        Command::Cp(cp) => {
            each(options, &cp.sources, async |source| copy::cp(options, &cp, source).await).await
        }
        Command::Mirror(mirror) => copy::mirror(options, &mirror).await,
        Command::Cat { paths } => each(options, &paths, async |path| copy::cat(options, path).await).await,
        Command::Pipe { path } => copy::pipe(options, &path).await,
        Command::Share(Share::Download(sharing)) => {
            each(options, &sharing.paths, async |path| share::download(options, &sharing, path).await).await
        }
        Command::Share(Share::Upload { sharing, content_type }) => {
            let content_type = content_type.as_deref();
            each(options, &sharing.paths, async |path| {
                share::upload(options, &sharing, content_type, path).await
            })
            .await
        }
        Command::Other(words) => Err(missing(&words[0])),
    }
}

/// Runs a command for each path, also after it has failed for one.
async fn each(
    options: &Options,
    paths: &[String],
    run: impl AsyncFn(&str) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut outcome = Ok(());
    for path in paths {
        if let Err(failure) = unless_closed(Box::pin(run(path)).await) {
            options.complain(&failed(format!("`{path}`: {failure}")));
            outcome = Err(Failure::Reported);
        }
    }
    outcome
}

fn missing(command: &str) -> Failure {
    let instead = match command {
        "admin heal" => "`gossamer verify` checks all data",
        "admin trace" | "admin logs" => "`gossamer audit` shows who changed what",
        "event" => "`gossamer hook` reports changes",
        "replicate" | "admin replicate" => "`gossamer mirror` copies to another cluster",
        "encrypt" | "admin kms" => "Gossamer has no server-side encryption",
        "du" | "get" | "mv" | "put" | "undo" | "watch" => &format!("use `gossamer {command}`"),
        _ => "use MinIO's own mc, or see `gossamer --help`",
    };
    failed(format!("Gossamer's small mc has no command `{command}`; {instead}"))
}

impl Options {
    /// Prints a line of a listing. With `--json`, prints the object `fields`.
    fn print(&self, line: &str, mut fields: Value) -> Result<(), Failure> {
        fields["status"] = "success".into();
        Ok(if self.json { stdout::json(&fields) } else { stdout::line(line) }?)
    }

    /// The same for several lines.
    fn print_lines(&self, lines: &[String], fields: Value) -> Result<(), Failure> {
        if self.json {
            return self.print("", fields);
        }
        Ok(lines.iter().try_for_each(|line| stdout::line(line))?)
    }

    /// Like [`Options::print`], for a change. The command goes on if nobody reads its output.
    fn confirm(&self, line: &str, fields: Value) -> Result<(), Failure> {
        unless_closed(self.print(line, fields))
    }

    fn complain(&self, failure: &Failure) {
        let Failure::Message(message) = failure else { return };
        if !self.json || stdout::json(&json!({"status": "error", "error": {"message": message}})).is_err() {
            tell_safe(&format!("mc: <ERROR> {message}"));
        }
    }
}
