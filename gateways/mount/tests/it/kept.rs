//! Scripts that show a former fault.

use crate::script::Script;
use crate::start_machine;
use crate::step::Call::*;
use crate::step::IfExists::*;
use crate::step::Position::*;
use crate::step::Side::*;
use crate::step::{Data, Fd, Step};

fn check_steps(steps: &[Step]) {
    let script = Script::of_steps(steps);
    script.run(&start_machine()).unwrap_or_else(|failure| panic!("{script}{failure}"));
}

#[test]
fn an_append_after_another_write_overwrites_nothing() {
    check_steps(&[
        (Left, Open(Fd(0), "a", Keep)),
        (Right, Open(Fd(0), "a", Keep)),
        (Right, WriteAndSync(Fd(0), End, Data { first: 10, length: 5 })),
        (Left, Write(Fd(0), At(0), Data { first: 20, length: 1 })),
        (Left, WriteAndSync(Fd(0), End, Data { first: 30, length: 2 })),
        (Right, Inspect("a")),
    ]);
}

/// Left's write equals its base in all but one byte. But the base is outdated, so none of its bytes may be left out.
#[test]
fn the_later_write_of_a_page_wins_whole() {
    check_steps(&[
        (Left, Open(Fd(0), "a", Keep)),
        (Left, WriteAndSync(Fd(0), At(0), Data { first: 1, length: 100_000 })),
        (Right, Open(Fd(0), "a", Keep)),
        (Right, WriteAndSync(Fd(0), At(1000), Data { first: 9, length: 100 })),
        (Left, Write(Fd(0), At(0), Data { first: 1, length: 8192 })),
        (Left, Write(Fd(0), At(5000), Data { first: 7, length: 1 })),
        (Left, Fsync(Fd(0))),
        (Right, Inspect("a")),
    ]);
}

#[test]
fn an_append_before_another_change_overwrites_nothing() {
    for change in [Write(Fd(0), At(0), Data { first: 30, length: 1 }), Truncate(Fd(0), 6)] {
        check_steps(&[
            (Left, Open(Fd(0), "a", Keep)),
            (Right, Open(Fd(0), "a", Keep)),
            (Right, WriteAndSync(Fd(0), End, Data { first: 10, length: 5 })),
            (Left, Write(Fd(0), End, Data { first: 20, length: 2 })),
            (Left, change),
            (Left, Fsync(Fd(0))),
            (Right, Inspect("a")),
        ]);
    }
}

#[test]
fn a_file_outlives_its_first_name_and_the_last_link() {
    check_steps(&[
        (Left, Open(Fd(0), "a", Fail)),
        (Left, WriteAndSync(Fd(0), End, Data { first: 10, length: 5 })),
        (Left, Close(Fd(0))),
        (Right, MakeHardLink("a", "c")),
        (Left, MakeHardLink("a", "b")),
        (Left, Remove("a")),
        (Right, Remove("b")),
        (Left, Inspect("c")),
    ]);
}

#[test]
fn an_open_file_outlives_the_name_under_which_it_was_opened() {
    for remover in [Left, Right] {
        check_steps(&[
            (Left, Open(Fd(0), "a", Keep)),
            (Right, MakeHardLink("a", "b")),
            (remover, Remove("a")),
            (Left, WriteAndSync(Fd(0), End, Data { first: 10, length: 5 })),
            (Right, Inspect("b")),
            (Left, Inspect("b")),
        ]);
    }
}
