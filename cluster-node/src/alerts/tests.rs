//! The decision when to send, in simulated time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gossamer_proto::health::{About, Concern, Finding, Findings, Identity, Severity};
use gossamer_proto::v1::{AlertSettings, SentAlert};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::board::{AlertState, ROUND_INTERVAL};
use super::ledger::{Ledger, Notice};
use super::message::list_concerns;
use super::time::{DAY, HOUR, MINUTE, Moment};
use super::watch::{BURST_MESSAGES, GATHER_TIME, HOLD_TIME, URGENT_BURST_MESSAGES, Watch};

const RECEIVER: u64 = 1;

/// Names that begin with `w` are warnings.
fn finding(name: &str) -> Finding {
    let severity = if name.starts_with('w') { Severity::Warning } else { Severity::Problem };
    let concern = Concern {
        about: About::Disk,
        severity,
        what: name.to_owned(),
        next: "mend it".to_owned(),
        identity: Identity::Words,
    };
    Finding { key: name.to_owned(), concern }
}

fn found(names: &[&str]) -> Findings {
    Findings { all: names.iter().copied().map(finding).collect(), ..Findings::default() }
}

/// A sender, and the messages that its receiver has accepted.
struct Run {
    watch: Watch,
    ledger: Ledger,
    now: Moment,
    muted: Vec<String>,
    is_receiver_up: bool,
    messages: Vec<Notice>,
}

impl Run {
    fn new() -> Run {
        let (watch, ledger) = Default::default();
        Run {
            watch,
            ledger,
            now: Moment::START,
            muted: Vec::new(),
            is_receiver_up: true,
            messages: Vec::new(),
        }
    }

    fn take_round(&mut self, findings: &Findings) -> Option<&Notice> {
        self.now = self.now.plus(ROUND_INTERVAL);
        self.ledger.tidy(&AlertSettings::default(), self.now);
        self.watch.observe(findings.clone(), &self.muted, &self.ledger, self.now);
        let notice =
            self.watch.decide(self.ledger.told(RECEIVER), self.now).filter(|_| self.is_receiver_up)?;
        self.ledger.told(RECEIVER).note_message(&notice, &findings.unheard, self.now);
        self.messages.push(notice);
        self.messages.last()
    }

    /// Returns the messages of this time: `+new -over =lasting`.
    fn pass(&mut self, time: Duration, findings: &Findings) -> Vec<String> {
        let abbreviate = |notice: &Notice| {
            let new = notice.new.iter().map(|finding| format!("+{}", finding.key));
            let over = notice.over.keys().map(|key| format!("-{key}"));
            let lasting = notice.lasting.iter().map(|finding| format!("={}", finding.key));
            new.chain(over).chain(lasting).collect::<Vec<_>>().join(" ")
        };
        let rounds = time.as_secs() / ROUND_INTERVAL.as_secs();
        (0..rounds).filter_map(|_| self.take_round(findings).map(abbreviate)).collect()
    }

    /// A node that has just started takes over.
    fn change_sender(&mut self) {
        let mut ledger = Ledger::default();
        ledger.merge(self.ledger.export(self.now), self.now);
        (self.watch, self.ledger) = (Watch::default(), ledger);
    }
}

const NONE: [&str; 0] = [];

/// One fault with two concerns: a message after a minute, one a day, and one at the end. A new sender repeats nothing.
#[test]
fn begins_lasts_and_ends() {
    let mut run = Run::new();
    assert_eq!(run.pass(MINUTE - ROUND_INTERVAL, &found(&["blip"])), NONE);
    assert_eq!(run.pass(HOUR, &found(&[])), NONE);
    assert_eq!(run.pass(ROUND_INTERVAL * 2, &found(&["a"])), NONE);
    assert_eq!(run.pass(MINUTE, &found(&["a", "b"])), NONE);
    assert_eq!(run.pass(ROUND_INTERVAL, &found(&["a", "b"])), ["+a +b"]);
    run.change_sender();
    assert_eq!(run.pass(DAY - MINUTE, &found(&["a", "b"])), NONE);
    assert_eq!(run.pass(DAY + HOUR, &found(&["a", "b"])), ["=a =b", "=a =b"]);
    run.change_sender();
    assert_eq!(run.pass(MINUTE + ROUND_INTERVAL, &found(&[])), ["-a -b"]);
    assert_eq!(run.pass(DAY * 2, &found(&[])), NONE);
    assert!(run.ledger.told(RECEIVER).concerns.is_empty());
}

/// The disk of a machine is not mended by that machine's silence, nor anything by an outage.
#[test]
fn unseen_is_not_over() {
    let mut run = Run::new();
    assert_eq!(run.pass(HOUR, &found(&["disk"])), ["+disk"]);
    assert_eq!(run.pass(HOUR, &Findings { is_partial: true, ..found(&[]) }), NONE);
    let without_third = |names| Findings { unheard: BTreeSet::from([3]), ..found(names) };
    assert_eq!(run.pass(HOUR, &without_third(&["other"])), ["+other"]);
    run.change_sender();
    assert_eq!(run.pass(HOUR, &without_third(&[])), ["-other"]);
    assert_eq!(run.pass(HOUR, &found(&[])), ["-disk"]);
}

/// A mute holds until the words change. A warning that becomes a problem is told again.
#[test]
fn muted_and_graver() {
    let mut run = Run::new();
    let mut findings = found(&["w"]);
    assert_eq!(run.pass(HOUR, &findings), ["+w"]);
    run.muted = vec!["w".to_owned()];
    assert_eq!(run.pass(DAY * 2, &findings), NONE);
    assert_eq!(run.watch.find_lapsed_mute(), None);
    findings.all[0].concern.what = "w, with another figure".to_owned();
    assert_eq!(run.pass(HOUR, &findings), ["=w"]);
    assert_eq!(run.watch.find_lapsed_mute(), run.muted.first());
    findings.all[0].concern.severity = Severity::Problem;
    assert_eq!(run.pass(HOUR, &findings), ["+w"]);
}

/// Concerns flap at random paces while senders change and the receiver fails. Each message is true and tells news, none of the concerns
/// makes a flood, and in the end the receiver knows how things are.
#[test]
fn flapping_makes_no_flood() {
    const NAMES: [&str; 3] = ["a", "b", "w"];
    const DAYS: u32 = 2;
    // Each waits for a quiet time, and from the fifth on for six hours.
    const MAX_EPISODES: usize = 5 + 4 * DAYS as usize;
    let mut most = 0;
    for seed in 0..40 {
        let (mut random, mut run) = (SmallRng::seed_from_u64(seed), Run::new());
        let mut draw_pace = || 0.5_f64.powi(random.random_range(1..11));
        let paces = NAMES.map(|_| [draw_pace(), draw_pace()]);
        let (mut present, mut believed) = (BTreeSet::new(), BTreeSet::new());
        let mut episodes = BTreeMap::<String, usize>::new();
        // For how long each has lasted in all since the receiver heard of its end, and when it was last there.
        let (mut lasted, mut seen) = (BTreeMap::<String, Duration>::new(), BTreeMap::new());
        let flapping_ends = run.now.plus(DAY * DAYS);
        while run.now < flapping_ends.plus(HOUR * 8) {
            let is_flapping = run.now < flapping_ends;
            for (name, pace) in NAMES.iter().zip(paces) {
                if is_flapping
                    && random.random_bool(pace[usize::from(present.contains(*name))])
                    && !present.remove(*name)
                {
                    present.insert((*name).to_owned());
                }
            }
            run.is_receiver_up = !is_flapping || run.is_receiver_up != random.random_bool(0.002);
            if is_flapping && random.random_bool(0.0005) {
                run.change_sender();
            }
            for name in &present {
                *lasted.entry(name.clone()).or_default() += ROUND_INTERVAL;
                seen.insert(name.clone(), run.now);
            }
            let (before, findings) = (run.now, found(&Vec::from_iter(present.iter().map(String::as_str))));
            let Some(notice) = run.take_round(&findings) else { continue };
            for Finding { key, .. } in &notice.new {
                assert!(
                    present.contains(key) && lasted[key] >= HOLD_TIME,
                    "seed {seed}: {key} is told too early"
                );
                assert!(believed.insert(key.clone()), "seed {seed}: {key} is told twice");
                *episodes.entry(key.clone()).or_default() += 1;
            }
            for key in notice.over.keys() {
                assert!(before.since(seen[key]) >= HOLD_TIME, "seed {seed}: {key} is not over");
                assert!(believed.remove(key), "seed {seed}: {key} was never told");
                lasted.remove(key);
            }
        }
        assert_eq!(believed, present, "seed {seed}");
        let reminders = run.messages.iter().filter(|notice| notice.new.is_empty() && notice.over.is_empty());
        assert!(reminders.count() <= DAYS as usize, "seed {seed}");
        most = episodes.into_values().fold(most, usize::max);
        assert!(most <= MAX_EPISODES, "seed {seed}: {most}");
    }
    assert!(most >= 5, "nothing has flapped");
}

/// A machine that is back for a moment every half minute is told of, once.
#[test]
fn mostly_there() {
    let mut run = Run::new();
    for _ in 0..100 {
        run.pass(ROUND_INTERVAL * 5, &found(&["a"]));
        run.pass(ROUND_INTERVAL, &found(&[]));
    }
    assert_eq!(run.messages.len(), 1);
}

/// Ever new warnings use up their burst, and still hold back no problem. Ever new problems have a limit, too.
#[test]
fn ever_new_concerns() {
    let mut run = Run::new();
    let flood = |run: &mut Run, prefix: &str| {
        for number in 0..120 {
            run.pass(MINUTE * 2, &found(&[&format!("{prefix}{number}")]));
        }
    };
    flood(&mut run, "w");
    assert!((BURST_MESSAGES..=BURST_MESSAGES + 4).contains(&(run.messages.len() as u32)));
    assert!(
        run.pass(HOLD_TIME + GATHER_TIME, &found(&["a"])).iter().any(|message| message.starts_with("+a"))
    );
    flood(&mut run, "p");
    assert!(run.messages.len() as u32 <= URGENT_BURST_MESSAGES + 8);
    let long = Notice { new: vec![finding(&"x".repeat(400)); 64], ..Notice::default() };
    assert!(list_concerns(&long).len() < 3600 && list_concerns(&long).contains("and 56 more"));
}

/// Each side of a cut gets a sender, and afterwards one of them knows what both have told. A node that starts does not take the turn.
#[tokio::test(start_paused = true)]
async fn turns() {
    let boards = [1, 2, 3].map(|_| AlertState::new(MINUTE));
    let claim = |id: u64, others: &[u64]| {
        let board = &boards[id as usize - 1];
        let answers = |claim| {
            others.iter().map(|other| boards[*other as usize - 1].hear_claim(Clone::clone(&claim))).collect()
        };
        board.make_claim(id).is_some_and(|claim| board.hear_answers(id, answers(claim)))
    };
    assert!(!claim(2, &[1, 3]));
    tokio::time::advance(boards[0].lease).await;
    assert_eq!([claim(2, &[1, 3]), claim(1, &[2, 3]), claim(3, &[1, 2])], [true, false, false]);

    tokio::time::advance(boards[0].lease).await;
    assert_eq!([claim(1, &[]), claim(2, &[3]), claim(3, &[2])], [true, true, false]);
    for (board, name) in boards.iter().zip(["a", "b"]) {
        let notice = Notice { new: vec![finding(name)], ..Notice::default() };
        board.ledger().told(RECEIVER).note_message(&notice, &BTreeSet::new(), board.clock.now());
    }
    assert_eq!([claim(2, &[1, 3]), claim(1, &[2, 3]), claim(2, &[1, 3])], [false, true, false]);
    assert!(boards.iter().all(|board| board.ledger().open_entries().count() == 2));

    // The first and the third do not reach each other, but the second tells of the sender.
    tokio::time::advance(boards[0].lease).await;
    assert_eq!([claim(1, &[2]), claim(3, &[2])], [true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_starts_learns_the_newest_messages() {
    let [sender, restarted] = [1, 2].map(|_| AlertState::new(MINUTE));
    for unix_ms in 1..=60 {
        sender.note_sent(SentAlert { unix_ms, receiver: "phone".to_owned(), title: "a disk".to_owned() });
    }
    tokio::time::advance(sender.lease).await;
    for _ in 0..2 {
        let answer = restarted.hear_claim(sender.make_claim(1).unwrap());
        sender.hear_answers(1, vec![answer]);
    }
    for board in [sender, restarted] {
        assert!(board.list_sent().iter().map(|sent| sent.unix_ms).eq((11..=60).rev()));
    }
}
