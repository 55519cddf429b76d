//! Compares the catalogue with a model that is too simple to be wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::sync::Arc;

use gossamer_records::hash::Hash;
use gossamer_records::setting::Setting;
use gossamer_records::v1::{self, command::Kind, condition};

use super::{fake, random};
use crate::catalogue::{Applied, Entry, Payload};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;

/// A file: version, ordinal, chunks.
type File = (u64, u32, Vec<Hash>);

#[derive(Default)]
struct Model {
    files: BTreeMap<String, File>,
    outcomes: BTreeMap<(Vec<u8>, u64), (u64, Applied)>,
    nodes: BTreeMap<Vec<u8>, u64>,
    retired: BTreeMap<u64, bool>,
    keys: BTreeMap<u64, Vec<u8>>,
    secrets: Vec<Vec<u8>>,
    expelled: Vec<Vec<u8>>,
    settings: BTreeMap<String, u64>,
    membership: u64,
    members: Vec<u64>,
    collect: u64,
    opened: Vec<u64>,
}

impl Model {
    fn apply(&mut self, entry: &Entry) -> Vec<Applied> {
        match &entry.payload {
            Payload::Blank | Payload::Raise(_) => Vec::new(),
            Payload::Membership(membership) => {
                self.membership = entry.at.index;
                self.members.clone_from(&membership.nodes);
                Vec::new()
            }
            Payload::Batch(batch) => (0..)
                .zip(&batch.commands)
                .map(|(ordinal, command)| self.command((entry.at.index, ordinal, batch.now_ms), command))
                .collect(),
        }
    }

    fn command(&mut self, place: (u64, u32, u64), command: &v1::Command) -> Applied {
        let Some(operation) = &command.operation else { return self.execute(place, command) };
        let generation = self.opened.len() as u64;
        let key = (operation.session.to_vec(), operation.sequence);
        if let Some((_, outcome)) = self.outcomes.get(&key).filter(|(then, _)| then + 1 >= generation) {
            return outcome.clone();
        }
        if self.opened.len() >= 2 && operation.known_index < self.opened[self.opened.len() - 2] {
            return Applied::TooOld;
        }
        let outcome = self.execute(place, command);
        if !matches!(outcome, Applied::SealAgain | Applied::Invalid) {
            self.outcomes.insert(key, (generation, outcome.clone()));
        }
        outcome
    }

    fn execute(&mut self, place: (u64, u32, u64), command: &v1::Command) -> Applied {
        match command.kind.as_ref().unwrap() {
            Kind::Put(put) if put.name.contains("..") => Applied::Invalid,
            Kind::Put(put) => {
                let chunks = if put.data.is_empty() { vec![] } else { vec![Hash::of(&put.data)] };
                self.write(place, &put.name, put.condition.as_ref(), chunks)
            }
            Kind::Commit(commit) => {
                if let Some(refused) = self.refused(&commit.name, commit.condition.as_ref()) {
                    return refused;
                }
                let sealed = commit.sealed_under.as_ref().unwrap().index == self.membership;
                if !sealed || self.collect > commit.seal_number + 1 {
                    return Applied::SealAgain;
                }
                self.write(place, &commit.name, None, Hash::list(&commit.chunks).unwrap())
            }
            Kind::Remove(remove) => match self.refused(&remove.name, remove.condition.as_ref()) {
                Some(refused) => refused,
                None => match self.files.remove(&remove.name) {
                    Some((version, ..)) => Applied::Removed { version },
                    None => Applied::NotFound,
                },
            },
            Kind::CopyFile(copy) if copy.from == copy.to => Applied::Invalid,
            Kind::CopyFile(copy) => {
                if let Some(refused) = self.refused(&copy.to, copy.condition.as_ref()) {
                    return refused;
                }
                let Some((_, _, chunks)) = self.files.get(&copy.from).cloned() else {
                    return Applied::NotFound;
                };
                if copy.remove {
                    self.files.remove(&copy.from);
                }
                self.write(place, &copy.to, None, chunks)
            }
            Kind::Admit(admit) => {
                let taken = self.nodes.values().any(|node| *node == place.0);
                let node = match self.nodes.get(&admit.storage_id.to_vec()) {
                    Some(node) if self.retired.contains_key(node) => return Applied::Retired { node: *node },
                    Some(node) => *node,
                    None if taken || place.0 < 2 => return Applied::SealAgain,
                    None => {
                        self.nodes.insert(admit.storage_id.to_vec(), place.0);
                        place.0
                    }
                };
                if !admit.machine_key.is_empty() {
                    self.keys.insert(node, admit.machine_key.to_vec());
                }
                Applied::Admitted { node }
            }
            Kind::Retire(retire) => self.retire(retire),
            Kind::ChangeToken(change) => self.change_token(change.secret.to_vec(), change.replaces.to_vec()),
            Kind::SetSetting(set) => {
                let allowed = match set.key.as_str() {
                    "voters" => [1, 3, 5, 7].contains(&set.value),
                    "replace-after" | "scrub-every" => set.value >= 1000,
                    key => key == "scrub-rate" && set.value >= 1 << 20,
                };
                if !allowed {
                    return Applied::Invalid;
                }
                self.settings.insert(set.key.clone(), set.value);
                Applied::Configured
            }
            // Keys of clients and queue servers have tests of their own.
            Kind::AddQueueServer(_)
            | Kind::ChangeAuthorities(_)
            | Kind::SetPlacement(_)
            | Kind::History(_)
            | Kind::Backup(_)
            | Kind::Alerts(_)
            | Kind::Users(_)
            | Kind::Mount(_)
            | Kind::AddKey(_)
            | Kind::GrantKey(_)
            | Kind::AdoptKey(_)
            | Kind::ChangeGroup(_)
            | Kind::SetAdministrator(_)
            | Kind::NoteUse(_)
            | Kind::Provider(_)
            | Kind::EndKey(_) => {
                unreachable!("no random entry has these")
            }
            Kind::ChangeLogin(_) => unreachable!("logins have tests of their own"),
            Kind::SetPartner(_) | Kind::Transaction(_) => unreachable!("no random entry has this"),
            // Hooks and mirrors have tests of their own.
            Kind::Subscribe(_) | Kind::Unsubscribe(_) | Kind::NoteProgress(_) => {
                unreachable!("no random entry has these")
            }
            Kind::Mark(_) => Applied::Marked { index: place.0 },
            Kind::Collect(collect) => {
                self.collect = collect.number;
                Applied::Collected
            }
            Kind::Expire(_) => {
                self.opened.push(place.0);
                Applied::Expired
            }
        }
    }

    fn retire(&mut self, retire: &v1::Retire) -> Applied {
        let v1::Retire { node, fewer_voters, expelled, .. } = *retire;
        if !self.nodes.values().any(|known| *known == node) {
            return Applied::NotFound;
        }
        let stays = |other: &&u64| **other != node && !self.retired.contains_key(other);
        if !self.retired.contains_key(&node) && self.members.iter().find(stays).is_none() {
            return Applied::LastNode;
        }
        let key = self.keys.get(&node).cloned().filter(|_| !self.retired.contains_key(&node));
        // A machine that came back as a later node keeps its key.
        let is_back = self.keys.iter().any(|(other, known)| *other > node && Some(known) == key.as_ref());
        let key = key.filter(|_| !is_back);
        if expelled && !self.retired.contains_key(&node) {
            self.keys.retain(|_, other| Some(&*other) != key.as_ref());
            self.expelled.push(key.unwrap_or_default());
        }
        self.keys.remove(&node);
        *self.retired.entry(node).or_default() |= fewer_voters;
        Applied::Retired { node }
    }

    /// Each secret was the current one at most once.
    fn change_token(&mut self, secret: Vec<u8>, replaces: Vec<u8>) -> Applied {
        match self.secrets.first() {
            Some(current) if *current == secret => return Applied::Configured,
            _ if secret == replaces || self.secrets.iter().take(32).any(|old| *old == secret) => {
                return Applied::Invalid;
            }
            Some(current) if *current != replaces => return Applied::SealAgain,
            Some(_) => {}
            None => self.secrets.push(replaces),
        }
        self.secrets.insert(0, secret);
        self.expelled.clear();
        Applied::Configured
    }

    fn refused(&self, name: &str, condition: Option<&v1::Condition>) -> Option<Applied> {
        let found = self.files.get(name).map(|file| file.0);
        match condition?.kind.as_ref()? {
            condition::Kind::IfAbsent(_) if found.is_none() => None,
            condition::Kind::IfVersion(version) if found == Some(*version) => None,
            _ => Some(Applied::Condition { found }),
        }
    }

    fn write(
        &mut self,
        place: (u64, u32, u64),
        name: &str,
        condition: Option<&v1::Condition>,
        chunks: Vec<Hash>,
    ) -> Applied {
        let (version, ordinal, modified_ms) = place;
        self.refused(name, condition).unwrap_or_else(|| {
            self.files.insert(name.into(), (version, ordinal, chunks));
            Applied::Written { version, modified_ms }
        })
    }

    /// Returns the reference rows that the chunk index should have.
    fn references(&self) -> Vec<Vec<u8>> {
        let of_file = |(version, ordinal, chunks): &File| -> Vec<Vec<u8>> {
            let owner = [&version.to_be_bytes()[..], &ordinal.to_be_bytes()].concat();
            chunks.iter().map(|hash| [&b"R"[..], hash.as_bytes(), &owner].concat()).collect()
        };
        let mut rows: Vec<_> = self.files.values().flat_map(of_file).collect();
        rows.sort();
        rows.dedup();
        rows
    }
}

/// Results (of repeated, expired, refused and successful commands), files, members, keys, settings, counters and references
/// match the model. The maintained digest matches the rows.
#[test]
fn does_what_the_model_does() {
    let mut kinds = std::collections::HashMap::new();
    for seed in 0..20 {
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        let (catalogue, _) = fake::catalogue(&backend);
        let mut model = Model::default();
        for entry in random::Entries::new(seed).take(400) {
            let expected = model.apply(&entry);
            expected.iter().for_each(|outcome| *kinds.entry(discriminant(outcome)).or_insert(0) += 1);
            assert_eq!(catalogue.apply(vec![entry.clone()]).unwrap(), [expected], "seed {seed}: {entry:?}");
        }
        let (listed, more) = catalogue.list("", "", 1000).unwrap();
        let listed: Vec<_> = listed.into_iter().map(|file| (file.name, file.version)).collect();
        let expected: Vec<_> = model.files.iter().map(|(name, file)| (name.clone(), file.0)).collect();
        assert_eq!((listed, more), (expected, false));
        let members: Vec<_> =
            catalogue.members().unwrap().into_iter().map(|(id, s)| (s.to_vec(), id)).collect();
        assert_eq!(members.into_iter().collect::<BTreeMap<_, _>>(), model.nodes);
        assert_eq!(catalogue.retired().unwrap(), model.retired);
        let access = catalogue.access().unwrap();
        let keys = access.keys.iter().map(|(node, key)| (*node, key.to_vec()));
        assert_eq!(keys.collect::<BTreeMap<_, _>>(), model.keys);
        assert!(access.secrets().iter().eq(model.secrets.iter().take(32)), "seed {seed}");
        assert_eq!(access.is_token_exposed(), !model.expelled.is_empty());
        let expelled = model.expelled.iter().filter(|key| !key.is_empty());
        let machines: BTreeSet<_> = model.keys.values().chain(expelled).cloned().collect();
        assert!(access.machines().iter().map(|key| key.to_vec()).eq(machines), "seed {seed}");
        assert!(access.removed.iter().eq(model.retired.keys()));
        assert_eq!(fake::catalogue(&backend).0.access(), Some(access), "read again");
        for setting in Setting::ALL {
            assert_eq!(catalogue.set_to(setting), model.settings.get(setting.key()).copied());
        }
        assert_eq!(catalogue.file_count(), model.files.len() as u64);
        assert_eq!(
            (catalogue.collect_number(), catalogue.operations().0),
            (model.collect, model.opened.len() as u64)
        );
        let references: Vec<_> =
            fake::rows(&backend, "R", "S").into_iter().map(|row| row.0.to_vec()).collect();
        assert_eq!(references, model.references());
        let digest = catalogue.digest();
        assert_eq!(catalogue.recompute_digest().unwrap(), (catalogue.applied(), digest, digest));
    }
    assert!(kinds.len() == 14 && kinds.values().all(|count| *count > 20), "every outcome is met: {kinds:?}");
}
