//! Folders that move in steps.

use gossamer_records::level;
use gossamer_records::v1::{MountRefusal, mount_change::Kind as Mount};

use super::hard_links::{check, link, rewrite};
use super::mounts::mount;
use super::*;
use crate::catalogue::past::{Differences, PastError};
use crate::kv::backend::BackendError;

const FROM: &str = "try/parent/from/";
const TO: &str = "try/target-that-is-longer/";
/// With their long names, so many files are too much for one entry.
const FILES: usize = 2200;
const SESSION: u64 = 1;

/// A store with a large folder, and the command with which the mount of the key `mover` moves it.
struct Scene {
    store: Store,
    request: v1::Command,
}

impl Scene {
    fn new() -> Self {
        Scene::at_level(level::STEPPED_MOVES)
    }

    fn at_level(level: u32) -> Self {
        let mut store = Store::raised(v1::Raise { level, members: Vec::new(), founding: true });
        let puts =
            (0..FILES).map(|number| own(Kind::Put(put(&file_in(FROM, number), &number.to_le_bytes()))));
        store.batch(puts.collect());
        let by = store.add_key("mover", "try/", Rights::READ | Rights::WRITE);
        store.apply(
            by,
            mount(Mount::Begin(v1::MountSession {
                id: SESSION,
                folder: "try/".into(),
                ..Default::default()
            })),
        );
        let operation = Some(v1::Operation { by, mount: SESSION, ..operation(2, 1, store.index()) });
        Scene { store, request: v1::Command { operation, kind: Some(move_of(FROM, TO)) } }
    }

    fn ask(&mut self) -> Applied {
        self.store.batch(vec![self.request.clone()]).remove(0)
    }

    /// Does what the leader would. `None` if no move is under way.
    fn step(&mut self) -> Option<Applied> {
        let id = self.store.catalogue.moves().under_way().first()?.id;
        Some(self.store.batch(vec![own(mount(Mount::ContinueMove(id)))]).remove(0))
    }

    fn step_into_the_middle(&mut self) {
        assert!(matches!(self.ask(), Applied::Moving { .. }));
        while self.count(TO) == 0 {
            assert_eq!(self.step(), Some(Applied::Configured));
        }
        assert!(self.count(FROM) > 0);
    }

    fn finish(&mut self) {
        while let Some(applied) = self.step() {
            assert_eq!(applied, Applied::Configured);
        }
    }

    fn count(&self, folder: &str) -> usize {
        self.store.catalogue.list(folder, "", 2 * FILES).unwrap().0.len()
    }

    fn compare_with(&self, index: u64, folder: &str) -> Result<Vec<v1::ListedVersion>, PastError> {
        let past = self.store.catalogue.past(MEMBER)?;
        let differences = Differences::check(&past, folder, &v1::Moment { index, ..Default::default() })?;
        let after = |list: &v1::ListHistory| list.after.clone().unwrap_or_default().name;
        Ok(pages(v1::ListHistory::default(), |list| differences.list(&after(list)).unwrap()))
    }
}

fn file_in(folder: &str, number: usize) -> String {
    format!("{folder}{}/{number:04}{}", number % 3, "x".repeat(900))
}

fn move_of(from: &str, to: &str) -> Kind {
    mount(Mount::MoveFolder(v1::MoveFolder {
        from: from.into(),
        to: to.into(),
        if_absent: false,
        may_take_steps: true,
    }))
}

pub(super) fn restart(store: &mut Store) {
    store.catalogue = fake::catalogue(&store.backend).0;
}

pub(super) fn install_snapshot(store: &mut Store) {
    let backend: Arc<dyn Backend> = Arc::new(Memory::default());
    let catalogue = fake::catalogue(&backend).0;
    let rows = fake::rows(&store.backend, "a", "{").into_iter().map(Ok::<_, BackendError>);
    catalogue.replace(store.catalogue.applied(), store.catalogue.digest(), rows).unwrap();
    (store.backend, store.catalogue) = (backend, catalogue);
}

pub(super) fn restore_backup(store: &mut Store) {
    let mut rows = Vec::new();
    let save = |row| {
        rows.push(Ok::<_, BackendError>(row));
        Ok::<_, BackendError>(())
    };
    let saved = store.catalogue.export(save).unwrap();
    let moment = v1::Moment { index: saved.at.index, unix_ms: store.now_ms, snapshot: 0 };
    store.catalogue.import(moment, saved.at, rows.into_iter()).unwrap();
    store.batch(store.catalogue.end_of_mounts().into_iter().map(own).collect());
}

fn end_session(store: &mut Store) {
    store.batch(vec![own(mount(Mount::End(SESSION)))]);
}

fn end_key(store: &mut Store) {
    store.batch(vec![own(Kind::EndKey(v1::EndKey { name: "mover".into(), number: 0 }))]);
}

/// Whatever happens before each step, the move ends as a small one does, and its request gets the result.
#[test]
fn nothing_leaves_a_move_half_done() {
    let disturbances: [fn(&mut Store); 6] =
        [|_| (), restart, install_snapshot, restore_backup, end_session, end_key];
    let mut digests = Vec::new();
    for disturb in disturbances {
        let mut scene = Scene::new();
        let before = scene.store.catalogue.list(FROM, "", FILES).unwrap().0;
        let mut steps = 0;
        let result = loop {
            match scene.ask() {
                Applied::Moving { .. } => disturb(&mut scene.store),
                result => break result,
            }
            assert_eq!(scene.step(), Some(Applied::Configured));
            assert_eq!(scene.count(FROM) + scene.count(TO), FILES);
            steps += 1;
        };
        assert!(steps > 5, "{steps}");
        assert_eq!(result, Applied::Written { version: scene.store.index() - 1, modified_ms: FOUNDED_MS });
        assert_eq!(scene.count(FROM), 0);
        for old in before {
            let record = scene.store.catalogue.file(&old.name.replace(FROM, TO)).unwrap().unwrap();
            let inode = gossamer_records::mount::inode(&old.name, old.version, old.posix);
            assert_eq!(
                (record.blake3, record.posix.unwrap().inode, &*record.by),
                (old.blake3, inode, "mover")
            );
        }
        let has_key = scene.store.catalogue.access().unwrap().clients.keys.len() == 1;
        assert_eq!(scene.store.catalogue.file("try/parent/").unwrap().is_some(), has_key);
        digests.push(scene.store.catalogue.digest());
    }
    assert_eq!(digests[1..3], [digests[0]; 2]);
}

/// Nothing that waits is remembered, so the same operation succeeds afterwards.
#[test]
fn others_wait_for_the_end() {
    let lease = v1::MountLease { name: "try/".into(), inode: 0 };
    let copy = |from: &str, to: &str| {
        Kind::CopyFile(v1::CopyFile { from: from.into(), to: to.into(), ..Default::default() })
    };
    let waiting = [
        Kind::Put(put(&format!("{FROM}0"), b"")),
        Kind::Put(put(TO.trim_end_matches('/'), b"")),
        remove(&file_in(TO, 0)),
        remove("try/parent/"),
        copy(&file_in(TO, 1), "try/copy"),
        move_of("try/parent/", "try/other/"),
        history(snapshot("all", "")),
        mount(Mount::Acquire(lease)),
    ];
    let mut scene = Scene::new();
    let operation = scene.request.operation.clone().unwrap();
    let commands = (2..).zip(waiting).map(|(sequence, kind)| {
        let (by, mount) = if matches!(kind, Kind::Mount(_)) { (operation.by, SESSION) } else { (MEMBER, 0) };
        v1::Command {
            operation: Some(v1::Operation { sequence, by, mount, ..operation.clone() }),
            kind: Some(kind),
        }
    });
    let commands: Vec<_> = commands.collect();
    while matches!(scene.ask(), Applied::Moving { .. }) {
        for command in &commands {
            let applied = scene.store.batch(vec![command.clone()]).remove(0);
            assert!(matches!(applied, Applied::AwaitsMove { .. }), "{command:?}: {applied:?}");
        }
        scene.store.put("try/parent/from-elsewhere", "a");
        scene.store.put("try/parent/", "");
        let name = format!("s{}", scene.store.index());
        assert!(matches!(scene.store.change(snapshot(&name, "try/else/")), Applied::SnapshotAdded(_)));
        scene.step();
    }
    for command in commands {
        let applied = scene.store.batch(vec![command]).remove(0);
        let is_done = matches!(applied, Applied::SnapshotAdded(_) | Applied::Configured);
        assert!(is_done || applied.has_changed_file(), "{applied:?}");
    }
}

#[test]
fn refusals_come_before_the_first_name_moves() {
    let mut scene = Scene::new();
    let released = v1::MoveFolder { from: FROM.into(), to: TO.into(), ..Default::default() };
    assert_eq!(
        scene.store.apply(MEMBER, mount(Mount::MoveFolder(released))),
        MountRefusal::CannotMove.into()
    );

    scene.store.put(&format!("{FROM}{}", "z".repeat(1024 - FROM.len())), "last");
    assert!(matches!(scene.ask(), Applied::Moving { .. }));
    scene.finish();
    assert_eq!(scene.ask(), MountRefusal::NameTooLong.into());
    assert_eq!((scene.count(FROM), scene.count(TO)), (FILES + 1, 0));
    assert_eq!(fake::rows(&scene.store.backend, "gv", "gw"), []);
}

/// Each moved file leaves an S3 version. Once the names are checked, a lower quota does not stop the move.
#[test]
fn a_quota_is_asked_before_the_first_name_moves() {
    let limit = |scene: &mut Scene, files: usize| quotas::limit(&mut scene.store, None, Some(files as u64));
    let mut scene = Scene::new();
    scene.store.change(Change::SetBucket(v1::SetBucket {
        versioning: Some(v1::Versioning::Enabled.into()),
        ..bucket()
    }));
    limit(&mut scene, 2 * FILES - 1);
    assert!(matches!(scene.ask(), Applied::Moving { .. }));
    scene.finish();
    assert_eq!((scene.ask(), scene.count(TO)), (MountRefusal::OverQuota.into(), 0));

    limit(&mut scene, 2 * FILES);
    scene.request.operation.iter_mut().for_each(|operation| operation.sequence += 1);
    scene.step_into_the_middle();
    limit(&mut scene, 1);
    scene.finish();
    assert_eq!(scene.count(TO), FILES);
    quotas::check_counts(&scene.store);
}

/// New versions get their retention from the agreed time.
#[test]
fn a_locking_bucket_holds_a_move_up() {
    let mut scene = Scene::new();
    let locking =
        v1::DefaultRetention { mode: v1::LockMode::Governance.into(), days: 1, ..Default::default() };
    let versioning = Some(v1::Versioning::Enabled.into());
    scene.store.change(Change::SetBucket(v1::SetBucket { versioning, locking: Some(locking), ..bucket() }));
    scene.store.clocks_agree = false;
    assert_eq!((scene.ask(), scene.step()), (Applied::NoAgreedTime, None));
    scene.store.clocks_agree = true;
    scene.step_into_the_middle();
    scene.store.clocks_agree = false;
    let moved = scene.count(TO);
    assert_eq!((scene.step(), scene.count(TO)), (Some(Applied::NoAgreedTime), moved));
    scene.store.clocks_agree = true;
    scene.finish();
    assert_eq!((scene.count(FROM), scene.count(TO)), (0, FILES));
}

#[test]
fn a_rollback_takes_back_all_of_a_move_or_nothing() {
    let mut scene = Scene::new();
    scene.step_into_the_middle();
    let middle = scene.store.index();
    scene.finish();
    let end = scene.store.index();
    let Err(PastError::HalfMoved(before)) = scene.compare_with(middle, "try/") else { panic!("a half") };
    assert_eq!(scene.compare_with(middle, "try/else/").unwrap(), []);
    assert_eq!(scene.compare_with(end, "try/").unwrap(), []);
    let differences = scene.compare_with(before, "try/").unwrap();
    let (restored, removed): (Vec<_>, Vec<_>) =
        differences.iter().partition(|entry| entry.current_version == 0);
    // The folder that it has left has got a record.
    assert_eq!((restored.len(), removed.len()), (FILES, FILES + 1));
}

#[test]
fn names_are_followed_through_several_moves() {
    let mut scene = Scene::new();
    let first = scene.store.index();
    scene.ask();
    scene.finish();
    let second = scene.store.index();
    scene.store.apply(MEMBER, move_of(TO, "try/third/"));
    scene.finish();
    let moves = scene.store.catalogue.moves();
    assert_eq!(moves.follow(&file_in(FROM, 0), first), Some(file_in("try/third/", 0)));
    assert_eq!(moves.follow(&file_in(FROM, 0), second), None);
    assert!(moves.has_moved_since(second, "try/") && !moves.has_moved_since(second, "try/parent/"));
}

/// As in a small move, folders keep their times, and only the two parents get new ones.
#[test]
fn folders_keep_their_times() {
    let mut scene = Scene::new();
    for name in ["1/", "1/new", "2/deep/new", "new"] {
        scene.store.now_ms += 1000;
        scene.store.put(&format!("{FROM}{name}"), "");
    }
    let time_of = |scene: &Scene, folder: &str| {
        let time = scene.store.catalogue.folder_time(folder).unwrap()?;
        assert!(time.index >= scene.store.catalogue.file(folder).unwrap().unwrap_or_default().version);
        Some(time.unix_ms)
    };
    let times_in = |scene: &Scene, top: &str| {
        ["", "0/", "1/", "2/", "2/deep/"].map(|folder| time_of(scene, &format!("{top}{folder}")))
    };
    let before = times_in(&scene, FROM);
    scene.store.now_ms += 1000;
    scene.ask();
    scene.finish();
    assert!(before.iter().all(Option::is_some));
    assert_eq!((times_in(&scene, TO), times_in(&scene, FROM)), (before, [None; 5]));
    assert_eq!(["try/", "try/parent/"].map(|parent| time_of(&scene, parent)), [Some(scene.store.now_ms); 2]);
}

/// A file has names that move in different steps, and one that stays. It can be written under none of them meanwhile.
#[test]
fn hard_links_stay_linked() {
    let mut scene = Scene::new();
    for name in [format!("{FROM}last"), "try/stays".to_owned()] {
        assert!(link(&mut scene.store, MEMBER, &file_in(FROM, 0), &name).has_changed_file());
    }
    scene.step_into_the_middle();
    assert_eq!(check(&scene.store), [[format!("{FROM}last"), "try/stays".to_owned(), file_in(TO, 0)]]);
    let write = rewrite(&scene.store, "try/stays", "new");
    assert!(matches!(scene.store.apply(MEMBER, write.clone()), Applied::AwaitsMove { .. }));
    scene.finish();
    assert!(scene.store.apply(MEMBER, write).has_changed_file());
    assert_eq!(check(&scene.store), [["try/stays".to_owned(), file_in(TO, 0), format!("{TO}last")]]);
}

/// Neither a change nor a condition sees half of a move.
#[test]
fn transactions_wait_for_the_end() {
    use super::transactions::{Parts, of_changes};
    let mut scene = Scene::at_level(level::TRANSACTIONS);
    scene.step_into_the_middle();
    let beside = || of_changes([Kind::Put(put("try/beside", b""))]);
    let waiting = [
        of_changes([Kind::Put(put("try/beside", b"")), remove(&file_in(TO, 0))]),
        beside().with_version(&file_in(FROM, 0), None),
        beside().with_folder("try/parent/", &[]),
    ];
    for transaction in &waiting {
        let cause = match scene.store.apply(MEMBER, Kind::Transaction(transaction.clone())) {
            Applied::PartRefused(part) => part.cause,
            other => other,
        };
        assert!(matches!(cause, Applied::AwaitsMove { .. }), "{cause:?}");
        assert_eq!(scene.store.record("try/beside").version, 0);
    }
    scene.finish();
    let [first, ..] = waiting;
    assert!(matches!(scene.store.apply(MEMBER, Kind::Transaction(first)), Applied::Transacted { .. }));
}
