//! The heartbeat interval that nodes are told to use.

use gossamer_proto::limits::{BEAT, CALM_AFTER, CALM_BEAT, SILENCE};
use gossamer_queue_server::queue::{Effect, Queue};
use tokio::time::Duration;

use crate::queues::Scenario;

/// When there have been no tasks for a while, nodes are told to send heartbeats rarely, and still count as alive. With the next task they
/// are told to send them often again, and a node that fails to do so soon counts as silent. The queues are idle only while heartbeats are
/// rare.
#[test]
fn calm() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.reader(2, 8);
    let interval = |effect| match effect {
        Effect::HeartbeatInterval { session, every } => (session, every),
        other => panic!("{other:?}"),
    };
    let told = |scenario: &mut Scenario| {
        scenario.queues.take_effects().into_iter().map(interval).collect::<Vec<_>>()
    };
    let often: &[(u64, &[u64])] = &[(1, &[]), (2, &[])];
    scenario.pass(CALM_AFTER, often);
    assert_eq!(told(&mut scenario), []);
    assert!(!scenario.queues.is_idle());
    scenario.pass(Duration::from_millis(20), often);
    assert_eq!(told(&mut scenario), [(1, CALM_BEAT), (2, CALM_BEAT)]);
    assert!(scenario.queues.is_idle());

    scenario.pass(CALM_BEAT, &[]);
    scenario.queues.note_request(scenario.now);
    scenario.submit(0, Queue::Read, &[]);
    assert!(!scenario.queues.is_idle());
    let mut effects = scenario.queues.take_effects();
    assert!(matches!(effects.pop(), Some(Effect::Assign { session: 1, .. })), "{effects:?}");
    let every = effects.into_iter().map(interval).collect::<Vec<_>>();
    assert_eq!(every, [(1, BEAT), (2, BEAT)]);
    scenario.pass(SILENCE + Duration::from_millis(20), &[(1, &[])]);
    scenario.queues.take_effects();
    scenario.submit(1, Queue::Read, &[]);
    scenario.submit(2, Queue::Read, &[]);
    let given: Vec<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(given, [1, 1]);
}
