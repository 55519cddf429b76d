//! `gossamer import`: copies buckets from a running S3 store. [`source`] connects to that, and [`report`] prints what happens.
//! [`users`] copies the users of MinIO instead.

mod report;
mod source;
mod users;

use gossamer_client::Client;
use gossamer_import::{BucketImport, Changes, Comparison, Count, Depth, Error, Import, Observer, Options};
use gossamer_s3_client::Entry;

use self::report::Report;
use crate::args::{self, Common};
use crate::failure::{Failure, usage};
use crate::show::progress::Bar;
use crate::whereabouts;

/// The buckets that can be imported, and the sums of their plans.
#[derive(Default)]
struct Work<'a> {
    buckets: Vec<BucketImport<'a>>,
    source: Count,
    to_copy: Count,
}

pub(super) async fn run(common: &Common, args: args::Import) -> Result<(), Failure> {
    if args.users || users::names_file(&args) {
        return Box::pin(users::run(common, &args)).await;
    }
    if args.root_user.is_some() {
        return Err(usage("--root-user requires --users"));
    }
    let (source, buckets) = source::open(common, &args).await?;
    let whereabouts::ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let key_name = trust.token().and_then(|token| token.client().map(str::to_owned)).unwrap_or_default();
    let client = super::client_of(common, queues, trust)?;
    let free_bytes = free_bytes(&client).await?;
    let import = Import {
        source,
        client,
        key_name,
        options: Options { delete: args.delete, overwrite: args.overwrite },
    };
    let mut report = Report::new(common);
    let work = Box::pin(survey(&import, &buckets, &report)).await?;
    if !args.check {
        report.totals(work.source, work.to_copy, free_bytes)?;
    }
    if args.dry_run {
        return report.outcome();
    }
    let (mut changes, mut comparison) = (Changes::default(), Comparison::default());
    let depth = if args.check { Depth::Content } else { Depth::Listing };
    if args.check {
        report.begin(Bar::of_many(work.source.objects, work.source.bytes, common.quiet));
    } else {
        report.begin(Bar::of_many(work.source.objects, work.to_copy.bytes, common.quiet));
        for bucket in &work.buckets {
            Box::pin(bucket.copy(&mut changes, &report)).await.map_err(stopped)?;
        }
        report.begin(Bar::comparing(work.source.objects, common.quiet));
    }
    for bucket in &work.buckets {
        Box::pin(bucket.compare(depth, &mut comparison, &report)).await.map_err(stopped)?;
        // Lifecycle rules come after the comparison, which would miss the objects that are overdue.
        if !args.check {
            Box::pin(bucket.finish(&report)).await.map_err(stopped)?;
        }
        bucket.compare_settings(&report).await.map_err(stopped)?;
    }
    report.result(&changes, &comparison, depth)?;
    report.outcome()
}

async fn survey<'a>(import: &'a Import, buckets: &[Entry], report: &Report<'_>) -> Result<Work<'a>, Failure> {
    let mut work = Work::default();
    for listed in buckets {
        let surveyed = Box::pin(async {
            let bucket = import.open(listed).await?;
            Ok::<_, Error>((Box::pin(bucket.survey(report)).await?, bucket))
        });
        match surveyed.await {
            Ok((plan, bucket)) => {
                report.plan(&plan)?;
                work.source += plan.source;
                work.to_copy += plan.to_copy;
                work.buckets.push(bucket);
            }
            Err(error) if error.ends_import() || buckets.len() == 1 => {
                return Err(Failure::of(&listed.key, error.kind(), error));
            }
            Err(error) => report.problem(&listed.key, &format!("the bucket is skipped: {error}")),
        }
    }
    Ok(work)
}

/// The room for files on the fullest machine.
async fn free_bytes(client: &Client) -> Result<Option<u64>, Failure> {
    let description = client.describe().await?;
    let reports =
        gossamer_proto::health::connected_reports(&description).filter(|report| report.disk_total_bytes > 0);
    Ok(reports.map(|report| report.disk_free_bytes.saturating_sub(report.reserve_bytes)).min())
}

fn stopped(error: Error) -> Failure {
    let advice = if error.ends_import() { "; run the same command again to resume" } else { "" };
    Failure::client(error.kind(), format_args!("{error}{advice}"))
}
