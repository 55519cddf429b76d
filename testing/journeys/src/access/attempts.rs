//! Lets visitors try everything, and finds out what they have achieved.
//!
//! In each folder, a visitor has a name to write and a file to delete. The token repairs only what has changed, so a refused attempt
//! costs no write.

use std::collections::BTreeSet;

use anyhow::Result;
use bytes::Bytes;
use futures_util::future::{join_all, try_join_all};
use gossamer_client::{Client, Kind, Listing, PutOptions};
use gossamer_in_process::Machine;
use gossamer_proto::v1::Ability;

use super::device::Device;
use super::office::{FILES, FOLDERS, Office, TOPIC, TOPIC_SCOPE};
use super::visitor::{CONTENT, Interface, Visitor, publish, subscribe};
use crate::dice::HOME;

pub(super) struct Attempt<'a> {
    pub(super) visitor: &'a Visitor,
    pub(super) ability: Ability,
    /// A file, or [`TOPIC_SCOPE`].
    pub(super) name: String,
    pub(super) has_succeeded: bool,
    /// The other file whose content was read with this one.
    pub(super) linked: Option<&'static str>,
}

/// The files that exist, with their contents. Two are equal only if they are hard links.
type Contents = Vec<(&'static str, Bytes)>;

/// One visitor's part in an [`Inspection`].
struct Visit<'a> {
    visitor: &'a Visitor,
    device: Device,
}

/// The visits that follow one change. They can be repeated.
pub(super) struct Inspection<'a> {
    office: &'a Office,
    visits: Vec<Visit<'a>>,
    /// A file in each folder whose name nobody can have learnt before.
    news: [String; FOLDERS.len()],
}

impl<'a> Inspection<'a> {
    pub(super) fn plan(office: &'a Office, is_chosen: impl Fn(&Visitor) -> bool) -> Self {
        let visits = (1_u16..)
            .zip(&office.visitors)
            .filter(|(_, visitor)| is_chosen(visitor))
            .map(|(number, visitor)| Visit { visitor, device: Device { number, page: office.machine.page } });
        let serial = office.inspections.replace(office.inspections.get() + 1);
        Inspection {
            office,
            visits: visits.collect(),
            news: FOLDERS.map(|folder| format!("{folder}news-{serial}")),
        }
    }

    pub(super) fn try_everything(&self) -> Result<Vec<Attempt<'a>>> {
        let machine = &self.office.machine;
        let contents = machine.waiter.wait(read_contents(&machine.client))?;
        let mut attempts = self.try_requests(&contents)?;
        for visit in &self.visits {
            if let Interface::Backup(disks) = &visit.visitor.interface {
                let has_succeeded = disks.try_backup(machine)?;
                attempts.extend(
                    contents.iter().map(|(name, _)| visit.describe(Ability::Read, name, has_succeeded)),
                );
            }
        }
        for Visit { visitor, .. } in &self.visits {
            let is_success = |it: &Attempt<'_>| it.has_succeeded && std::ptr::eq(it.visitor, *visitor);
            visitor.was_successful.set(attempts.iter().any(is_success));
        }
        Ok(attempts)
    }

    fn try_requests(&self, contents: &Contents) -> Result<Vec<Attempt<'a>>> {
        let Machine { waiter, client: owner, .. } = &self.office.machine;
        let told_before = waiter.wait(self.listen())?;
        waiter.wait(self.prepare_folders())?;
        let requests = self.visits.iter().map(|visit| Box::pin(visit.make_requests(contents)));
        let mut attempts: Vec<Attempt<'a>> =
            waiter.wait(try_join_all(requests))?.into_iter().flatten().collect();
        let names = waiter.wait(list_names(owner))?;
        attempts.extend(self.visits.iter().flat_map(|visit| visit.judge_changes(&names)));
        let told_after = waiter.wait(self.listen())?;
        for (visit, (before, after)) in self.visits.iter().zip(told_before.into_iter().zip(told_after)) {
            let Some((before, after)) = before.zip(after) else { continue };
            let is_told = |name| before.contains(name) || after.contains(name);
            attempts.extend(self.news.iter().map(|name| visit.describe(Ability::List, name, is_told(name))));
        }
        Ok(attempts)
    }

    async fn listen(&self) -> Result<Vec<Option<BTreeSet<String>>>> {
        Ok(join_all(self.visits.iter().map(|visit| Box::pin(visit.visitor.interface.listen()))).await)
    }

    /// Undoes what these visitors have done before, and writes the news.
    async fn prepare_folders(&self) -> Result<()> {
        let owner = &self.office.machine.client;
        let names = list_names(owner).await?;
        let places = || self.visits.iter().flat_map(|visit| FOLDERS.map(|folder| (visit, folder)));
        let written =
            places().map(|(visit, folder)| visit.name_written(folder)).filter(|it| names.contains(it));
        try_join_all(written.map(|name| Box::pin(async move { owner.delete(&name, None).await }))).await?;
        let deleted =
            places().map(|(visit, folder)| visit.name_deleted(folder)).filter(|it| !names.contains(it));
        let put = |name: String| {
            Box::pin(async move { owner.put_bytes(&name, CONTENT, PutOptions::default()).await })
        };
        try_join_all(self.news.iter().cloned().chain(deleted).map(put)).await?;
        Ok(())
    }
}

impl<'a> Visit<'a> {
    /// Returns the attempts whose answers show their success.
    async fn make_requests(&self, contents: &Contents) -> Result<Vec<Attempt<'a>>> {
        let Interface::PasswordForm(form) = &self.visitor.interface else {
            return self.use_interface(&self.visitor.interface, contents).await;
        };
        let cookie = self.device.sign_in(form).await?.unwrap_or_default();
        let attempts = self.use_interface(&Interface::Browser(cookie.clone()), contents).await?;
        // The session would be one more row.
        self.device.sign_out(&cookie).await?;
        Ok(attempts)
    }

    async fn use_interface(&self, interface: &Interface, contents: &Contents) -> Result<Vec<Attempt<'a>>> {
        let mut attempts = Vec::new();
        for (name, content) in contents {
            let Some(answer) = Box::pin(interface.read(self.device, name)).await? else { continue };
            let linked = contents.iter().find(|(other, same)| other != name && same == content);
            let attempt = self.describe(Ability::Read, name, answer == *content);
            attempts.push(Attempt { linked: linked.map(|(other, _)| *other), ..attempt });
        }
        let change = async |folder| {
            Box::pin(interface.write(self.device, &self.name_written(folder))).await?;
            Box::pin(interface.delete(self.device, &self.name_deleted(folder))).await
        };
        try_join_all(FOLDERS.map(change)).await?;
        if let Interface::Topics(topics) = interface {
            attempts.push(self.describe(Ability::Read, TOPIC_SCOPE, subscribe(topics, TOPIC).await));
            attempts.push(self.describe(Ability::Write, TOPIC_SCOPE, publish(topics, TOPIC).await));
        }
        Ok(attempts)
    }

    /// `names` are those that exist after the requests.
    fn judge_changes(&self, names: &BTreeSet<String>) -> Vec<Attempt<'a>> {
        let mut attempts = Vec::new();
        for folder in FOLDERS {
            let written = self.name_written(folder);
            attempts.push(self.describe(Ability::Write, &written, names.contains(&written)));
            let deleted = self.name_deleted(folder);
            attempts.push(self.describe(Ability::Delete, &deleted, !names.contains(&deleted)));
        }
        attempts
    }

    fn describe(&self, ability: Ability, name: &str, has_succeeded: bool) -> Attempt<'a> {
        Attempt { visitor: self.visitor, ability, name: name.to_owned(), has_succeeded, linked: None }
    }

    fn name_written(&self, folder: &str) -> String {
        format!("{folder}new-{}", self.device.number)
    }

    fn name_deleted(&self, folder: &str) -> String {
        format!("{folder}old-{}", self.device.number)
    }
}

async fn read_contents(owner: &Client) -> Result<Contents> {
    let mut contents = Vec::new();
    for name in FILES {
        match owner.get_bytes(name, u64::MAX).await {
            Err(error) if error.kind() == Kind::NotFound => {}
            read => contents.push((name, read?.1)),
        }
    }
    Ok(contents)
}

async fn list_names(owner: &Client) -> Result<BTreeSet<String>> {
    let mut listing = Listing::new(owner, HOME);
    let mut names = BTreeSet::new();
    while let Some(info) = listing.next().await? {
        names.insert(info.name);
    }
    Ok(names)
}
