//! The policies that limit a user, an access key or temporary credentials, beyond the rights of their key.

use std::sync::Arc;

use gossamer_client::users::Credential;
use gossamer_proto::level;
use gossamer_s3_policy::user::{Attached, UserPolicy};
use gossamer_s3_policy::{AccessRequest, Context, Decision, Rules, decide};

/// Sets of policies, each of which has to allow a request. An ordinary key has none.
#[derive(Clone, Default)]
pub(crate) struct Limits {
    sets: Vec<Arc<[UserPolicy]>>,
    /// What `${aws:username}` stands for.
    user: String,
    /// That of the cluster.
    level: u32,
}

impl Limits {
    /// Those of the credential with this id.
    pub(super) fn of(id: &str, credential: &Credential) -> Limits {
        let access_key = credential.access_key.as_ref();
        let user = access_key.map_or(id, |key| &key.parent).to_owned();
        let attached = credential.user.iter().map(|user| Attached {
            user,
            groups: &credential.groups,
            stored: &credential.policies,
        });
        let sets = attached.map(|attached| attached.read(&user, credential.level).into()).collect();
        Limits { sets, user, level: credential.level }.narrowed(access_key.map_or("", |key| &key.policy))
    }

    /// These and one more policy, unless its document is empty.
    pub(super) fn narrowed(mut self, document: &str) -> Limits {
        if !document.is_empty() {
            self.sets.push(Arc::new([UserPolicy::read_stored("", document, &self.user, self.level)]));
        }
        self
    }

    /// Whether the cluster has [`level::STRICT_DENIALS`].
    pub(crate) fn has_strict_denials(&self) -> bool {
        self.level >= level::STRICT_DENIALS
    }

    /// The name of a policy that denies more from that level on.
    pub(crate) fn find_changing(&self) -> Option<&str> {
        self.sets
            .iter()
            .flat_map(|set| set.iter())
            .find(|policy| policy.will_deny_more)
            .map(|policy| &*policy.name)
    }

    /// The value of `aws:username`.
    pub(crate) fn user(&self) -> &str {
        &self.user
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.sets.is_empty()
    }

    /// `Allow` only if every set allows the access request.
    pub(crate) fn decide<'a>(&'a self, access_request: &AccessRequest<'a>) -> Decision<'a> {
        let context = Context { user: Some(self.user()), ..access_request.context };
        decide(Rules::Sender(&self.sets), &AccessRequest { context, ..*access_request })
    }

    /// Whether a verdict can depend on the tags of the object.
    pub(crate) fn read_tags(&self) -> bool {
        self.sets.iter().flat_map(|set| set.iter()).any(UserPolicy::reads_tags)
    }
}
