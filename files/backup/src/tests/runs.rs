//! What a run writes, keeps and refuses.

use std::num::NonZeroU64;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use gossamer_proto::v1::{backup_change, history_change};

use super::*;

/// A run writes little more than what has changed, and the target shrinks again once old backups are gone.
#[test]
fn incremental_and_pruned() {
    let mut fixture = Fixture::with_files(1000);
    fixture.keep(Retention { last: 2, ..Retention::default() });
    let first = fixture.save();
    fixture.write(500);
    let second = fixture.save();
    assert!(second.written_bytes * 50 < first.written_bytes, "{}", second.written_bytes);
    assert_eq!((second.manifest.files, fixture.restore(&second.manifest).1.len()), (1000, 0));

    fs::write(fixture.root.join("packs/notes.tar"), "of the user").unwrap();
    (0..600).for_each(|number| fixture.write(number));
    fixture.save();
    assert!(fixture.check().is_sound(), "the second backup still has its packs");
    let (last, checked) = (fixture.save(), fixture.check());
    assert!(
        checked.is_sound() && checked.backups == 2 && checked.bytes < first.written_bytes * 11 / 10,
        "{checked:?}"
    );
    assert!(fixture.restore(&last.manifest).1.is_empty() && fixture.root.join("packs/notes.tar").exists());
}

/// Wherever a run has stopped, the target is sound, and the next run uses the packs that were complete.
#[test]
fn resumed() {
    let fixture = Fixture::with_files(50);
    let whole = fixture.save().written_bytes;
    for written in (0..8).rev() {
        let mut files = [fixture.list("packs"), fixture.list("backups"), fixture.list("spare")].concat();
        assert_eq!(files.len(), 8, "nothing stays of the last round: {files:?}");
        // A pack is written before its index.
        files[..6].chunks_mut(2).for_each(<[_]>::reverse);
        files[written..].iter().for_each(|file| fs::remove_file(fixture.root.join(file)).unwrap());
        fs::write(fixture.root.join(format!("{}.part", files[written])), "half").unwrap();
        assert!(fixture.check().is_sound(), "{written}");
        fixture.list("backups").iter().for_each(|file| fs::remove_file(fixture.root.join(file)).unwrap());
        let saved = fixture.save();
        assert_eq!((saved.written_bytes < whole / 4, saved.warnings), (written >= 2, vec![]), "{written}");
        assert!(fixture.restore(&saved.manifest).1.is_empty());
    }
}

#[test]
fn limited_rate() {
    let (fixture, began) = (Fixture::with_files(50), Instant::now());
    let saved = fixture
        .save_to(&fixture.open(fixture.key.clone(), Meter::limited(NonZeroU64::new(250_000))))
        .unwrap();
    assert!(began.elapsed().as_secs_f64() > 0.9 * saved.written_bytes as f64 / 250_000.0);
}

#[test]
fn one_of_several_jobs_gets_an_empty_target() {
    let fixture = Fixture::with_files(0);
    fs::remove_dir_all(&fixture.root).unwrap();
    let owners = [1, 2, 3, 4].map(|job: u8| Owner::new(&fixture.run.token, &[job], &fixture.key));
    let repository = fixture.repository();
    let claim = |owner: &Owner| repository.claim_unowned(owner).is_ok().then(|| owner.clone());
    let winners: Vec<Owner> = std::thread::scope(|scope| {
        let threads = owners.each_ref().map(|owner| scope.spawn(move || claim(owner)));
        threads.into_iter().filter_map(|thread| thread.join().unwrap()).collect()
    });
    assert!(matches!(repository.claim_unowned(&fixture.owner()), Err(Error::OtherJob)));
    assert_eq!(winners, [repository.owner().unwrap()]);
}

/// Each has its own error, and nothing is written.
#[test]
fn wrong_targets() {
    let mut fixture = Fixture::with_files(1);
    fixture.save();
    let before = fixture.list("packs");
    fixture.write(0);
    let stranger = fixture.open(Key::generate(), Meter::default());
    assert!(matches!(stranger.backups(), Err(Error::WrongKey)));
    assert!(matches!(
        stranger.predecessor(&Owner::new(&fixture.run.token, &[2], &stranger.key)),
        Err(Error::WrongKey)
    ));
    fixture.run.job = vec![2; 16].into();
    assert!(matches!(fixture.save_to(&fixture.repository()), Err(Error::OtherJob)));
    assert!(fixture.repository().predecessor(&fixture.owner()).unwrap().is_some());
    fixture.run.token = Token::draw("lab", &Kernel).unwrap();
    assert!(matches!(fixture.save_to(&fixture.repository()), Err(Error::OtherCluster(_))));
    fs::remove_file(fixture.root.join(Owner::FILE)).unwrap();
    assert!(matches!(fixture.repository().predecessor(&fixture.owner()), Err(Error::OtherCluster(_))));
    assert_eq!(fixture.list("packs"), before);
    fs::remove_dir_all(&fixture.root).unwrap();
    assert!(
        matches!(fixture.save_to(&fixture.repository()), Err(Error::Unmounted)) && !fixture.root.exists()
    );
}

/// A copy of the target in the cluster is harmless. If the cluster receives what is written to the target, the run fails.
#[test]
fn inside_the_cluster() {
    let fixture = Fixture::with_files(1);
    let node = &fixture.node;
    let put = |file: &str, data: Bytes| {
        let (name, blake3) = (format!("safe/lab/{file}"), Hash::join(&[Hash::of(&data)]));
        node.apply(Kind::Put(v1::PutSmall { name, data, blake3, ..Default::default() }));
    };
    put(Owner::FILE, fixture.owner().encode().into());
    fixture.save();

    let (root, is_over) = (&fixture.root, &AtomicBool::new(false));
    let saved = std::thread::scope(|scope| {
        scope.spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                let mut names = fs::read_dir(root)
                    .unwrap()
                    .map(|entry| entry.unwrap().file_name().into_string().unwrap());
                if let Some(probe) = names.find(|name| name.starts_with("probe") && !name.contains('.')) {
                    put(&probe, "x".into());
                    return;
                }
                std::thread::sleep(Duration::from_millis(10));
            }
        });
        let saved = fixture.save_to(&fixture.repository());
        is_over.store(true, Ordering::Relaxed);
        saved
    });
    assert!(matches!(saved, Err(Error::InsideCluster)));
    assert_eq!((fixture.list("backups").len(), fs::read_dir(root).unwrap().count()), (1, 5));
}

/// A snapshot comes back, also where a temporary one retains its records, and expires only when a person says so.
/// Undo does not come back, and an old operation is not executed again.
#[test]
fn snapshots_but_no_undo() {
    let mut fixture = Fixture::with_files(2);
    let change = |kind| Kind::History(v1::HistoryChange { kind: Some(kind) });
    for name in ["before", ""] {
        fixture.node.apply(change(history_change::Kind::AddSnapshot(v1::AddSnapshot {
            name: name.to_owned(),
            for_ms: 1000,
            ..Default::default()
        })));
    }
    let [of_snapshot, of_undo] = [(); 2].map(|()| {
        let old = Hash::of(&fixture.files["try/0000"]);
        fixture.write(0);
        old
    });
    let (node, _) = fixture.restore(&fixture.save().manifest);
    assert!(
        node.chunks.has(&of_snapshot).unwrap()
            && !node.chunks.has(&of_undo).unwrap()
            && node.chunks.missing_count() == 0
    );
    let expire_after = |kind| {
        node.apply(Kind::Backup(v1::BackupChange { kind: Some(kind), ..Default::default() }));
        for trim in node.catalogue.due_trims(Some(NOW_MS + 2000)).unwrap() {
            node.apply(change(trim));
        }
        node.catalogue.snapshots().unwrap()
    };
    let snapshots = expire_after(backup_change::Kind::RestoredMs(NOW_MS));
    assert_eq!((snapshots.len(), snapshots[0].retained.unwrap().records), (1, 1));
    let undo = |node: &Node| {
        node.catalogue.buckets("", 9).unwrap()[0].1.retained.unwrap().undo.unwrap_or_default().records
    };
    assert_eq!((undo(&fixture.node), undo(&node)), (1, 0));
    assert_eq!(expire_after(backup_change::Kind::Resume(true)), []);

    let operation = Some(v1::Operation {
        session: vec![1; 16].into(),
        sequence: 1,
        known_index: 2,
        ..Default::default()
    });
    let kind = Some(Kind::Remove(v1::Remove { name: "try/0000".to_owned(), ..Default::default() }));
    let batch = v1::Batch { commands: vec![v1::Command { operation, kind }], ..Default::default() };
    assert_eq!(node.append(Payload::Batch(batch)), [Applied::TooOld]);
}

/// The chunks that a hash list names are saved, too.
#[test]
fn hash_lists() {
    let fixture = Fixture::with_files(0);
    let put = |chunk: Bytes| {
        fixture.node.chunks.put(Hash::of(&chunk), &chunk, extents::Purpose::Upload).unwrap();
        Hash::of(&chunk)
    };
    let content = [vec![put(vec![7; 1 << 20].into()); 1024], vec![put("end".into())]].concat();
    let chunks = Hash::join(&[put(Hash::join(&content))]);
    fixture.node.append(Payload::Membership(v1::Membership::default()));
    let commit = v1::Commit {
        name: "try/large".to_owned(),
        size: (1 << 30) + 3,
        blake3: vec![0; 32].into(),
        chunks,
        depth: 1,
        sealed_under: fixture.node.catalogue.applied().at.map(Into::into),
        ..Default::default()
    };
    assert!(matches!(fixture.node.apply(Kind::Commit(commit)), Applied::Written { .. }));
    let saved = fixture.save();
    let (node, lost) = fixture.restore(&saved.manifest);
    assert!(
        lost.is_empty() && node.chunks.pin(&content).unwrap().is_empty() && saved.written_bytes < 2 << 20
    );
}
