//! The arguments of `import`.

use std::path::PathBuf;

use clap::Args;

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// Address of the S3 store, like http://minio:9000
    #[allow(rustdoc::bare_urls, reason = "this is help text")]
    pub(crate) url: String,
    /// Buckets to import; default: all
    #[arg(value_name = "BUCKET")]
    pub(crate) buckets: Vec<String>,
    /// Access key for the store
    #[arg(long, env = "AWS_ACCESS_KEY_ID", hide_env_values = true, value_name = "ID")]
    pub(crate) access_key: Option<String>,
    /// Its secret; safer in the variable, as other users can see command lines
    #[arg(
        long,
        env = "AWS_SECRET_ACCESS_KEY",
        hide_env_values = true,
        value_name = "SECRET",
        allow_hyphen_values = true
    )]
    pub(crate) secret_key: Option<String>,
    /// The store's region; default: the one that it names
    #[arg(long, env = "AWS_REGION", hide_env_values = true)]
    pub(crate) region: Option<String>,
    /// The store's certificate or its authority, if this machine does not trust it
    #[arg(long, value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,
    /// Delete imported objects, and settings of buckets, that the store no longer has
    #[arg(long)]
    pub(crate) delete: bool,
    /// Also replace, and with --delete remove, objects that were written here
    #[arg(long)]
    pub(crate) overwrite: bool,
    /// Only report what there is to do
    #[arg(long, short = 'n')]
    pub(crate) dry_run: bool,
    /// Change nothing, and compare all bytes, headers, tags and settings
    #[arg(long, conflicts_with_all = ["delete", "overwrite", "dry_run"])]
    pub(crate) check: bool,
}
