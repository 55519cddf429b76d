//! Two laptops and a mount share a git repository and a SQLite database, while watches and the cluster are killed or frozen.
//!
//! `GOSSAMER_SEEDS=3..4` takes other seeds. A seed fixes the commands and faults, but not their timing.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use gossamer_testbed::lab::Process;
use gossamer_testbed::{Need, lacks};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::laptop::{Laptop, found};
use super::repositories::PRELUDE;
use crate::hosts::Hosts;

const ROUNDS: u32 = 6;
const ACTS: u32 = 6;
const MAX_SYNCS: u32 = 8;
const WATCH: &str = "gossamer pair docs --watch";
/// Checks all repositories and databases, and prints their subjects and rows. The first line is the branch.
const INSPECT: &str = r#"git rev-parse HEAD
    for repository in .git .git\ \(*; do
        [ -d "$repository" ] || continue
        git --git-dir "$repository" fsck --no-dangling >&2
        git --git-dir "$repository" log --all --format=%s
        git --git-dir "$repository" log -g --format=%s --ignore-missing refs/stash --
    done
    for database in ../books*.db; do
        [ "$(sqlite3 "$database" "pragma integrity_check")" = ok ]
        sqlite3 "$database" "select x from t"
    done"#;

struct Scenario<'a> {
    hosts: &'a Hosts,
    laptops: [Laptop<'a>; 2],
    /// `None` while the laptop is cut off.
    watches: [Option<Process>; 2],
    random: SmallRng,
    /// The commits, stashes and rows whose commands have succeeded.
    acknowledged: BTreeSet<String>,
}

impl Scenario<'_> {
    /// Users 0 and 1 have the laptops, and user 2 a mount.
    fn run_as(&self, user: usize, script: &str) -> crate::program::CommandResult {
        match self.laptops.get(user) {
            Some(laptop) => laptop.sh(&format!("{PRELUDE}; cd docs/code; {script}")),
            None => {
                let mount = "mkdir -p mnt; gossamer mount family/docs/ mnt --";
                self.laptops[0].sh(&format!("{mount} sh -ec '{PRELUDE}; cd mnt/code; {script}'"))
            }
        }
    }

    /// A command may fail, because `pair` holds git's locks for a moment, or because working files have arrived before their commit.
    fn work(&mut self, label: &str) {
        let user = self.random.random_range(0..5) / 2;
        let (command, must_survive) = match self.random.random_range(0..10) {
            0..3 => (format!("commit {label}"), true),
            3 => (format!("commit {label} && {{ git rebase -qf HEAD~ || git rebase --abort || :; }}"), true),
            4 => (
                format!("echo {label} >{label} && git add {label} && git stash push -qm {label} {label}"),
                true,
            ),
            5 => (format!("git gc -q {}", if user < 2 { "--prune=now" } else { "" }), false),
            6 => ("git status -s >/dev/null".to_owned(), false),
            _ => (
                format!(
                    "[ -e ../books.db ] && sqlite3 ../books.db \"insert into t values (char({}))\"",
                    spell(label)
                ),
                true,
            ),
        };
        let ran = self.run_as(user, &format!("[ ! -e .git/rebase-merge ] && {command} && echo done || :"));
        println!("user {user}: {command}: {:?} {:?}", ran.text(), ran.stderr);
        if must_survive && ran.text().ends_with("done\n") {
            self.acknowledged.insert(label.to_owned());
        }
    }

    /// The pause is often that after which a repository travels.
    fn inject_fault(&mut self) {
        sleep(Duration::from_millis(self.random.random_range(0..3500)));
        let laptop = self.random.random_range(0..2);
        let fault = self.random.random_range(0..10);
        println!("fault {fault}, laptop {laptop}");
        match fault {
            0..4 => {
                self.stop_watch(laptop);
                self.watches[laptop] = Some(self.laptops[laptop].spawn("pair", WATCH));
            }
            4 => self.stop_watch(laptop),
            5 => {
                self.hosts.process("h1").kill().unwrap();
                self.hosts.up("h1", &[]);
            }
            6 => {
                self.hosts.process("h1").pause().unwrap();
                sleep(Duration::from_secs(3));
                self.hosts.process("h1").resume().unwrap();
            }
            _ => {}
        }
    }

    fn stop_watch(&mut self, laptop: usize) {
        if let Some(watch) = self.watches[laptop].take() {
            assert!(watch.is_alive(), "{}", self.laptops[laptop].log());
            watch.kill().unwrap();
        }
    }

    /// Syncs until nothing changes. Each laptop is checked after each of its syncs, and the mount in the end.
    fn settle(&mut self) {
        (0..2).for_each(|laptop| self.stop_watch(laptop));
        let sync = |user: usize| {
            let ran = self.laptops[user].pair("--yes --json");
            let summary = ran.json().pop().unwrap_or_else(|| panic!("{}", ran.stderr));
            println!("laptop {user}: {summary}");
            self.run_as(user, INSPECT).ok();
            let counts = ["stored", "fetched", "moved", "deleted_here", "deleted_there", "new_conflicts"];
            counts.iter().all(|count| summary[count] == 0)
                && summary["unsynced"].as_array().unwrap().is_empty()
        };
        assert!((0..MAX_SYNCS).any(|_| [0, 1].map(sync) == [true; 2]), "the laptops do not come to rest");
        let found = [0, 1, 2].map(|user| self.run_as(user, INSPECT).ok().text());
        for text in &found {
            let words: BTreeSet<String> = text.split_whitespace().map(str::to_owned).collect();
            assert_eq!(self.acknowledged.difference(&words).next(), None, "{text}");
            assert_eq!(text.lines().next(), found[0].lines().next());
        }
    }
}

/// As numbers for SQLite's `char`, which need no quotes.
fn spell(label: &str) -> String {
    label.bytes().map(|byte| byte.to_string()).collect::<Vec<_>>().join(",")
}

/// Runs only with `GOSSAMER_LONG`.
#[test]
fn every_commit_and_row_survives() {
    if lacks(&[Need::LongRun, Need::Fuse, Need::Program("git"), Need::Program("sqlite3")]) {
        return;
    }
    let seeds = std::env::var("GOSSAMER_SEEDS").unwrap_or_else(|_| "0..3".to_owned());
    let (from, to) = seeds.split_once("..").unwrap();
    for seed in from.parse::<u64>().unwrap()..to.parse().unwrap() {
        let Some(hosts) = Hosts::on_loopback(3) else { return };
        let (_admin, anna, ben) = found(&hosts);
        anna.sh("mkdir -p docs/code; sqlite3 docs/books.db 'create table t(x)'").ok();
        let random = SmallRng::seed_from_u64(seed);
        let acknowledged = BTreeSet::new();
        let mut scenario =
            Scenario { hosts: &hosts, laptops: [anna, ben], watches: [None, None], random, acknowledged };
        scenario.run_as(0, "git init -q -b main --template=; commit first").ok();
        scenario.laptops.iter().for_each(|laptop| drop(laptop.sync()));
        for round in 0..ROUNDS {
            println!("seed {seed}, round {round}");
            scenario.watches = scenario.laptops.each_ref().map(|laptop| Some(laptop.spawn("pair", WATCH)));
            for act in 0..ACTS {
                scenario.work(&format!("work-{round}-{act}"));
                scenario.inject_fault();
            }
            scenario.settle();
        }
        println!("seed {seed}: {} commits, stashes and rows have survived", scenario.acknowledged.len());
        assert!(scenario.acknowledged.len() >= ROUNDS as usize, "most commands have failed");
    }
}
