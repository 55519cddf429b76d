//! What the user has to agree to before an undo.

use super::{Plan, is_off};
use crate::names::is_file;
use crate::text::name::first_of;
use crate::text::size;

/// Describes files that a program needs only while it runs.
pub const SHORT_LIVED: &str = "of the short-lived kind, such as journals and lock files";

/// There is a question if files change that were not named one by one, or whose present content would be lost.
pub(super) async fn find_question(plan: &Plan) -> Option<String> {
    let count = plan.count();
    let mut action = format!("bring back {} in {}", size::sum(count.sum), first_of(plan.scopes()));
    if count.short_lived > 0 {
        action += &format!(
            ", among them {} {SHORT_LIVED}, which can damage a database",
            size::count(count.short_lived)
        );
    }
    if count.replaced > 0 {
        action += &format!(", overwriting {}", size::files(count.replaced));
        if count.replaced_added > 0 {
            action += &format!(
                " ({} created later, restored to the first version)",
                size::count(count.replaced_added)
            );
        }
        for scope in plan.scopes() {
            if is_off(&plan.client, scope).await {
                return Some(format!("{action} permanently, because undo is off there"));
            }
        }
    }
    let has_folder = plan.scopes().iter().any(|scope| !is_file(scope));
    (count.sum.files > 0 && has_folder).then_some(action)
}
