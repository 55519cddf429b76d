//! The place in the cluster to which files of a backup return, and what it has now.

use std::collections::BTreeMap;

use gossamer_client::folders::{as_folder, last_part};
use gossamer_client::history::Unreadable;
use gossamer_client::{Client, Info, Kind, Listing, Object};
use gossamer_proto::limits::READ_TOGETHER;
use gossamer_proto::name;
use gossamer_proto::v1::FileRecord;
use gossamer_sync::Error;

use super::Event;
use super::hard_links::Pairing;
use super::plan::{Likeness, Plan, Present};
use super::saved::is_same;
use crate::journal;
use crate::selection::Scope;

/// A folder or file of the cluster.
pub struct Destination<'a> {
    client: &'a Client,
    /// Its name.
    pub scope: Scope,
    /// The records of the backup, by the names that they get.
    pub saved: BTreeMap<String, FileRecord>,
}

impl<'a> Destination<'a> {
    /// `to` is the new full name of the scope `from`, if any.
    pub fn new(
        client: &'a Client,
        from: &Scope,
        to: Option<String>,
        records: BTreeMap<String, FileRecord>,
    ) -> Result<Self, Error> {
        let scope = match (from, to) {
            (_, None) => from.clone(),
            (Scope::Folder(_), Some(to)) => Scope::Folder(as_folder(&to)),
            (Scope::File(file), Some(to)) if name::is_folder(&to) => Scope::File(to + last_part(file)),
            (Scope::File(_), Some(to)) => Scope::File(to),
        };
        let mut saved = BTreeMap::new();
        for (name, record) in records {
            let name = format!("{}{}", scope.prefix(), &name[from.prefix().len()..]);
            match name::check_entry(&name) {
                Ok(()) => drop(saved.insert(name, record)),
                // A bucket has no record.
                Err(_) if matches!(&scope, Scope::Folder(folder) if *folder == name) => {}
                Err(error) => {
                    return Err(Error::new(Kind::Usage, format!("{name}: {error}; nothing was changed")));
                }
            }
        }
        Ok(Destination { client, scope, saved })
    }

    /// The folder that has everything in it.
    pub fn folder(&self) -> &str {
        let prefix = self.scope.prefix();
        &prefix[..prefix.rfind('/').map_or(0, |slash| slash + 1)]
    }

    /// Returns the size of all that a plan stores.
    pub fn count_bytes(&self, plan: &Plan) -> u64 {
        plan.store.iter().map(|(name, _)| self.saved[name].size).sum()
    }

    /// Lists what is there, and compares it with the backup.
    pub async fn compare(&self, events: fn(Event<'_>)) -> Result<BTreeMap<String, Present>, Error> {
        let prefix = self.scope.prefix();
        self.client.check_free(self.folder()).await?;
        if matches!(self.scope, Scope::File(_)) && self.client.has_folder(prefix).await? {
            return Err(Error::new(
                Kind::Failed,
                format!("{prefix} is a folder now; give the file another name"),
            ));
        }
        let (mut listing, mut present) = (Listing::new(self.client, prefix), BTreeMap::new());
        while let Some(Info { name, size, version, blake3, .. }) = listing.next().await? {
            let likeness = match self.saved.get(&name) {
                _ if matches!(self.scope, Scope::File(_)) && !journal::is_part_of(&name, prefix) => continue,
                None => Likeness::Added,
                Some(saved) if saved.blake3[..] == blake3.as_bytes()[..] => Likeness::OtherMetadata,
                Some(_) => Likeness::OtherContent,
            };
            present.insert(name, Present { version, size, likeness });
        }
        self.compare_metadata(&mut present, events).await?;
        Ok(present)
    }

    /// Finds out which of the files with the same content are the same in all else.
    async fn compare_metadata(
        &self,
        present: &mut BTreeMap<String, Present>,
        events: fn(Event<'_>),
    ) -> Result<(), Error> {
        let alike = present.iter().filter(|(_, file)| file.likeness == Likeness::OtherMetadata);
        let alike: Vec<String> = alike.map(|(name, _)| name.clone()).collect();
        let unreadable =
            Unreadable(self.client).list_names(self.scope.prefix()).await.unwrap_or_else(|error| {
                events(Event::ContentUnchecked(&error.to_string()));
                Default::default()
            });
        let mut pairing = Pairing::default();
        for names in alike.chunks(READ_TOGETHER) {
            for (name, found) in names.iter().zip(self.client.objects(names).await?) {
                let found = match found {
                    None => self.client.find_object(name).await?,
                    found => found,
                };
                if let Some(file) = present.get_mut(name)
                    && let Some(record) = found.map(Object::into_record)
                    && is_same(name, &self.saved[name], &record)
                    && pairing.admit(&self.saved[name], &record)
                {
                    file.likeness =
                        if unreadable.contains(name) { Likeness::Unreadable } else { Likeness::Same };
                }
            }
        }
        Ok(())
    }
}
