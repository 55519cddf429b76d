//! How much a laptop fetches, and how fast.

use std::fs;
use std::time::{Duration, Instant};

use super::laptop::found;
use super::repositories::{count_changes, read_log, start_hosts, work};
use crate::content::{self, MIB};
use crate::hosts::Hosts;

/// Returns the bytes that have crossed the loopback interface of this test.
fn count_traffic() -> usize {
    let table = fs::read_to_string("/proc/thread-self/net/dev").unwrap();
    let counters = table.lines().find_map(|line| line.trim().strip_prefix("lo:")).unwrap();
    counters.split_whitespace().next().unwrap().parse().unwrap()
}

#[test]
fn the_limit_is_saved_and_an_appended_line_costs_little() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.pair("family/docs/").ok();
    ben.pair("family/docs/ --limit-rate 4MiB").ok();
    let mut mail = content::bytes(1, 9 * MIB).to_vec();
    anna.write("mail", &mail);
    anna.sync();
    let began = Instant::now();
    ben.sync();
    assert!(began.elapsed() >= Duration::from_millis(1900), "{:?}", began.elapsed());
    assert_eq!(ben.status()["limit_rate"], 4 * MIB);
    ben.pair("--limit-rate 5").fails(2, "unit");
    ben.pair("--limit-rate none").ok();
    assert!(ben.status()["limit_rate"].is_null());

    mail.extend(b"one more line");
    anna.write("mail", &mail);
    anna.sync();
    let before = count_traffic();
    ben.sync();
    let moved = count_traffic() - before;
    assert!(fs::read(ben.path("mail")).unwrap() == mail);
    assert!(moved < MIB, "{moved}");
}

/// With a split index, a commit moves far less than the index has. Reading is still no change, even if git then writes a shared index.
#[test]
fn a_commit_with_a_split_index_costs_little() {
    let Some(hosts) = start_hosts() else { return };
    let (_admin, anna, ben) = found(&hosts);
    // A sparse checkout has these entries without their files.
    let stage_many = r#"id=$(git rev-parse HEAD:one); seq 40000 | sed "s/^/100644 $id\t/" | git update-index --index-info
        seq 40000 | git update-index --skip-worktree --stdin; git commit -qm many"#;
    let init = "git init -q -b main --template=; commit one";
    work(
        &anna,
        "code",
        &format!("{init}; {stage_many}; git config core.splitIndex true; git update-index --split-index"),
    );
    anna.sync();
    ben.sync();
    work(&ben, "code", "git status -s; git update-index --split-index");
    assert_eq!(count_changes(&ben.sync()), 0);

    // The new tree of 40,000 entries takes about 100 KiB.
    work(&anna, "code", "commit 0");
    let before = count_traffic();
    anna.sync();
    ben.sync();
    let moved = count_traffic() - before;
    assert!(moved < MIB, "{moved}");
    assert_eq!(
        (read_log(&ben, "code"), work(&ben, "code", "git status -s")),
        ("0 many one".into(), String::new())
    );

    // As an editor does, git keeps reading, and so touches the shared index.
    work(&ben, "code", "git rm -q --cached one; git update-index --split-index");
    for laptop in [&ben, &anna] {
        let poll = "for turn in $(seq 300); do [ ! -e ~/synced ] || break; git ls-files one; sleep 0.3; done";
        let sync = "code=0; gossamer pair ~/docs || code=$?; touch ~/synced; wait; exit $code";
        work(laptop, "code", &format!("({poll}) & {sync}"));
    }
    assert_eq!(work(&anna, "code", "git diff --cached --name-status"), "D\tone\n");
}
