//! Groups of users.

use serde_json::json;

use crate::cluster::Cluster;
use crate::program::{Program, Request};
use crate::users::{add_user, administer, give, write_policy};

fn change_members(by: Program, members: &[&str], is_remove: bool) -> Request {
    let body = json!({ "group": "team", "members": members, "isRemove": is_remove });
    administer(by, "PUT update-group-members").body(&body.to_string())
}

/// A member has the policies of its group. A disabled group only denies, and a new user with the id of a former member is in no group.
#[tokio::test]
async fn members_have_the_policies_of_their_groups() {
    let (_cluster, main) = Cluster::start().await;
    main.ask("PUT /photos/a").gets(200).await;
    let door = add_user(main, "door").await;
    let own = write_policy(&["Allow s3:PutObject photos/*", "Allow admin:RemoveUserFromGroup *"]);
    give(main, door, &own).await;
    let policy = write_policy(&["Allow s3:GetObject photos/*", "Deny s3:PutObject photos/a"]);
    administer(main, "PUT add-canned-policy?name=shared").body(&policy.to_string()).gets(200).await;

    change_members(main, &["nobody"], false).gets(404).await;
    change_members(door, &["door"], false).gets(403).await;
    change_members(main, &["door"], false).gets(200).await;
    administer(main, "PUT set-user-or-group-policy?userOrGroup=team&isGroup=true&policyName=shared")
        .gets(200)
        .await;
    door.ask("GET /photos/a").gets(200).await;
    administer(main, "DELETE remove-canned-policy?name=shared").gets(400).await;
    change_members(main, &[], true).gets(400).await;

    administer(main, "PUT set-group-status?group=team&status=disabled").gets(200).await;
    for (line, status) in [("GET /photos/a", 403), ("PUT /photos/a", 403), ("PUT /photos/b", 200)] {
        door.ask(line).gets(status).await;
    }
    administer(main, "PUT set-group-status?group=team&status=enabled").gets(200).await;
    administer(main, "DELETE remove-user?accessKey=door").gets(200).await;
    add_user(main, "door").await.ask("GET /photos/a").gets(403).await;
    change_members(main, &[], true).gets(200).await;
    administer(main, "GET group?group=team").gets(404).await;
}
