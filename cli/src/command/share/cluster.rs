//! `gossamer share --all-machines` and `--list`: the setting `shares`, and what else the cluster needs to serve it.

use std::time::Duration;

use gossamer_actions::folder::Made;
use gossamer_actions::shares::{Addition, Removal};
use gossamer_actions::smb_setup::Address;
use gossamer_actions::text::name::shown;
use gossamer_client::Client;
use gossamer_client::share::ClusterShares;
use gossamer_proto::health::{About, Health};
use gossamer_proto::share::{Share, ShareError};
use gossamer_proto::v1::{Description, SmbMachine, SmbState};
use gossamer_smb::config;
use serde::Serialize;

use crate::args::{self, Common};
use crate::command::{client_of, mount, own_client};
use crate::failure::{Failure, REFUSED, USAGE};
use crate::former_options::refuse_loss;
use crate::question;
use crate::show::{self, inform, table, tell};
use crate::whereabouts::{self, ClusterAccess};

/// How long it takes until the serving machine has heard of a share, and has told its Samba.
const SPREAD_TIME: Duration = Duration::from_secs(1);
/// How often that time is waited for a machine to take over.
const MAX_WAITS: usize = 6;

/// A share in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row {
    name: String,
    folder: String,
    read_only: bool,
    time_machine: bool,
    /// None while the cluster has no address for it.
    unc: Option<String>,
    url: Option<String>,
}

/// Adds, replaces or removes a share.
pub(super) async fn change(
    common: &Common,
    args: &args::Share,
    folder: &str,
    name: &str,
) -> Result<(), Failure> {
    let invalid = |error: ShareError| Failure::new(USAGE, error);
    let share = Share {
        name: name.parse().map_err(invalid)?,
        folder: mount::folder(folder)?.parse().map_err(invalid)?,
        is_read_only: args.read_only,
        is_time_machine: args.time_machine,
    };
    if args.dry_run {
        show::line("# for each person: gossamer mount --allow-other --squash /")?;
        return config::section(&share).lines().try_for_each(show::line);
    }
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    if trust.token().is_none() {
        return Err(Failure::new(REFUSED, "the shares of all machines require a cluster with a token"));
    }
    let client = client_of(common, queues, trust)?;
    if args.remove {
        return Box::pin(remove(common, &client, &share, args)).await;
    }
    let addition = Box::pin(Addition::plan(&client, share.clone())).await?;
    if let Some(former) = addition.former().filter(|_| !args.reset_options) {
        require_former_options(former, &share)?;
    }
    if Box::pin(addition.run(&client)).await? == Made::New {
        inform!(common, "{} did not exist, and starts empty", share.folder);
    }
    Box::pin(tell_result(common, &client, &share)).await
}

/// Scripts have always removed shares without `--yes`, so only a terminal is asked.
async fn remove(common: &Common, client: &Client, share: &Share, args: &args::Share) -> Result<(), Failure> {
    let removal = Removal::plan(client, &share.name, &share.folder).await?;
    let consequences = removal.consequences();
    for line in &consequences.lines {
        inform!(common, "{line}");
    }
    if let Some(action) = consequences.question.filter(|_| !args.yes && question::can_be_asked()) {
        question::confirm(&action).await?;
    }
    Ok(removal.run(client).await?)
}

fn require_former_options(former: &Share, new: &Share) -> Result<(), Failure> {
    if former.is_read_only && !new.is_read_only {
        return Err(refuse_loss("the share", &["--read-only"]));
    }
    if former.is_time_machine && !new.is_time_machine {
        return Err(refuse_loss("the share", &["--time-machine"]));
    }
    Ok(())
}

async fn tell_result(common: &Common, client: &Client, share: &Share) -> Result<(), Failure> {
    let description = Box::pin(wait_until_settled(client)).await;
    if !common.quiet {
        Box::pin(tell_missing_steps(client, description)).await;
    }
    let row = Row::of(share, &client.shares().await?.hosts);
    if common.json {
        return show::json(&row);
    }
    row.unc.iter().chain(&row.url).try_for_each(|address| show::line(address))
}

/// Returns the state of the cluster once that shows a machine that serves the shares, or that none can.
async fn wait_until_settled(client: &Client) -> Option<Description> {
    let is_settled = |smb: &SmbState| smb.server != 0 || !smb.machines.iter().any(SmbMachine::is_ready);
    for _ in 0..MAX_WAITS {
        tokio::time::sleep(SPREAD_TIME).await;
        let description = client.describe().await.ok()?;
        if SmbState::of(&description).is_some_and(is_settled) {
            return Some(description);
        }
    }
    None
}

/// The share has been added already, so failures are ignored.
async fn tell_missing_steps(client: &Client, mut description: Option<Description>) {
    if let Some(description) = &mut description {
        Box::pin(client.add_names(description)).await;
    }
    let concerns = description.map(|description| Health::of(&description).concerns).unwrap_or_default();
    for concern in concerns.iter().filter(|concern| concern.about == About::Smb) {
        tell!("{concern}");
    }
    let settings = client.settings().await.unwrap_or_default();
    let is_unset = |key: &str| settings.iter().any(|setting| setting.key == key && !setting.is_set);
    if is_unset("address") {
        tell!(
            "For an address that moves when a machine fails: `sudo gossamer up --service --floating` on each machine, and \
             `gossamer config set address IP`"
        );
    }
}

/// Prints the shares that this key may open.
pub(super) async fn list(common: &Common) -> Result<(), Failure> {
    let ClusterShares { shares, hosts, .. } = own_client(common).await?.shares().await?;
    let rows: Vec<Row> = shares.iter().map(|share| Row::of(share, &hosts)).collect();
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    if rows.is_empty() {
        inform!(common, "There are no shares; `gossamer share FOLDER/ --all-machines` adds one");
        return Ok(());
    }
    let heading = ["NAME", "FOLDER", "USE", "ADDRESS"].map(str::to_owned).to_vec();
    let cells: Vec<Vec<String>> =
        [heading].into_iter().chain(rows.into_iter().map(Row::into_cells)).collect();
    table::lines(&cells, &[]).iter().try_for_each(|line| show::line(line))
}

impl Row {
    fn of(share: &Share, hosts: &[String]) -> Row {
        let address = hosts.first().map(|host| Address::new(host, share.name.as_str()));
        let (unc, url) = address.map(|address| (address.unc, address.url)).unzip();
        Row {
            name: share.name.to_string(),
            folder: shown(share.folder.as_str()).to_owned(),
            read_only: share.is_read_only,
            time_machine: share.is_time_machine,
            unc,
            url,
        }
    }

    fn into_cells(self) -> Vec<String> {
        let purpose = match (self.read_only, self.time_machine) {
            (true, _) => "read-only",
            (false, true) => "Time Machine",
            (false, false) => "read, write",
        };
        vec![self.name, self.folder, purpose.to_owned(), self.unc.unwrap_or_else(|| "-".to_owned())]
    }
}
