//! Checks before anything is copied. They refuse to copy a folder into itself, two sources to one name, and anything
//! that would give a file and a folder the same name.

use std::collections::BTreeSet;

use gossamer_client::folders::{Beside, Sum, ancestors, as_folder, is_bucket, last_within};
use gossamer_client::{Client, Kind, Listing};
use gossamer_proto::name;

use super::item::Item;
use crate::failure::{FAILED, Failure, USAGE};

/// Checks all items and returns how much there is to copy. `there`: the target cluster, if it is another one.
pub(super) async fn check(client: &Client, there: Option<&Client>, items: &[Item]) -> Result<Sum, Failure> {
    // No copy changes a source that is in another cluster or in the past.
    let is_elsewhere = there.is_some() || client.reads_past();
    apart(items, is_elsewhere)?;
    let (from, client) = (client, &there.unwrap_or(client).at_present());
    let folders: BTreeSet<&str> = items.iter().flat_map(|item| ancestors(item.to())).collect();
    for file in folders {
        match client.stat(file).await {
            Ok(_) => return Err(in_the_way(file, &format!("{file}/"))),
            // A client that may only write there is not told whether the file exists.
            Err(error) if matches!(error.kind(), Kind::NotFound | Kind::Refused) => {}
            Err(error) => return Err(Failure::client(error.kind(), &error)),
        }
    }
    let mut sum = Sum::default();
    for item in items {
        let one = match item {
            Item::File { to, size, .. } => file(client, to, *size).await?,
            Item::Folder { from: name, to } => {
                let (coming, going) = (Listing::new(from, name), Listing::new(client, to));
                let sources = if is_elsewhere { Vec::new() } else { sources_within(items, to) };
                folder(coming, going, name, to, &sources).await?
            }
        };
        sum = sum + one;
    }
    Ok(sum)
}

/// Refuses items that would overlap at the target, or be copied into themselves.
fn apart(items: &[Item], is_elsewhere: bool) -> Result<(), Failure> {
    let refused = |why: String| Err(Failure::new(USAGE, why));
    for (position, item) in items.iter().enumerate() {
        let (from, to) = (item.from(), item.to());
        if from == to && !is_elsewhere {
            return refused(format!("{from} would replace itself"));
        }
        if name::is_folder(from) && to.starts_with(from) && !is_elsewhere {
            return refused(format!("{from} would go into itself, to {to}"));
        }
        let meets = |other: &&Item| {
            let (one, two) = (as_folder(to), as_folder(other.to()));
            one.starts_with(&two) || two.starts_with(&one)
        };
        if let Some(other) = items[..position].iter().find(meets) {
            let (other, place) = (other.from(), other.to());
            return refused(format!("{other} and {from} would both go to {place}; copy them one by one"));
        }
    }
    Ok(())
}

/// The folders that are to be copied and lie within the target `to`.
fn sources_within<'a>(items: &'a [Item], to: &str) -> Vec<&'a str> {
    items
        .iter()
        .map(|item| item.from())
        .filter(|from| name::is_folder(from) && from.starts_with(to))
        .collect()
}

/// Refuses to give a file the name of a folder.
async fn file(client: &Client, to: &str, size: u64) -> Result<Sum, Failure> {
    let inside = as_folder(to);
    match client.has_folder(&inside).await? {
        true => {
            Err(Failure::new(FAILED, format!("{to} is a folder; to copy into it, add a slash: {inside}")))
        }
        false => Ok(Sum::file(size)),
    }
}

/// Merges the sorted listings of the source and the target, and refuses names that would be a file and a folder at once.
async fn folder(
    mut coming: Listing,
    mut there: Listing,
    from: &str,
    to: &str,
    sources: &[&str],
) -> Result<Sum, Failure> {
    let (mut beside, mut sum) = (Beside::default(), Sum::default());
    let mut ahead = there.next().await?;
    while let Some(info) = coming.next().await? {
        let name = format!("{to}{}", &info.name[from.len()..]);
        target(from, &name, sources)?;
        while let Some(before) = ahead.take_if(|ahead| ahead.name <= name) {
            feed(&mut beside, &before.name)?;
            if let Some(folder) = left(&before.name, &name) {
                there.skip(&last_within(folder));
            }
            ahead = there.next().await?;
        }
        feed(&mut beside, &name)?;
        sum = sum + Sum::of(&info);
    }
    while let Some(after) = ahead.take_if(|ahead| beside.may_matter(&ahead.name)) {
        feed(&mut beside, &after.name)?;
        ahead = there.next().await?;
    }
    Ok(sum)
}

/// Checks a target name. One inside `sources`, the folders being copied, is refused: it would be copied again, or
/// overwrite a file that is still to be copied.
fn target(from: &str, name: &str, sources: &[&str]) -> Result<(), Failure> {
    if let Some(&source) = sources.iter().find(|source| name.starts_with(**source)) {
        let over = if source == from { "itself" } else { source };
        let why = format!("{from} would be copied over {over}, to {name}; copy it to another folder first");
        return Err(Failure::new(USAGE, why));
    }
    match name::check_entry(name) {
        Err(_) if is_bucket(name) => Ok(()),
        checked => checked.map_err(|error| Failure::new(USAGE, format!("{name}: {error}"))),
    }
}

fn feed(beside: &mut Beside, name: &str) -> Result<(), Failure> {
    beside.next(name).map_or(Ok(()), |file| Err(in_the_way(&file, name)))
}

fn in_the_way(file: &str, name: &str) -> Failure {
    let why = format!(
        "{file} would be a file and, because of {name}, also a folder; nothing was done, rename one of them"
    );
    Failure::new(FAILED, why)
}

/// The outermost folder that contains `name` but not `next`, which sorts after it.
fn left<'a>(name: &'a str, next: &str) -> Option<&'a str> {
    let common = name.bytes().zip(next.bytes()).take_while(|(one, two)| one == two).count();
    let end = name.bytes().skip(common).position(|letter| letter == b'/')?;
    Some(&name[..=common + end])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A folder is left as soon as the next name is outside it. A folder that contains the next name is not left, and
    /// neither is a file on its own.
    #[test]
    fn folders_left() {
        for (name, next, folder) in [
            ("abc/x/1", "abc/y/2", Some("abc/x/")),
            ("abc/x/1/2/3", "abc/x/2", Some("abc/x/1/")),
            ("abc/x-1/2", "abc/x/1", Some("abc/x-1/")),
            ("abc/x/1/q", "abc/x0", Some("abc/x/")),
            ("abc/x/1", "abc/x/2", None),
            ("abc/x", "abc/x/1", None),
            ("abc/x/", "abc/x/1", None),
            ("abc/ü/1", "abc/ý/1", Some("abc/ü/")),
        ] {
            assert_eq!(left(name, next), folder, "{name} {next}");
        }
    }

    /// Items that would overlap are refused by their names alone.
    #[test]
    fn items_apart() {
        let file = |from: &str, to: &str| Item::File { from: from.into(), to: to.into(), size: 0 };
        let folder = |from: &str, to: &str| Item::Folder { from: from.into(), to: to.into() };
        let refused = |items: &[Item]| apart(items, false).is_err_and(|failure| failure.code == USAGE);
        assert!(refused(&[file("abc/a", "abc/a")]));
        assert!(refused(&[folder("abc/a/", "abc/a/")]) && refused(&[folder("abc/a/", "abc/a/b/")]));
        assert!(refused(&[file("abc/a", "xyz/a"), file("abd/a", "xyz/a")]));
        assert!(refused(&[folder("abc/a/", "xyz/a/"), file("abd/a", "xyz/a")]));
        assert!(refused(&[folder("abc/a/", "xyz/"), folder("abd/a/", "xyz/a/")]));
        assert!(!refused(&[
            folder("abc/a/", "xyz/a/"),
            folder("abc/a-/", "xyz/a-/"),
            file("abc/b", "xyz/b")
        ]));
        assert!(!refused(&[folder("abc/a/b/", "abc/a/")]));
    }
}
