//! Notes panics in tasks: a tokio runtime catches and hides them, but a simulation must report them.

use std::cell::RefCell;
use std::sync::Once;

thread_local! {
    static PANICS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Starts to note the panics of this thread, and forgets earlier ones.
pub fn watch() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            PANICS.with_borrow_mut(|seen| seen.push(panic.to_string()));
            before(panic);
        }));
    });
    PANICS.take();
}

/// The panics of this thread since [`watch`].
pub fn seen() -> Vec<String> {
    PANICS.with_borrow(Clone::clone)
}
