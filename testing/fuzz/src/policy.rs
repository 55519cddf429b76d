//! Bucket policies: one that is accepted is the same after it was stored, and never allows what takes a key. What `import` makes of one of
//! MinIO's policies is always accepted.

use std::sync::Arc;

use gossamer_proto::level;
use gossamer_s3_policy::user::UserPolicy;
use gossamer_s3_policy::{AccessRequest, Action, Context, Policy, Rules, Verdict, decide, fits};

/// The input is a document, and also a key, a pattern and an export of MinIO's users.
pub fn run(bytes: &[u8]) {
    gossamer_import::iam::fuzz(bytes);
    let text = String::from_utf8_lossy(bytes);
    assert!(fits(&text, &text));
    let sets: [Arc<[UserPolicy]>; 1] =
        [Arc::new([UserPolicy::read_stored("", &text, "anna", level::HIGHEST)])];
    let administers = decide(
        Rules::Sender(&sets),
        &AccessRequest { action: "admin:CreateUser", ..AccessRequest::default() },
    )
    .verdict;
    assert!(
        administers != Verdict::Allow || text.to_ascii_lowercase().contains("admin:") || text.contains('\\')
    );
    let Ok(policy) = Policy::for_bucket(&text, "app") else { return };
    assert_eq!(Policy::from(policy.text().to_owned()), policy);
    let context = Context { prefix: Some(&text), ..Context::default() };
    for resource in ["app", &format!("app/{text}")] {
        for &action in Action::ALL {
            let verdict = policy.verdict(&AccessRequest { context, ..AccessRequest::new(action, resource) });
            assert!(verdict != Verdict::Allow || (action.can_be_allowed() && policy.is_public()));
        }
    }
}
