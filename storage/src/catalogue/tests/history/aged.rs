//! The thirty days of a new cluster, and what of them gives way on filling disks.

use HistorySelection::Deleted;
use gossamer_records::history::DAY_MS;
use gossamer_records::level;
use gossamer_records::setting::Setting;

use super::*;
use crate::catalogue::past::{AgedUndo, Differences, PastError};

fn found_at(level: u32) -> Store {
    Store::raised(v1::Raise { level, members: Vec::new(), founding: true })
}

/// Stores and deletes ten bytes, and lets a day pass. Returns the state in which the file existed.
fn spend_day(store: &mut Store, name: &str) -> u64 {
    let version = store.put(name, "0123456789");
    store.apply(MEMBER, remove(name));
    store.now_ms += DAY_MS;
    store.trim();
    version
}

fn list_deleted(store: &Store) -> Vec<String> {
    store.list(Deleted, None).into_iter().map(|entry| entry.file.unwrap().name).collect()
}

/// Does one step of the leader.
fn give_way(store: &mut Store, bytes: u64) {
    let aged = AgedUndo::find(&store.catalogue, Some(store.now_ms)).unwrap().unwrap();
    let commands = aged.plan_step(&store.catalogue, bytes).unwrap();
    store.batch(commands.into_iter().map(Change::ShortenUndo).map(history).map(own).collect());
}

/// Asks for everything, as a leader might whose view is outdated.
fn shorten_all(store: &mut Store, bucket: &str) {
    let all = v1::ShortenUndo { bucket: bucket.into(), upto: u64::MAX, records: u64::MAX };
    store.batch(vec![own(history(Change::ShortenUndo(all)))]);
}

fn set_keep(store: &mut Store, resets: bool) {
    let set = v1::SetSetting { key: "keep".into(), value: 30 * DAY_MS, resets, ..Default::default() };
    assert_eq!(store.apply(MEMBER, Kind::SetSetting(set)), Applied::Configured);
}

#[test]
fn thirty_days_only_in_clusters_that_were_founded_with_them() {
    let mut upgraded = found_at(4);
    let raise = v1::Raise { level: level::LONG_UNDO, ..Default::default() };
    upgraded.log.push(Entry { at: at(upgraded.index() + 1), payload: Payload::Raise(raise) });
    upgraded.catalogue.apply(upgraded.log.last().into_iter().cloned().collect()).unwrap();
    assert_eq!((upgraded.catalogue.level(), upgraded.catalogue.setting(Setting::Keep)), (5, 3 * DAY_MS));
    assert!(!upgraded.catalogue.keep_gives_way());

    let mut store = found_at(level::LONG_UNDO);
    spend_day(&mut store, "try/a");
    store.now_ms += 29 * DAY_MS;
    store.trim();
    assert_eq!(list_deleted(&store), ["try/a"]);
    store.now_ms += 1000;
    store.trim();
    assert_eq!(list_deleted(&store), [""; 0]);
}

#[test]
fn the_oldest_records_of_all_buckets_give_way_first() {
    let mut store = found_at(level::LONG_UNDO);
    let names = ["bee/1", "ant/2", "bee/3", "ant/4", "ant/5", "bee/6", "ant/7"];
    let states = names.map(|name| spend_day(&mut store, name));
    give_way(&mut store, 11);
    assert_eq!(list_deleted(&store), ["ant/4", "ant/5", "ant/7", "bee/3", "bee/6"]);
    let reach = store.catalogue.reach(store.now_ms).unwrap();
    assert_eq!(
        (reach.horizon_ms, reach.has_given_way, reach.shortened_buckets),
        (FOUNDED_MS + DAY_MS, true, 0)
    );

    // A rollback to a state that has lost a record would delete that file.
    let compare = |index, folder: &str| {
        let moment = v1::Moment { index, ..Default::default() };
        Differences::check(&store.catalogue.past(MEMBER).unwrap(), folder, &moment).map(drop)
    };
    assert!(matches!(compare(states[1], "ant/"), Err(PastError::BeforeHorizon { .. })));
    assert!(matches!(compare(states[1], ""), Err(PastError::BeforeHorizon { .. })));
    compare(states[2], "bee/").unwrap();

    give_way(&mut store, u64::MAX);
    ["ant", "bee"].into_iter().for_each(|bucket| shorten_all(&mut store, bucket));
    assert_eq!(list_deleted(&store), ["ant/5", "ant/7", "bee/6"], "the last three days stay");
    assert_eq!(AgedUndo::find(&store.catalogue, Some(store.now_ms)).unwrap(), None);
}

#[test]
fn a_chosen_period_and_a_snapshot_do_not_give_way() {
    let mut store = found_at(level::LONG_UNDO);
    let chosen = v1::SetBucket { bucket: "chosen".into(), keep_ms: Some(30 * DAY_MS), ..Default::default() };
    store.change(Change::SetBucket(chosen));
    store.put("try/seen", "1");
    store.change(snapshot("kept", "try/"));
    store.apply(MEMBER, remove("try/seen"));
    spend_day(&mut store, "chosen/a");
    spend_day(&mut store, "try/a");
    store.now_ms += 9 * DAY_MS;

    set_keep(&mut store, false);
    shorten_all(&mut store, "try");
    set_keep(&mut store, true);
    store.clocks_agree = false;
    shorten_all(&mut store, "try");
    assert_eq!(list_deleted(&store), ["chosen/a", "try/a", "try/seen"]);

    store.clocks_agree = true;
    ["try", "chosen"].into_iter().for_each(|bucket| shorten_all(&mut store, bucket));
    assert_eq!(list_deleted(&store), ["chosen/a", "try/seen"]);
}
