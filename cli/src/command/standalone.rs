//! `gossamer queue ls` and `gossamer queue remove`: the queue servers that are not part of a `gossamer up`.

use gossamer_proto::hex;
use serde::Serialize;

use super::{own_client, shut_out};
use crate::args::{Common, QueueAction};
use crate::failure::Failure;
use crate::show::{self, table};

/// A queue server in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row {
    address: String,
    connected: bool,
    machine_key: String,
}

pub(super) async fn run(common: &Common, action: QueueAction) -> Result<(), Failure> {
    match action {
        QueueAction::Ls => list(common).await,
        QueueAction::Remove { addr } => shut_out::queue_server(common, &addr).await,
    }
}

async fn list(common: &Common) -> Result<(), Failure> {
    let servers = own_client(common).await?.standalone_servers().await?;
    let mut rows = servers.into_iter().map(|server| Row {
        address: server.addr,
        connected: server.is_connected,
        machine_key: hex(server.key.as_bytes()),
    });
    if common.json {
        return rows.try_for_each(|row| show::json(&row));
    }
    let cells = |row: Row| vec![row.address, if row.connected { "connected" } else { "absent" }.to_owned()];
    table::lines(&rows.map(cells).collect::<Vec<_>>(), &[]).iter().try_for_each(|line| show::line(line))
}
