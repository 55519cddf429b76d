//! Programs that use the client library on another host, and have only a token or a key. The test starts its own executable there, which
//! contains the library's examples.

#[path = "../../../../client/examples/conditional_writes.rs"]
mod conditional_writes;
#[path = "../../../../client/examples/put_and_get.rs"]
mod put_and_get;
#[path = "../../../../client/examples/transactions.rs"]
mod transactions;
#[path = "../../../../client/examples/watch.rs"]
mod watch;

use std::env;
use std::error::Error;
use std::time::Duration;

use gossamer_client::{Client, Config, Token};
use gossamer_world::random::Kernel;

use super::lab::Lab;
use crate::cluster::wait;

/// Prints how an attempt to connect ends, with the variables `ADDRESS` and `PATIENCE_S`.
#[tokio::main]
async fn connect() -> Result<(), Box<dyn Error>> {
    let (token, queues) = (env::var("GOSSAMER_TOKEN")?, env::var("ADDRESS").into_iter().collect());
    let patience = Duration::from_secs(env::var("PATIENCE_S").map_or(Ok(30), |text| text.parse())?);
    let connecting =
        async move { Client::connect_with(Config { queues, patience, ..Config::for_token(&token)? }).await };
    match tokio::spawn(connecting).await? {
        Ok(_) => println!("connected"),
        Err(error) => println!("{:?}: {error}", error.kind()),
    }
    Ok(())
}

#[test]
fn programs() {
    match env::var("GOSSAMER_EXAMPLE").as_deref() {
        Ok("put_and_get") => return put_and_get::main().unwrap(),
        Ok("conditional_writes") => return conditional_writes::main().unwrap(),
        Ok("transactions") => return transactions::main().unwrap(),
        Ok("watch") => return watch::main().unwrap(),
        Ok(_) => return connect().unwrap(),
        Err(_) => {}
    }
    let Some(lab) = Lab::start(5) else { return };
    let executable = env::current_exe().unwrap();
    let this_test = [executable.to_str().unwrap(), "--exact", "lan::library::programs", "--nocapture"];
    let prints = |host: &str, example: &str, token: &str, variables: &[&str], expected: &str| {
        let (example, token) = (format!("GOSSAMER_EXAMPLE={example}"), format!("GOSSAMER_TOKEN={token}"));
        let folder = lab.path(host);
        let begin = ["env", "-C", folder.to_str().unwrap(), &example, &token];
        let printed = lab.run(host, &[&begin, variables, &this_test].concat()).ok().text();
        assert!(printed.contains(expected), "{expected}: {printed}");
    };
    let clients = lab.found("h1", "lab");
    let token = &clients.token;
    clients.wait_voters("h1", 1);

    // A pasted token is enough. The watcher knows only the first machine.
    prints("h4", "put_and_get", &format!("gossamer up --token '{token}'\n"), &[], "copy.txt says Hello");
    lab.spawn("h4", "watch", &this_test, &[("GOSSAMER_EXAMPLE", "watch"), ("GOSSAMER_TOKEN", token)]);
    let watched = |line: &str| wait(line, || lab.log("h4", "watch").contains(line).then_some(()));
    watched("found examples/hello.txt");

    // So is a key, until it ends, on a host that can remember nothing.
    let key =
        clients.run("h1", &["key", "add", "anna", "--read", "examples/", "--write", "examples/"]).ok().text();
    prints("h5", "conditional_writes", &key, &["HOME="], "counted to 1");
    clients.run("h1", &["key", "end", "anna"]).ok();
    let other = Token::draw("lab", &Kernel).unwrap().to_string();
    prints("h5", "connect", &other, &["ADDRESS=10.1.0.1"], "that is of another cluster");
    prints("h5", "connect", &other, &[], "Refused: heard cluster lab");
    prints("h5", "connect", &token[..40], &[], "Usage: the token is incomplete");
    prints("h5", "connect", token, &["ADDRESS=a b"], "Usage: \"a b\" is not an address");
    clients.up(&["h2", "h3"]);
    clients.wait_voters("h1", 3);
    prints("h5", "connect", &key, &["HOME="], "does not know the key anna");

    // Without broadcasts, one address is needed.
    lab.call(&["mute", "h5"]);
    prints("h5", "connect", token, &["PATIENCE_S=1"], "Unavailable: no machine of cluster lab answered");
    prints("h5", "connect", token, &["ADDRESS=10.1.0.1"], "connected");

    // The first machine dies. New programs and running ones go on.
    lab.call(&["kill", "h1"]);
    prints("h4", "conditional_writes", token, &[], "counted to 2");
    watched("replaced examples/counter");
    prints("h4", "transactions", token, &[], "both accounts have version");
    watched("created examples/accounts/ben");
}
