//! Backups of real stores to a folder, without a cluster.

mod contents;
mod damage;
mod generations;
mod providers;
mod runs;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use gossamer_proto::hash::Hash;
use gossamer_proto::identity::token::Token;
use gossamer_proto::level;
use gossamer_proto::v1::{self, command::Kind};
use gossamer_storage::catalogue::{Applied, Catalogue, Entry, Payload};
use gossamer_storage::extents::{self, Chunks};
use gossamer_storage::kv::memory::Memory;
use gossamer_storage::position::Position;
use gossamer_world::World;
use gossamer_world::random::Kernel;
use tempfile::TempDir;

use crate::format::{Manifest, Owner};
use crate::save::{Run, Saved, Source};
use crate::target::{Location, Target};
use crate::{Checked, Error, Key, Meter, Policy, Reader, Repository, Retention};

const NOW_MS: u64 = 1_800_000_000_000;
const FILE_BYTES: usize = 4000;

struct Node {
    catalogue: Arc<Catalogue>,
    chunks: Arc<Chunks>,
    dir: TempDir,
}

impl Node {
    fn empty() -> Node {
        let (dir, rows) = (tempfile::tempdir().unwrap(), Arc::new(Memory::default()));
        let chunks = Chunks::open(
            &World::real(),
            &dir.path().join("extents"),
            rows.clone(),
            extents::Config::new(0, false),
        )
        .unwrap();
        Node { catalogue: Arc::new(Catalogue::open(rows, chunks.clone()).unwrap()), chunks, dir }
    }

    fn append(&self, payload: Payload) -> Vec<Applied> {
        let at =
            Position { term: 1, node: 1, index: self.catalogue.applied().at.unwrap_or_default().index + 1 };
        self.catalogue.apply(vec![Entry { at, payload }]).unwrap().concat()
    }

    fn apply(&self, kind: Kind) -> Applied {
        let commands = vec![v1::Command { operation: None, kind: Some(kind) }];
        self.append(Payload::Batch(v1::Batch { commands, now_ms: NOW_MS, agreed_ms: NOW_MS })).remove(0)
    }

    fn read(&self, name: &str) -> Option<Bytes> {
        let record = self.catalogue.file(name).unwrap()?;
        self.chunks.get_checked(&Hash::try_from(&record.blake3[..]).unwrap()).unwrap()
    }
}

/// A node with a job.
struct Fixture {
    node: Node,
    /// What the node should have.
    files: BTreeMap<String, Bytes>,
    run: Run,
    key: Key,
    root: PathBuf,
}

impl Fixture {
    fn with_files(count: usize) -> Fixture {
        let node = Node::empty();
        node.append(Payload::Raise(v1::Raise { level: level::HIGHEST, members: Vec::new(), founding: true }));
        let (token, spool) = (Token::draw("lab", &Kernel).unwrap(), node.dir.path().join("spool"));
        let run = Run {
            name: "usb".to_owned(),
            job: vec![1; 16].into(),
            token,
            epoch: 0,
            unix_ms: NOW_MS,
            previous_ms: None,
            read_policy: Box::new(|| Ok(Policy::USUAL)),
            spool,
        };
        let mut fixture = Fixture {
            root: node.dir.path().join("target"),
            node,
            files: BTreeMap::new(),
            run,
            key: Key::generate(),
        };
        fixture.repository().claim(&fixture.owner()).unwrap();
        (0..count).for_each(|number| fixture.write(number));
        fixture
    }

    /// Gives a file a content that no other has had.
    fn write(&mut self, number: usize) {
        let mut data = format!("{:?}", self.node.catalogue.applied().at).into_bytes();
        data.resize(FILE_BYTES, b'.');
        let (name, blake3) = (format!("try/{number:04}"), Hash::join(&[Hash::of(&data)]));
        self.files.insert(name.clone(), data.clone().into());
        self.node.apply(Kind::Put(v1::PutSmall { name, data: data.into(), blake3, ..Default::default() }));
    }

    fn keep(&mut self, retention: Retention) {
        self.run.read_policy = Box::new(move || Ok(Policy { retention, ..Policy::USUAL }));
    }

    fn owner(&self) -> Owner {
        Owner::new(&self.run.token, &self.run.job, &self.key)
    }

    fn repository(&self) -> Repository {
        self.open(self.key.clone(), Meter::default())
    }

    fn open(&self, key: Key, meter: Meter) -> Repository {
        Repository::new(
            Target::open(&Location::Folder(self.root.clone()), meter).now_or_never().unwrap().unwrap(),
            key,
        )
    }

    fn save_to(&self, repository: &Repository) -> Result<Saved, Error> {
        self.node.append(Payload::Blank);
        let mut source = Source::new(&self.node.catalogue, &self.node.chunks);
        source.patience = Duration::ZERO;
        self.run.save(&source, repository)
    }

    fn save(&self) -> Saved {
        self.save_to(&self.repository()).unwrap()
    }

    fn check(&self) -> Checked {
        crate::check(self.repository()).unwrap()
    }

    /// Restores a backup of the present files. Each of them has to be right, or among the lost ones, which are returned.
    fn restore(&self, manifest: &Manifest) -> (Node, Vec<String>) {
        let manifest = &self.repository().manifest(manifest.id()).unwrap();
        let (node, reader) = (Node::empty(), Reader::open(self.repository()).unwrap());
        let lost: Vec<_> =
            reader.restore(manifest, &node.chunks).unwrap().into_iter().map(|record| record.name).collect();
        let moment = v1::Moment { index: manifest.index, unix_ms: NOW_MS, snapshot: 0 };
        node.catalogue.import(moment, manifest.state().at, reader.rows(manifest)).unwrap();
        for (name, content) in &self.files {
            assert!(node.read(name).as_ref() == (!lost.contains(name)).then_some(content), "{name}");
        }
        (node, lost)
    }

    /// The paths of a folder's files within the target, in the order of their names.
    fn list(&self, folder: &str) -> Vec<String> {
        let files = self.repository().target.list(folder).unwrap();
        let mut paths: Vec<_> = files.iter().map(|(path, _)| format!("{folder}/{path}")).collect();
        paths.sort_by_key(|path| path.rsplit('/').next().map(str::to_owned));
        paths
    }
}
