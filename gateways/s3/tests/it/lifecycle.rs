//! Lifecycle rules in a bucket with versioning.

use std::time::Duration;

use crate::cluster::{Cluster, wait};

/// An expired object gets a marker, which goes after its versions. Versions that are locked, or lack the tag, stay.
#[tokio::test]
async fn versions_and_markers_expire() {
    let (_cluster, main) = Cluster::start_with_day(Duration::from_millis(100)).await;
    main.ask("PUT /logs").with("x-amz-bucket-object-lock-enabled", "true").gets(200).await;
    let tagged = |line| main.ask(line).with("x-amz-tagging", "k=v");
    let held = tagged("PUT /logs/a").with("x-amz-object-lock-legal-hold", "ON").gets(200).await.version();
    let untagged = main.ask("PUT /logs/a").gets(200).await.version();
    tagged("PUT /logs/a").gets(200).await;
    let marker = main.ask("DELETE /logs/a").gets(204).await.version();
    tagged("PUT /logs/b").gets(200).await;
    let rules = "<LifecycleConfiguration>\
        <Rule><Status>Enabled</Status><Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter><Expiration><Days>1</Days></Expiration>\
        <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule>\
        <Rule><Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration></Rule>\
        </LifecycleConfiguration>";
    main.ask("PUT /logs?lifecycle").body(rules).gets(200).await;
    wait("b to be gone", async || !main.read("logs?versions").await.contains("<Key>b</Key>")).await;
    assert_eq!(main.versions("logs").await, [marker, untagged, held]);
}
