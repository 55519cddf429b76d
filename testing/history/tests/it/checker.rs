//! Tests that the checker accepts linearizable histories and rejects others.

use gossamer_history::check::{Rejection, check, check_with_transactions};
use gossamer_history::{Call, Condition, Operation, Return};

fn operation(call: Call, outcome: Return, called_at: u64, returned_at: u64) -> Operation {
    Operation { name: "n".to_owned(), call, outcome, called_at, returned_at }
}

fn put(value: u64, version: u64, from: u64, to: u64) -> Operation {
    operation(Call::Put { value, condition: Condition::None }, Return::Written(version), from, to)
}

fn put_unknown(value: u64, from: u64) -> Operation {
    operation(Call::Put { value, condition: Condition::None }, Return::Unknown, from, from + 1)
}

fn put_if(value: u64, condition: Condition, outcome: Return, from: u64, to: u64) -> Operation {
    operation(Call::Put { value, condition }, outcome, from, to)
}

fn get(value: u64, version: u64, from: u64, to: u64) -> Operation {
    operation(Call::Get, Return::Found { version, value }, from, to)
}

fn get_nothing(from: u64, to: u64) -> Operation {
    operation(Call::Get, Return::Nothing, from, to)
}

fn delete(version: u64, from: u64, to: u64) -> Operation {
    operation(Call::Delete, Return::Removed(version), from, to)
}

/// Histories that a correct store may produce, including awkward ones, are accepted.
#[test]
fn good_histories_pass() {
    let good: Vec<(&str, Vec<Operation>)> = vec![
        ("one after the other", vec![put(1, 5, 0, 1), get(1, 5, 2, 3), put(2, 6, 4, 5), get(2, 6, 6, 7)]),
        ("a read beside a write sees either", vec![put(1, 5, 0, 10), get_nothing(1, 2), get(1, 5, 3, 4)]),
        ("an unknown write seen late", vec![put_unknown(1, 0), get_nothing(2, 3), get(1, 7, 10, 11)]),
        ("an unknown write never seen", vec![put_unknown(1, 0), put(2, 4, 2, 3), get(2, 4, 5, 6)]),
        (
            "an unknown write after a later write",
            vec![put_unknown(1, 0), put(2, 4, 2, 3), get(2, 4, 4, 5), get(1, 9, 6, 7)],
        ),
        (
            "one of two if-absent wins",
            vec![
                put_if(1, Condition::IfAbsent, Return::ConditionFailed, 0, 9),
                put_if(2, Condition::IfAbsent, Return::Written(3), 0, 9),
                get(2, 3, 10, 11),
            ],
        ),
        ("delete and put again", vec![put(1, 2, 0, 1), delete(2, 2, 3), get_nothing(4, 5), put(2, 8, 6, 7)]),
    ];
    for (what, history) in good {
        assert_eq!(check(&history), Ok(()), "{what}");
    }
}

/// Ten histories that no correct store produces are rejected.
#[test]
fn ten_bad_histories_are_rejected() {
    let bad: Vec<(&str, Vec<Operation>)> = vec![
        ("a stale read", vec![put(1, 5, 0, 1), put(2, 6, 2, 3), get(1, 5, 4, 5)]),
        ("a lost write", vec![put(1, 5, 0, 1), get_nothing(2, 3)]),
        ("a read of what nobody wrote", vec![put(1, 5, 0, 1), get(3, 5, 2, 3)]),
        ("a read of what comes later", vec![get(1, 5, 0, 1), put(1, 5, 2, 3)]),
        ("reads that go back", vec![put(1, 5, 0, 1), put(2, 6, 2, 20), get(2, 6, 3, 4), get(1, 5, 5, 6)]),
        (
            "two if-absent both win",
            vec![
                put_if(1, Condition::IfAbsent, Return::Written(3), 0, 9),
                put_if(2, Condition::IfAbsent, Return::Written(4), 0, 9),
            ],
        ),
        (
            "if-version over a version long gone",
            vec![
                put(1, 5, 0, 1),
                put(2, 6, 2, 3),
                put_if(3, Condition::IfVersion(5), Return::Written(7), 4, 5),
            ],
        ),
        ("a deleted file comes back", vec![put(1, 2, 0, 1), delete(2, 2, 3), get(1, 2, 4, 5)]),
        (
            "an unknown write applied twice",
            vec![put_unknown(1, 0), get(1, 4, 2, 3), put(2, 5, 4, 5), get(2, 5, 6, 7), get(1, 8, 8, 9)],
        ),
        (
            "a condition fails although it holds",
            vec![put(1, 5, 0, 1), put_if(2, Condition::IfVersion(5), Return::ConditionFailed, 2, 3)],
        ),
    ];
    assert_eq!(bad.len(), 10);
    for (what, history) in bad {
        assert_eq!(check(&history), Err(Rejection::NotLinearizable("n".to_owned())), "{what}");
    }
}

/// A history is also rejected if two puts have the same version, or if nothing succeeded.
#[test]
fn other_rejections() {
    let twice = [put(1, 5, 0, 1), put(2, 5, 2, 3)];
    assert_eq!(check(&twice), Err(Rejection::VersionTwice { name: "n".to_owned(), version: 5 }));
    assert_eq!(check(&[put_unknown(1, 0)]), Err(Rejection::Vacuous));
}

fn of(name: &str, operation: Operation) -> Operation {
    Operation { name: name.to_owned(), ..operation }
}

/// Each name alone has a linearization in all of these histories. Only the bad ones show half of a transaction.
#[test]
fn transactions_take_effect_at_one_instant() {
    let answered = || vec![of("a", put(1, 5, 0, 10)), of("b", put(2, 5, 0, 10))];
    let unanswered = || vec![of("a", put_unknown(1, 0)), of("b", put_unknown(2, 0))];
    let skewed = |own: &str, other: &str, version| {
        let require = operation(Call::Require(Condition::IfAbsent), Return::Committed, 0, 10);
        vec![of(own, put(version, version, 0, 10)), of(other, require)]
    };
    let moved = vec![of("a", operation(Call::Delete, Return::Committed, 2, 10)), of("b", put(2, 6, 2, 10))];
    let good = [
        (
            "first neither, then both",
            vec![answered()],
            vec![of("b", get_nothing(1, 2)), of("a", get(1, 5, 3, 4))],
        ),
        ("never applied", vec![unanswered()], vec![of("a", get_nothing(2, 3)), of("b", get_nothing(4, 5))]),
        ("applied late", vec![unanswered()], vec![of("a", get_nothing(2, 3)), of("b", get(2, 5, 4, 5))]),
        ("a condition that holds", vec![skewed("a", "b", 5)], vec![of("b", put(9, 6, 1, 2))]),
    ];
    let bad = [
        (
            "one before the other",
            vec![answered()],
            vec![of("a", get(1, 5, 1, 2)), of("b", get_nothing(3, 4))],
        ),
        ("applied in part", vec![unanswered()], vec![of("a", get(1, 5, 2, 3)), of("b", get_nothing(90, 91))]),
        ("each requires that the other is absent", vec![skewed("a", "b", 5), skewed("b", "a", 6)], vec![]),
        (
            "in neither place",
            vec![moved],
            vec![of("a", put(1, 5, 0, 1)), of("a", get_nothing(3, 4)), of("b", get_nothing(5, 6))],
        ),
    ];
    for (what, transactions, history) in good {
        assert_eq!(check_with_transactions(&history, &transactions), Ok(()), "{what}");
    }
    for (what, transactions, history) in bad {
        let rejection = Rejection::NotLinearizable("a and b".to_owned());
        assert_eq!(check_with_transactions(&history, &transactions), Err(rejection), "{what}");
        assert_eq!(check(&[history, transactions.concat()].concat()), Ok(()), "{what}");
    }
}
