//! `gossamer quota set`, `ls` and `rm`

use gossamer_actions::quota::{Quota, QuotaChange, QuotaLimit};
use gossamer_client::quota::Quotas;
use gossamer_proto::v1::BucketUsages;
use serde::Serialize;

use super::consent::Consent;
use super::{bucket_name, client};
use crate::args::{Common, QuotaAction};
use crate::failure::{Failure, REFUSED};
use crate::failures::one_by_one;
use crate::show::{self, size, table, tell};

/// A removed quota in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Removed<'a> {
    bucket: &'a str,
}

pub(super) async fn run(common: &Common, action: QuotaAction) -> Result<(), Failure> {
    match action {
        QuotaAction::Set { bucket, size, files, yes } => {
            set(common, QuotaChange { bucket: &read_bucket(&bucket)?, bytes: size, files }, yes).await
        }
        QuotaAction::Ls { bucket } => list(common, bucket.as_deref().map(read_bucket).transpose()?).await,
        QuotaAction::Rm { buckets } => remove(common, &buckets).await,
    }
}

fn read_bucket(given: &str) -> Result<String, Failure> {
    bucket_name(given, "a quota applies")
}

async fn set(common: &Common, change: QuotaChange<'_>, yes: bool) -> Result<(), Failure> {
    let bucket = change.bucket;
    let client = client(common).await?;
    let untold = Consent::OnTerminal.unless_given(yes).obtain(change.assess(&client).await?).await?;
    change.apply(&client).await?;
    untold.tell(common);
    let after = Quotas(&client).list_one(bucket).await?;
    if after.is_counted
        && !common.quiet
        && after.buckets.iter().any(|usage| usage.count == Some(Default::default()))
    {
        tell!("gossamer: there are no files in {bucket}/ yet");
    }
    show::unless_closed(print(common, &after))
}

async fn list(common: &Common, bucket: Option<String>) -> Result<(), Failure> {
    let client = client(common).await?;
    let Some(bucket) = bucket else {
        let all = Quotas(&client).list().await?;
        if all.buckets.is_empty() && !common.quiet {
            tell!("gossamer: there are no quotas; `gossamer quota set BUCKET --size 500GiB` sets one");
        }
        return print(common, &all);
    };
    let one = Quotas(&client).list_one(&bucket).await?;
    if one.buckets.iter().all(|usage| usage.count.is_none()) {
        return Err(Failure::new(REFUSED, format!("this key may not read all of {bucket}/")));
    }
    print(common, &one)
}

async fn remove(common: &Common, given: &[String]) -> Result<(), Failure> {
    let buckets: Vec<String> = given.iter().map(|given| read_bucket(given)).collect::<Result<_, _>>()?;
    let client = client(common).await?;
    let remove = async |bucket: &str| {
        let change = QuotaChange { bucket, bytes: Some(QuotaLimit::Off), files: Some(QuotaLimit::Off) };
        Ok(change.apply(&client).await?)
    };
    let say = |bucket: &str, ()| {
        show::unless_closed(if common.json {
            show::json(&Removed { bucket })
        } else {
            show::line(&format!("{bucket}/"))
        })
    };
    one_by_one(common, &buckets, remove, say).await
}

fn print(common: &Common, usages: &BucketUsages) -> Result<(), Failure> {
    if usages.buckets.is_empty() {
        return Ok(());
    }
    if !usages.is_counted && !common.quiet {
        tell!(
            "gossamer: the cluster is still counting the files from before its upgrade, so more may be used"
        );
    }
    let mut quotas = usages.buckets.iter().map(Quota::of);
    if common.json {
        return quotas.try_for_each(|quota| show::json(&quota));
    }
    let head = ["BUCKET", "USED", "MAX SIZE", "FILES", "MAX FILES", "STATE"].map(str::to_owned).to_vec();
    let cells: Vec<_> = [head].into_iter().chain(quotas.map(make_cells)).collect();
    table::lines(&cells, &[1, 2, 3, 4]).iter().try_for_each(|line| show::line(line))
}

fn make_cells(quota: Quota) -> Vec<String> {
    let show_limit = |limit: Option<u64>, show: fn(u64) -> String| limit.map_or_else(|| "-".to_owned(), show);
    vec![
        quota.bucket + "/",
        size::bytes(quota.used_bytes),
        show_limit(quota.max_bytes, size::bytes),
        size::count(quota.used_files),
        show_limit(quota.max_files, size::count),
        quota.state.to_owned(),
    ]
}
