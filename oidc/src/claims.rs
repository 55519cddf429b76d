//! What userinfo and the ID token say about a person: their groups and their name.

use openidconnect::core::CoreGenderClaim;
use openidconnect::{AdditionalClaims, IdTokenClaims, UserInfoClaims};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::Error;

pub(crate) type TokenClaims = IdTokenClaims<OtherClaims, CoreGenderClaim>;
pub(crate) type InfoClaims = UserInfoClaims<OtherClaims, CoreGenderClaim>;

/// The claims that OpenID Connect does not define, among which is the one with a person's groups.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct OtherClaims {
    #[serde(flatten)]
    all: Map<String, Value>,
}

impl AdditionalClaims for OtherClaims {}

impl OtherClaims {
    /// Returns the texts in a claim, or `None` if there is no such claim. Unless a claim has the whole name, dots lead into objects.
    fn find_texts(&self, name: &str) -> Option<Vec<String>> {
        let find_nested = || {
            let (first, rest) = name.split_once('.')?;
            rest.split('.').try_fold(self.all.get(first)?, |object, part| object.get(part))
        };
        Some(match self.all.get(name).or_else(find_nested)? {
            Value::String(text) => vec![text.clone()],
            Value::Array(values) => values.iter().filter_map(Value::as_str).map(str::to_owned).collect(),
            _ => Vec::new(),
        })
    }
}

/// Userinfo comes first, because some providers copy the claims of a renewed ID token from the first one. No claim means no groups.
pub(crate) fn choose_groups(
    name: &str,
    info: Result<Option<InfoClaims>, Error>,
    token: Option<&TokenClaims>,
) -> Result<Vec<String>, Error> {
    let of_token = token.and_then(|claims| claims.additional_claims().find_texts(name));
    match info {
        Ok(info) => Ok(info
            .and_then(|info| info.additional_claims().find_texts(name))
            .or(of_token)
            .unwrap_or_default()),
        Err(Error::Subject) => Err(Error::Subject),
        Err(error) => of_token.ok_or(error),
    }
}

pub(crate) fn choose_label(info: Option<&InfoClaims>, token: &TokenClaims) -> Option<String> {
    let labels = [
        info.and_then(|info| info.preferred_username()).map(|name| name.as_str()),
        token.preferred_username().map(|name| name.as_str()),
        info.and_then(|info| info.email()).map(|email| email.as_str()),
        token.email().map(|email| email.as_str()),
        info.and_then(|info| info.name()?.get(None)).map(|name| name.as_str()),
        token.name().and_then(|name| name.get(None)).map(|name| name.as_str()),
    ];
    labels.into_iter().flatten().find(|label| !label.is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn groups_are_a_text_or_a_list_and_may_be_nested() {
        let claims = json!({ "one": "a b", "list": ["a", 7, "b"], "realm": { "roles": ["c"] }, "x.example/groups": ["d"], "flag": true });
        let claims: OtherClaims = serde_json::from_value(claims).unwrap();
        let find = |name| claims.find_texts(name).map(|texts| texts.join("+"));
        let found = ["one", "list", "realm.roles", "x.example/groups", "flag", "realm.none"].map(find);
        assert_eq!(
            found.each_ref().map(Option::as_deref),
            [Some("a b"), Some("a+b"), Some("c"), Some("d"), Some(""), None]
        );
    }
}
