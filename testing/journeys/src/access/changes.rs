//! What opens roads, or narrows them.

use anyhow::{Context, Result};
use gossamer_client::groups::Groups;
use gossamer_client::link::{Amount, LinkRequest};
use gossamer_client::logins::PasswordHash;
use gossamer_client::saves::Interest;
use gossamer_client::{AskError, Kind};
use gossamer_proto::history::bucket_of;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::v1::user_change::Kind as UserChange;
use gossamer_proto::v1::{BindPolicies, GroupStep, NamedPolicy, Road};
use gossamer_s3_client::{Method, Request};
use gossamer_world::random::Kernel;
use serde_json::{Value, json};

use super::credential::Credential;
use super::office::{
    CAMERA, FILES, FOLDERS, GROUPS, NEIGHBOUR, Office, PEOPLE, Showing, TOPIC_SCOPE, USER, connect,
};
use super::receiver::Receiver;
use super::visitor::Interface;
use crate::dice::{Dice, HOME};
use crate::drivers::{Disks, Mount};

const PATTERNS: [&str; 5] = ["home/*", "home/docs/*", "home/docs/deep/*", "home/*/c", "home/docs/a"];
const LINK_PASSWORD: &str = "the-password-of-the-link";

#[derive(Clone, Copy, Debug)]
pub(super) enum LinkKind {
    Reading,
    WithPassword,
    Upload,
}

#[derive(Debug)]
pub(super) enum Change {
    Grant {
        holder: &'static str,
        scope: &'static str,
        rights: Rights,
    },
    Revoke {
        holder: &'static str,
        scope: &'static str,
    },
    Join {
        group: &'static str,
        key: &'static str,
    },
    /// By a person, or by the token. A person who lacks the rights makes none.
    Link {
        maker: Option<usize>,
        scope: &'static str,
        kind: LinkKind,
    },
    Hook(&'static str),
    Backup,
    BucketPolicy(Value),
    UserPolicy(Value),
    Acl {
        name: &'static str,
        acl: &'static str,
    },
    HardLink,
    /// Deletes a file, and stores another under its name.
    Replace(&'static str),
}

/// Returns changes of every kind in a random order. `None` if a list of choices is empty.
pub(super) fn draw(dice: &mut Dice) -> Option<Vec<Change>> {
    let scopes = || FOLDERS.into_iter().chain(FOLDERS).chain(FILES).chain([HOME, EVERYTHING]);
    let holders = || PEOPLE.into_iter().chain(GROUPS);
    let all_rights = [Rights::READ, Rights::WRITE, Rights::READ | Rights::WRITE, Rights::OWN];
    let mut changes = Vec::new();
    for holder in holders().chain([dice.pick(holders())?]) {
        changes.push(Change::Grant { holder, scope: dice.pick(scopes())?, rights: dice.pick(all_rights)? });
    }
    for key in [PEOPLE[0], PEOPLE[1], dice.pick(PEOPLE.into_iter().chain([CAMERA]))?] {
        changes.push(Change::Join { group: dice.pick(GROUPS)?, key });
    }
    let makers = [None, Some(0), Some(1)];
    changes.extend([
        Change::Revoke { holder: dice.pick(holders())?, scope: dice.pick(FOLDERS)? },
        Change::Link {
            maker: None,
            scope: dice.pick(FOLDERS.into_iter().chain(FILES))?,
            kind: LinkKind::Reading,
        },
        Change::Link { maker: dice.pick(makers)?, scope: dice.pick(FOLDERS)?, kind: LinkKind::Reading },
        Change::Link { maker: dice.pick(makers)?, scope: dice.pick(FOLDERS)?, kind: LinkKind::Upload },
        Change::Acl { name: dice.pick(FILES)?, acl: "public-read" },
        Change::Acl {
            name: HOME,
            acl: dice.pick(["public-read", "public-read-write", "authenticated-read"])?,
        },
        Change::HardLink,
        Change::Replace(FILES[1]),
        Change::Link { maker: None, scope: dice.pick(FOLDERS)?, kind: LinkKind::WithPassword },
        Change::Grant {
            holder: dice.pick(holders())?,
            scope: TOPIC_SCOPE,
            rights: Rights::READ | Rights::WRITE,
        },
        Change::Hook(dice.pick(FOLDERS.into_iter().chain([HOME]))?),
        Change::Backup,
    ]);
    let named = json!({ "AWS": format!("arn:aws:iam:::user/{NEIGHBOUR}") });
    let statements = [
        draw_statement(
            dice,
            "Allow",
            Some(json!("*")),
            &["s3:GetObject", "s3:PutObject", "s3:DeleteObject"],
        )?,
        draw_statement(dice, "Allow", Some(named), &["s3:GetObject"])?,
        draw_statement(dice, "Deny", Some(json!("*")), &["s3:GetObject", "s3:DeleteObject"])?,
    ];
    changes.push(Change::BucketPolicy(json!({ "Statement": statements })));
    let statements = [
        draw_statement(dice, "Allow", None, &["s3:*", "s3:GetObject"])?,
        draw_statement(dice, "Deny", None, &["s3:PutObject", "s3:DeleteObject"])?,
    ];
    changes.push(Change::UserPolicy(json!({ "Statement": statements })));
    let mut shuffled = Vec::new();
    while let Some(at) = dice.pick(0..changes.len()) {
        shuffled.push(changes.swap_remove(at));
    }
    Some(shuffled)
}

fn draw_statement(
    dice: &mut Dice,
    effect: &str,
    principal: Option<Value>,
    actions: &[&str],
) -> Option<Value> {
    let resource = format!("arn:aws:s3:::{}", dice.pick(PATTERNS)?);
    let mut statement = json!({ "Effect": effect, "Action": dice.pick(actions)?, "Resource": resource });
    if let Some(principal) = principal {
        statement["Principal"] = principal;
    }
    Some(statement)
}

impl Change {
    pub(super) fn apply(&self, office: &mut Office) -> Result<()> {
        let waiter = office.machine.waiter.clone();
        let client = office.machine.client.clone();
        match *self {
            Change::Grant { holder, scope, rights } => {
                waiter.wait(client.grant_key(holder, &[(scope.to_owned(), rights)], &[]))
            }
            Change::Revoke { holder, scope } => {
                waiter.wait(client.grant_key(holder, &[], &[scope.to_owned()]))
            }
            Change::Join { group, key } => {
                waiter.wait(Groups(&client).change(GroupStep::Join, group, &[key.to_owned()]))
            }
            Change::Link { maker, scope, kind } => make_link(office, maker, scope, kind),
            Change::Hook(folder) => {
                let receiver = waiter.wait(Receiver::start())?;
                waiter.wait(client.add_hook(Interest::Changes, folder, &receiver.url, false))?;
                office.add_visitor(&receiver.url.clone(), Interface::Hook(receiver));
                Ok(())
            }
            Change::Backup => {
                let disks = Disks::new()?;
                disks.add_job(&office.machine, None)?;
                let plan = waiter.wait(client.backups())?.jobs.iter().find_map(|job| job.plan.clone());
                office.add_visitor(&plan.context("no job")?.machine, Interface::Backup(disks));
                Ok(())
            }
            Change::BucketPolicy(ref policy) => {
                let request = Request::new(Method::PUT, bucket_of(HOME), "").query("policy", "");
                office.call_s3(&request.body(policy.to_string()))
            }
            Change::UserPolicy(ref policy) => {
                let name = "drawn".to_owned();
                office.change_users(UserChange::PutPolicy(NamedPolicy {
                    name: name.clone(),
                    document: policy.to_string(),
                }))?;
                let bind =
                    BindPolicies { id: USER.to_owned(), attached: vec![name], ..BindPolicies::default() };
                office.change_users(UserChange::Bind(bind))
            }
            Change::Acl { name, acl } => office.set_acl(name, acl),
            Change::HardLink => {
                waiter.wait(client.delete(FILES[2], None))?;
                let mount = Mount::start(&office.machine)?;
                let from = mount.prepare_path(FILES[0])?;
                let to = mount.prepare_path(FILES[2])?;
                mount.run_program(async |kernel| kernel.make_hard_link(&from, &to).await)
            }
            Change::Replace(name) => {
                waiter.wait(client.delete(name, None))?;
                office.put(name, "another file")
            }
        }
    }
}

fn make_link(office: &mut Office, maker: Option<usize>, scope: &str, kind: LinkKind) -> Result<()> {
    let machine = &office.machine;
    let (own, client) = match maker {
        Some(person) => (&office.people[person].0, &office.people[person].1),
        None => (&machine.token, &machine.client),
    };
    let mut request = LinkRequest { name: scope.to_owned(), until_ms: None, password: None, limit: None };
    match kind {
        LinkKind::Reading => {}
        LinkKind::WithPassword => request.password = Some(PasswordHash::new(LINK_PASSWORD, &Kernel)?),
        LinkKind::Upload => request.limit = Some(Amount::DEFAULT_LIMIT),
    }
    let made = machine.waiter.wait(async {
        match request.make(client, own).await {
            Err(error) if maker.is_some() && error.kind() == Kind::Refused => Ok::<_, AskError>(None),
            made => made.map(Some),
        }
    })?;
    let Some((mut link, _)) = made else { return Ok(()) };
    link.name.clear();
    let path = link.path();
    let key = link.key(&machine.token)?;
    let (_, secret) = path.trim_end_matches('/').rsplit_once('.').context("the link has no secret")?;
    let mut credential = Credential::of_secret(&link.key_name, secret).with_key(&key);
    if link.is_guarded() {
        // Its secret is no key, so no row explains a success at another door.
        credential = credential.with_row(Road::Unspecified, "");
    } else {
        connect(machine, key)?;
    }
    let cookie = match kind {
        LinkKind::WithPassword => {
            // Without the password, the holder of the address is a stranger, whom no row explains.
            office.add_visitor("", Interface::Link { path: path.clone(), cookie: None });
            let device = office.take_device();
            office.machine.waiter.wait(device.unlock(&path, LINK_PASSWORD))?
        }
        LinkKind::Reading | LinkKind::Upload => None,
    };
    let interface = match kind {
        LinkKind::Upload => Interface::UploadLink { path, folder: scope.to_owned() },
        LinkKind::Reading | LinkKind::WithPassword => Interface::Link { path, cookie },
    };
    office.add_visitor(&link.key_name, interface);
    office.add_credential(&credential, &[], Showing::Everywhere)
}
