//! Rights of keys and links: as they are typed, when they end, and when the names that they are bound to change.

mod bound;
mod departure;
mod ending;
mod groups;
mod home;
mod links;
mod losses;
mod revoking;
mod typed;

pub use bound::{BoundRight, DanglingGrant, find_folder_links, find_left_behind, find_stranded, take_along};
pub use departure::Departure;
pub use ending::{Remains, list_dependents, list_suspended_with_maker};
pub use groups::{list_members, spell_group};
pub use home::Home;
pub use links::{ListedLink, choose_limit, list_links};
pub use losses::{
    describe_demotion, describe_end, describe_leaving, describe_promotion, describe_revocation, name_purpose,
};
pub use revoking::find_remaining_access;
pub use typed::{TypedRights, date, scope};
