//! The pairing that the arguments ask for. It is checked before anything is written.

use std::path::Path;

use gossamer_client::{Kind, StatError};
use gossamer_pair::real::site;
use gossamer_pair::state::{Pairing, StateFolder, name_within};
use gossamer_proto::name;

use super::session::{Session, check_exclusion, parse_exclusions};
use crate::args::{Common, Pair};
use crate::command::sync::{folder, is_marked};
use crate::command::{full_entry, other_clusters};
use crate::failure::{Failure, REFUSED, USAGE};

pub(super) struct Setup {
    pub(super) pairing: Pairing,
    pub(super) is_new: bool,
    is_changed: bool,
}

impl Setup {
    pub(super) fn new(state: &StateFolder, args: &Pair) -> Result<Setup, Failure> {
        let root = state.root();
        let saved = state.read_pairing()?;
        let mut pairing = match (saved.clone(), args.there.as_deref().map(parse_name).transpose()?) {
            (None, None) => return Err(state.refuse_unpaired().into()),
            (None, Some(there)) => {
                Pairing { there, place: String::new(), exclude: Vec::new(), limit_rate: None }
            }
            (Some(saved), Some(there)) if there != saved.there => {
                let why = format!(
                    "{} is paired with {}; `{} --end` ends that",
                    root.display(),
                    saved.there,
                    state.command()
                );
                return Err(Failure::new(REFUSED, why));
            }
            (Some(saved), _) => saved,
        };
        change_exclusions(&mut pairing, root, args)?;
        pairing.limit_rate = args.limit_rate.as_ref().map_or(pairing.limit_rate, |rate| rate.0);
        let is_new = saved.is_none();
        if is_new {
            check_new_root(state)?;
        }
        let fits =
            site::check_place(root).and_then(|()| if is_new { site::check_content(root) } else { Ok(()) });
        fits.map_err(|unfit| state.refuse_unfit(&unfit))?;
        Ok(Setup { is_changed: saved.as_ref() != Some(&pairing), pairing, is_new })
    }

    /// A new pairing needs the cluster, and so does one `for_service`: the service could only tell its log that it has the wrong one.
    pub(super) async fn save(
        mut self,
        common: &Common,
        state: &StateFolder,
        for_service: bool,
    ) -> Result<(), Failure> {
        if self.is_new || for_service {
            let session = Session::connect(common, state, &self.pairing).await?;
            check_right(&session, &self.pairing.there).await?;
            if self.is_new {
                check_no_file(&session, &self.pairing.there).await?;
            }
            if for_service {
                session.warn_without_undo().await;
            }
            self.pairing.place = session.place;
        }
        match (self.is_new, self.is_changed) {
            (true, _) => Ok(state.begin(&self.pairing)?),
            (_, true) => Ok(state.write_pairing(&self.pairing)?),
            _ => Ok(()),
        }
    }
}

fn parse_name(typed: &str) -> Result<String, Failure> {
    let why = match typed.strip_prefix(':') {
        Some(name) => return full_entry(&folder(name)?),
        None if other_clusters::split(typed).is_some() => {
            "is in another cluster; sign in there to pair with it"
        }
        None if is_marked(typed) => "is local. The local folder comes first, then the one in the store",
        None => return full_entry(&folder(typed)?),
    };
    Err(Failure::new(USAGE, format!("{typed} {why}")))
}

fn change_exclusions(pairing: &mut Pairing, root: &Path, args: &Pair) -> Result<(), Failure> {
    let patterns = &mut pairing.exclude;
    for typed in &args.drop_exclude {
        let pattern = anchor_pattern(typed, root)?;
        let why = || format!("--drop-exclude: {typed} is not excluded; --status shows what is");
        patterns.remove(
            patterns.iter().position(|saved| *saved == pattern).ok_or_else(|| Failure::new(USAGE, why()))?,
        );
    }
    for typed in &args.exclude {
        let pattern = anchor_pattern(typed, root)?;
        if !patterns.contains(&pattern) {
            check_exclusion(typed, root, &pairing.there)
                .map_err(|error| Failure::new(USAGE, format!("--exclude {error}")))?;
            patterns.push(pattern);
        }
    }
    parse_exclusions(patterns).map(drop)
}

/// Turns a path that leads into the folder, such as `./Documents/cache`, into `/cache`: later runs begin in other folders.
fn anchor_pattern(typed: &str, root: &Path) -> Result<String, Failure> {
    let is_path = Path::new(typed).is_absolute() || typed.starts_with("./") || typed.starts_with("../");
    if !is_path {
        return Ok(typed.to_owned());
    }
    match name_within(Path::new(typed), root) {
        Some(name) => Ok(format!("/{name}{}", if typed.ends_with('/') { "/" } else { "" })),
        None if typed.starts_with("../") => {
            Err(Failure::new(USAGE, format!("{typed} is not in {}", root.display())))
        }
        None => Ok(typed.to_owned()),
    }
}

fn check_new_root(state: &StateFolder) -> Result<(), Failure> {
    let root = state.root();
    let why = match root.parent() {
        None if cfg!(unix) => "is this whole machine: is a variable empty?",
        Some(above) if !above.is_dir() => "is in a folder that does not exist: is a disk not mounted?",
        _ if root.symlink_metadata().is_ok() && !root.is_dir() => "is not a folder",
        _ if root.iter().any(|part| part.to_str().is_some_and(name::pair_state::is_folder)) => {
            "is the state of a pair"
        }
        _ => return Ok(()),
    };
    Err(Failure::new(USAGE, format!("{} {why}", root.display())))
}

/// A folder beside a file of its name would turn that file into a conflict copy in other pairs.
async fn check_no_file(session: &Session<'_>, there: &str) -> Result<(), Failure> {
    let file = there.trim_end_matches('/');
    if session.client.stat(file).await.is_ok()
        && file.contains('/')
        && session.client.list(there, "", 1).await?.0.is_empty()
    {
        return Err(Failure::new(USAGE, format!("{file} is a file, and only folders can be paired")));
    }
    Ok(())
}

/// A listing omits what the key may not read, so a mistyped name would look like an empty folder.
async fn check_right(session: &Session<'_>, there: &str) -> Result<(), Failure> {
    match session.client.stat(&format!("{there}{}", name::pair_state::FOLDER)).await {
        Err(error)
            if error.kind() == Kind::Refused && session.client.list(there, "", 1).await?.0.is_empty() =>
        {
            Err(Failure::new(
                REFUSED,
                format!("this key may not read {there}; `gossamer key ls` shows what it may do"),
            ))
        }
        Err(error @ StatError::Name(_)) => Err(error.into()),
        _ => Ok(()),
    }
}
