//! [Groups](gossamer_proto::group). They are listed, granted rights and ended as keys are, under their names with the `@`.

use gossamer_proto::level;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{AddKey, ChangeGroup, Code, Failure, GroupStep, Memberships, change_key::Change};

use crate::{AskError, Client, Token, keys};

/// Changes groups and their members. That takes the token, or a key that owns everything.
#[derive(Clone, Copy)]
pub struct Groups<'a>(pub &'a Client);

impl Groups<'_> {
    /// Adds a group with these members, or lets them join or leave it. Nothing changes unless all of them can.
    pub async fn change(self, step: GroupStep, name: &str, members: &[String]) -> Result<(), AskError> {
        self.change_with_claim(step, name, members, "").await
    }

    /// The same, for the steps that add or map a group. The provider then decides which of the people who sign in there are members, by
    /// this value of its claim. An empty one ends that.
    pub async fn change_with_claim(
        self,
        step: GroupStep,
        name: &str,
        members: &[String],
        claim: &str,
    ) -> Result<(), AskError> {
        let doing = format!("change the group {name}");
        let change = ChangeGroup {
            name: name.to_owned(),
            step: step.into(),
            members: members.to_vec(),
            claim: claim.to_owned(),
        };
        match self.0.change_key(doing, Change::Group(change)).await {
            // An older leader does not understand it.
            Err(AskError::Failure { doing, failure })
                if failure.code() == Code::Invalid && self.0.level() < level::GROUPS =>
            {
                Err(refuse_level(doing))
            }
            changed => changed,
        }
    }

    /// Adds a key that begins in these groups. The client must have had an answer of the cluster, from which it knows the level.
    pub(crate) async fn add_member(
        self,
        key: &Token,
        grants: &[(String, Rights)],
        groups: &[String],
    ) -> Result<(), AskError> {
        let mut add: AddKey = keys::describe(key, grants, None)?;
        let doing = format!("add the key {}", add.name);
        if !groups.is_empty() {
            // An older leader would add the key without them.
            if self.0.level() < level::GROUPS {
                return Err(refuse_level(doing));
            }
            add.memberships = Some(Box::new(Memberships { numbers: Vec::new(), names: groups.to_vec() }));
        }
        self.0.change_key(doing, Change::Add(add)).await
    }
}

fn refuse_level(doing: String) -> AskError {
    let why = format!(
        "groups require level {}, and so {} on every machine; see `gossamer status`",
        level::GROUPS,
        level::program(level::GROUPS)
    );
    AskError::Failure { doing, failure: Failure::new(Code::Refused, why) }
}
