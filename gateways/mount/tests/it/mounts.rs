//! The real side: two shared mounts of a new bucket, each with a client of its own.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use gossamer_in_process::{Machine, Waiter};
use gossamer_mount::stand_in::{Descriptor, StandIn};
use gossamer_mount::{Access, Application, Config, Owner, Ownership};
use rustix::fs::{FileType, Mode};
use rustix::io::Errno;

use crate::step::{Answer, Attributes, Call, Data, Fd, IfExists, Path, Position, Side, Step};

static NEXT_BUCKET: AtomicU32 = AtomicU32::new(0);

pub(crate) struct Mounts {
    waiter: Waiter,
    sides: [Mount; 2],
}

struct Mount {
    kernel: StandIn,
    open_files: BTreeMap<Fd, Descriptor>,
}

impl Mounts {
    pub(crate) fn start(machine: &Machine) -> Mounts {
        let bucket = format!("bucket-{}/", NEXT_BUCKET.fetch_add(1, Ordering::Relaxed));
        let sides = Side::BOTH.map(|side| {
            let config = Config {
                folder: bucket.clone(),
                access: Access::Shared,
                application: Application::default(),
                owner: Owner { uid: 1000, gid: 1000 },
                machine: format!("{side:?}"),
                ownership: Ownership::Stored,
                allows_others: false,
                allows_programs: true,
                start_timeout: Duration::from_secs(30),
                lease_timeout: None,
                call_timeout: None,
            };
            let client = machine.connect(machine.token.clone()).unwrap();
            Mount {
                kernel: machine.waiter.wait(StandIn::start(&client, config)).unwrap(),
                open_files: BTreeMap::new(),
            }
        });
        Mounts { waiter: machine.waiter.clone(), sides }
    }

    /// Fails if there is no answer. What a mount does after a call goes on during the next ones.
    pub(crate) fn take_step(&mut self, (side, call): Step) -> anyhow::Result<Result<Answer, Errno>> {
        if let Call::Flock(..) = call {
            self.waiter.wait(self.sides[side.other() as usize].kernel.release_unused_leases())?;
        }
        self.waiter.wait(async { anyhow::Ok(self.sides[side as usize].make_call(call).await) })
    }
}

impl Mount {
    async fn make_call(&mut self, call: Call) -> Result<Answer, Errno> {
        let kernel = &self.kernel;
        match call {
            Call::Read(fd, offset) => {
                let content = kernel.read_from(&self.open_files[&fd], offset as u64).await?;
                return Ok(Answer { content, ..Answer::default() });
            }
            Call::Inspect(path) => return self.inspect(path).await,
            Call::Open(fd, path, if_exists) => {
                let file = match if_exists {
                    IfExists::Keep => kernel.open(path).await?,
                    IfExists::Empty => kernel.open_truncated(path).await?,
                    IfExists::Fail => kernel.create(path).await?,
                };
                self.open_files.insert(fd, file);
            }
            Call::Write(fd, position, data) => self.write(fd, position, data).await?,
            Call::WriteAndSync(fd, position, data) => {
                self.write(fd, position, data).await?;
                kernel.sync(&self.open_files[&fd]).await?;
            }
            Call::CopyRange(source, target, span) => {
                let range = span.from as u64..(span.from + span.length) as u64;
                kernel
                    .copy(&self.open_files[&source], range, &self.open_files[&target], span.to as u64)
                    .await?
            }
            Call::Truncate(fd, size) => kernel.truncate(&self.open_files[&fd], size as u64).await?,
            Call::Fsync(fd) => kernel.sync(&self.open_files[&fd]).await?,
            Call::Flock(fd, sharing) => kernel.lock(&self.open_files[&fd], sharing).await?,
            Call::Close(fd) => kernel.close(self.open_files.remove(&fd).unwrap()).await?,
            Call::MakeFolder(path) => kernel.make_folder(path).await?,
            Call::MakeLink(path, target) => kernel.make_link(path, target.to_bytes()).await?,
            Call::MakeHardLink(from, to) => kernel.make_hard_link(from, to).await?,
            Call::Rename(from, to) => kernel.rename(from, to).await?,
            Call::Remove(path) => kernel.remove(path).await?,
            Call::ChangeMode(path, permissions) => kernel.change_mode(path, permissions).await?,
            Call::ChangeXattr(path, name, value) => {
                kernel.change_xattr(path, name, value.map(Data::to_bytes)).await?
            }
            Call::Pause => kernel.pass_time().await?,
        }
        Ok(Answer::default())
    }

    async fn write(&self, fd: Fd, position: Position, data: Data) -> Result<(), Errno> {
        let file = &self.open_files[&fd];
        match position {
            Position::At(offset) => self.kernel.write(file, offset as u64, data.to_bytes()).await,
            Position::End => self.kernel.append(file, data.to_bytes()).await,
        }
    }

    async fn inspect(&self, path: Path) -> Result<Answer, Errno> {
        let mode = self.kernel.stat(path).await?.mode;
        let kind = FileType::from_raw_mode(mode);
        let xattrs = self.kernel.read_xattrs(path).await?;
        let attributes = Attributes { kind, permissions: Mode::from_raw_mode(mode).bits(), xattrs };
        let mut answer = Answer { attributes: Some(attributes), ..Answer::default() };
        if !kind.is_dir() {
            answer.links = Some(self.kernel.count_names(path).await?.1);
        }
        match kind {
            FileType::Directory => {
                let children = self.kernel.list(path).await?;
                answer.names = children.into_iter().map(|child| (child.part, child.size.is_none())).collect();
            }
            FileType::Symlink => answer.content = self.kernel.read_link(path).await?,
            _ => answer.content = self.kernel.read(path).await?,
        }
        Ok(answer)
    }
}
