//! The claims that OpenID Connect does not define, among which is the one with a person's groups.

use openidconnect::AdditionalClaims;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct OtherClaims {
    #[serde(flatten)]
    all: Map<String, Value>,
}

impl AdditionalClaims for OtherClaims {}

impl OtherClaims {
    /// Returns the texts in a claim, or `None` if there is no such claim. Unless a claim has the whole name, dots lead into objects.
    pub(crate) fn find_texts(&self, name: &str) -> Option<Vec<String>> {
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
