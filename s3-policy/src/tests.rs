//! Policies compared with a naive model, their conditions, and what is refused.

use gossamer_proto::{level, v1};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::*;

fn statement(effect: &str, action: &str, key: &str) -> Value {
    json!({ "Effect": effect, "Principal": "*", "Action": action, "Resource": format!("arn:aws:s3:::app/{key}") })
}

fn read(statements: &Value) -> Result<Policy, PolicyError> {
    Policy::for_bucket(&json!({ "Statement": statements }).to_string(), "app")
}

/// A policy that lets everybody read, with one element replaced.
fn with(element: &str, value: Value) -> Result<Policy, PolicyError> {
    let mut statement = statement("Allow", "s3:GetObject", "*");
    statement[element] = value;
    read(&statement)
}

fn get(resource: &str) -> AccessRequest<'_> {
    AccessRequest::new(Action::GetObject, resource)
}

fn fits_naively(pattern: &[char], text: &[char]) -> bool {
    match (pattern, text) {
        (['*', rest @ ..], _) => (0..=text.len()).any(|at| fits_naively(rest, &text[at..])),
        ([wanted, pattern @ ..], [found, text @ ..]) => {
            [*found, '?'].contains(wanted) && fits_naively(pattern, text)
        }
        _ => pattern.is_empty() && text.is_empty(),
    }
}

/// Random policies decide as the model does, also after they were stored.
#[test]
fn random_policies() {
    for seed in 0..1000 {
        let random = &mut SmallRng::seed_from_u64(seed);
        let word = |random: &mut SmallRng, pieces: &[&str]| -> Vec<char> {
            (0..random.random_range(0..6))
                .flat_map(|_| pieces[random.random_range(0..pieces.len())].chars())
                .collect()
        };
        let mut model = Vec::new();
        for _ in 0..random.random_range(0..5) {
            let effect = if random.random_bool(0.3) { "Deny" } else { "Allow" };
            let action = ["s3:PutObject", "s3:getobject", "s3:Get*", "*"][random.random_range(0..4)];
            model.push((effect, action, word(random, &["a", "ü", "a/", "*", "*", "?"])));
        }
        let statements =
            model.iter().map(|(effect, action, key)| statement(effect, action, &String::from_iter(key)));
        let mut access = BucketAccess::default();
        access.set_policy(
            Some(Policy::from(json!({ "Statement": Value::from_iter(statements) }).to_string())),
            "anna",
        );
        let access: BucketAccess = serde_json::from_value(json!(access)).unwrap();
        for _ in 0..20 {
            let key = word(random, &["a", "ü", "a/"]);
            let says = |wanted| {
                model.iter().any(|(effect, action, pattern)| {
                    *effect == wanted && *action != "s3:PutObject" && fits_naively(pattern, &key)
                })
            };
            let expected = match (says("Deny"), says("Allow")) {
                (true, _) => Verdict::Deny,
                (_, true) => Verdict::Allow,
                _ => Verdict::Silent,
            };
            let name = format!("app/{}", String::from_iter(&key));
            assert_eq!(access.verdict(&get(&name)), expected, "seed {seed}: {name} with {model:?}");
            assert_ne!(access.verdict(&AccessRequest::new(Action::PutObjectAcl, &name)), Verdict::Allow);
        }
    }
}

#[test]
fn conditions() {
    let context = Context { prefix: Some("pub/a"), source: "10.1.2.3".parse().ok(), ..Context::default() };
    for (operator, key, value, holds, is_public) in [
        ("StringEquals", "s3:prefix", "pub/*", false, true),
        ("StringLike", "S3:Prefix", "pub/*", true, true),
        ("StringNotLike", "s3:prefix", "pub/*", false, true),
        ("StringLike", "aws:Referer", "*", false, true),
        ("StringLikeIfExists", "aws:Referer", "a", true, true),
        ("StringNotEquals", "s3:ExistingObjectTag/a", "b", true, true),
        ("Null", "s3:x-amz-acl", "true", true, true),
        ("Bool", "aws:SecureTransport", "true", false, true),
        ("IpAddress", "aws:SourceIp", "10.1.0.0/16", true, false),
        ("IpAddress", "aws:SourceIp", "0.0.0.0/0", true, true),
        ("NotIpAddress", "aws:SourceIp", "10.1.0.0/16", false, true),
    ] {
        let mut stored = statement("Allow", "s3:GetObject", "*");
        stored["Condition"] = json!({ operator: { key: value } });
        let policy = Policy::from(json!({ "Statement": stored }).to_string());
        let verdict = policy.verdict(&AccessRequest { context, ..get("app/a") });
        assert_eq!((verdict == Verdict::Allow, policy.is_public()), (holds, is_public), "{operator} {key}");
    }
}

/// The request is anna's, half a second into the year 2030.
#[test]
fn conditions_on_time_and_user_need_their_level() {
    let context = Context { user: Some("anna"), now_ms: Some(1_893_456_000_500), ..Context::default() };
    for (operator, key, value, holds) in [
        ("DateLessThan", "aws:CurrentTime", "2030-01-01T00:00:01Z", true),
        ("DateLessThan", "aws:CurrentTime", "2030-01-01", false),
        ("DateLessThanEquals", "aws:currenttime", "2030-01-01", true),
        ("DateGreaterThan", "aws:CurrentTime", "2030-01-01T00:00:00Z", false),
        ("DateGreaterThanIfExists", "aws:CurrentTime", "2030-01-01T01:00:00+02:00", true),
        ("DateGreaterThanEquals", "aws:CurrentTime", "9999-12-31T23:59:59Z", false),
        ("DateEquals", "aws:EpochTime", "1893456000", true),
        ("DateNotEquals", "aws:EpochTime", "1893456000", false),
        ("NumericLessThan", "aws:EpochTime", "1893456001", true),
        ("StringEquals", "aws:username", "anna", true),
        ("StringEquals", "aws:username", "Anna", false),
        ("StringNotLike", "aws:userid", "a*", false),
    ] {
        let policy = with("Condition", json!({ operator: { key: value } })).unwrap();
        let verdict = policy.verdict(&AccessRequest { context, ..get("app/a") });
        assert_eq!(verdict == Verdict::Allow, holds, "{operator} {key} {value}");
        assert_eq!(policy.level(), level::TIME_AND_USER_CONDITIONS);
        if !operator.starts_with("StringNot") {
            assert_eq!(policy.verdict(&get("app/a")), Verdict::Silent, "without time and user");
        }
    }
    assert_eq!(with("Sid", json!("plain")).unwrap().level(), level::OLDEST_SERVED);
}

#[test]
fn an_unknown_address_opens_nothing() {
    for operator in ["IpAddress", "NotIpAddress", "IpAddressIfExists"] {
        for (effect, verdict) in [("Allow", Verdict::Silent), ("Deny", Verdict::Deny)] {
            let mut stated = statement(effect, "s3:GetObject", "*");
            stated["Condition"] = json!({ operator: { "aws:SourceIp": "10.0.0.0/8" } });
            assert_eq!(read(&stated).unwrap().verdict(&get("app/a")), verdict, "{stated}");
        }
    }
}

/// A statement is refused if an action does not fit all of its conditions, and a `Deny` also if it fits none of its resources. Once a
/// statement is stored, it stays as it was.
#[test]
fn statements_that_cannot_apply() {
    let (bucket, objects, both) = (&["app"][..], &["app/*"][..], &["app", "app/*"][..]);
    for (actions, resources, key, refusal) in [
        (
            &["s3:GetObject"][..],
            bucket,
            "aws:Referer",
            Some("Resource of its Statement; add arn:aws:s3:::app/*"),
        ),
        (&["s3:PutObject"], &["app/"], "aws:Referer", Some("no Resource")),
        (
            &["s3:GetObject", "s3:ListBucket"],
            objects,
            "aws:Referer",
            Some("s3:ListBucket applies to no Resource"),
        ),
        (&["s3:GetObject", "s3:ListBucket"], both, "s3:prefix", Some("s3:GetObject")),
        (&["s3:DeleteObject"], objects, "s3:delimiter", Some("only to listings")),
        (&["s3:*"], both, "s3:prefix", Some("only to listings")),
        (&["s3:GetObject"], objects, "s3:x-amz-acl", Some("s3:x-amz-acl")),
        (&["s3:ListBucket"], both, "s3:ExistingObjectTag/a", Some("only to objects")),
        (&["s3:GetObject", "s3:ListBucket"], &["app*"], "aws:Referer", None),
        (&["s3:GetLifecycleConfiguration"], bucket, "aws:Referer", None),
        (&["s3:List*"], both, "s3:prefix", None),
        (&["s3:*"], bucket, "s3:prefix", None),
        (&["s3:*"], objects, "s3:x-amz-acl", None),
        (&["s3:Get*"], both, "s3:ExistingObjectTag/a", None),
    ] {
        for effect in ["Allow", "Deny"] {
            let resources: Vec<_> =
                resources.iter().map(|pattern| format!("arn:aws:s3:::{pattern}")).collect();
            let condition = json!({ "StringLike": { key: "a" } });
            let doubtful = json!({ "Effect": effect, "Principal": "*", "Action": actions, "Resource": resources, "Condition": condition });
            let refusal = refusal.filter(|named| effect == "Deny" || !named.contains("Resource"));
            match (read(&doubtful), refusal) {
                (Ok(_), None) => {}
                (Err(PolicyError::Malformed(why)), Some(named)) if why.contains(named) => {}
                (other, _) => panic!("{doubtful}: {other:?}"),
            }
            let stored = json!({ "Statement": [doubtful, statement("Allow", "s3:GetObject", "*")] });
            assert_eq!(Policy::from(stored.to_string()).verdict(&get("app/a")), Verdict::Allow);
        }
    }
}

#[test]
fn an_allow_for_the_bucket_opens_no_object() {
    let policy = with("Resource", json!("arn:aws:s3:::app")).unwrap();
    assert_eq!(policy.verdict(&get("app/a")), Verdict::Silent);
}

#[test]
fn names_of_tags_ignore_case() {
    let policy =
        with("Condition", json!({ "StringEquals": { "s3:ExistingObjectTag/Class": "open" } })).unwrap();
    let verdict = |tags: &[(&str, &str)]| {
        let tags =
            tags.iter().map(|(name, value)| v1::Property { name: (*name).into(), value: (*value).into() });
        let object = v1::Object { tags: tags.collect(), ..Default::default() };
        policy.verdict(&AccessRequest { object: Some(&object), ..get("app/a") })
    };
    assert_eq!(verdict(&[("Class", "other"), ("cLASS", "open")]), Verdict::Allow);
    assert_eq!(verdict(&[("class", "Open")]), Verdict::Silent);
}

#[test]
fn refusals_name_their_cause() {
    for (element, value, named) in [
        ("Effect", json!("deny"), "deny"),
        ("Conditions", json!({}), "Conditions"),
        ("NotResource", json!("*"), "NotResource"),
        ("Principal", json!({ "Service": "a" }), "Service"),
        ("Principal", json!({ "AWS": "arn:aws:iam::123456789012:root" }), "123456789012"),
        ("Action", json!([]), "Action"),
        ("Action", json!(["s3:GetObject", "s3:GetObjects"]), "s3:GetObjects"),
        ("Action", json!("s3:PutObjectAcl"), "s3:PutObjectAcl"),
        ("Resource", json!("arn:aws:s3:::apples/*"), "apples"),
        ("Resource", json!("arn:aws:s3:::app/${aws:username}"), "the variable ${aws:username}"),
        ("Condition", json!({ "DateLessThan": { "aws:CurrentTime": "2030" } }), "DateLessThan"),
        ("Sid", json!("a".repeat(21_000)), "longer"),
    ] {
        let error = with(element, value).unwrap_err().to_string();
        assert!(error.contains(named), "{error}");
    }
    let twice = r#"{"Statement": [], "Statement": []}"#;
    assert!(Policy::for_bucket(twice, "app").unwrap_err().to_string().contains("twice"));
    assert_eq!(Policy::from(twice.to_owned()).verdict(&get("app/a")), Verdict::Deny);
}
