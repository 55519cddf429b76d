//! Holds the reason why a part of the storage has failed. It is set once and never cleared, and the node must stop.

use tokio::sync::watch;

/// The reason for a failure, if there was one.
#[derive(Default)]
pub(crate) struct Fatal(watch::Sender<Option<String>>);

impl Fatal {
    /// Sets the reason. Only the first one is kept, because later ones are its consequences.
    pub(crate) fn note(&self, why: impl ToString) {
        self.0.send_if_modified(|known| {
            let is_first = known.is_none();
            known.get_or_insert_with(|| why.to_string());
            is_first
        });
    }

    /// Returns the reason, if it is set.
    pub(crate) fn why(&self) -> Option<String> {
        self.0.borrow().clone()
    }

    /// Waits until the reason is set, and returns it.
    pub(crate) async fn noted(&self) -> String {
        let mut noted = self.0.subscribe();
        match noted.wait_for(Option::is_some).await.map(|why| why.clone()) {
            Ok(Some(why)) => why,
            // The sender lives as long as `self`, which is borrowed here.
            Ok(None) | Err(_) => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first reason stays. Tasks that wait for a reason get it, and so do tasks that ask later.
    #[tokio::test]
    async fn the_first_reason() {
        let fatal = Fatal::default();
        assert_eq!(fatal.why(), None);
        let failing = async {
            fatal.note("first");
            fatal.note("second");
        };
        let (why, ()) = tokio::join!(fatal.noted(), failing);
        assert_eq!((&why[..], fatal.why().as_deref()), ("first", Some("first")));
    }
}
