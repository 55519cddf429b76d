//! The arguments of `import`.

use std::path::PathBuf;

use clap::Args;

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// Address of the S3 store, like http://minio:9000; or the ZIP file of `mc admin cluster iam export`
    #[allow(rustdoc::bare_urls, reason = "this is help text")]
    pub(crate) source: String,
    /// Buckets to import; default: all
    #[arg(value_name = "BUCKET")]
    pub(crate) buckets: Vec<String>,
    /// Import MinIO's users, groups, policies and access keys instead of buckets; implied by a ZIP file
    #[arg(long, conflicts_with_all = ["buckets", "delete", "check"])]
    pub(crate) users: bool,
    /// MinIO's root user, whose access keys are imported too; default with a URL: --access-key
    #[arg(long, value_name = "ID")]
    pub(crate) root_user: Option<String>,
    /// Access key for the source
    #[arg(long, env = "AWS_ACCESS_KEY_ID", hide_env_values = true, value_name = "ID")]
    pub(crate) access_key: Option<String>,
    /// Secret key; prefer the environment variable, because other users can see command lines
    #[arg(
        long,
        env = "AWS_SECRET_ACCESS_KEY",
        hide_env_values = true,
        value_name = "SECRET",
        allow_hyphen_values = true
    )]
    pub(crate) secret_key: Option<String>,
    /// Region of the source; default: detected
    #[arg(long, env = "AWS_REGION", hide_env_values = true)]
    pub(crate) region: Option<String>,
    /// Certificate or CA of the source, if this machine does not trust it
    #[arg(long, value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,
    /// Delete imported objects and bucket settings that no longer exist in the source
    #[arg(long)]
    pub(crate) delete: bool,
    /// Also replace (and with --delete, delete) objects that were written to this cluster; with --users, replace users and access keys that differ
    #[arg(long)]
    pub(crate) overwrite: bool,
    /// Only show what would be done
    #[arg(long, short = 'n')]
    pub(crate) dry_run: bool,
    /// Compare all content, headers, tags and settings without changing anything
    #[arg(long, conflicts_with_all = ["delete", "overwrite", "dry_run"])]
    pub(crate) check: bool,
}
