//! One machine with a few files, people, programs and groups, none of which has a right to them yet.

use std::cell::Cell;
use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use bytes::Bytes;
use gossamer_actions::access::{Length, Report};
use gossamer_client::groups::Groups;
use gossamer_client::logins::{FormerPassword, PasswordHash, PasswordRequest, Protocol, id_of};
use gossamer_client::users::{Users, describe_user};
use gossamer_client::{Client, PutOptions, Token};
use gossamer_in_process::Machine;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::setting::{ON, TextSetting};
use gossamer_proto::v1::user_change::Kind as UserChange;
use gossamer_proto::v1::{AccessKey, AccessRow, GroupStep, Road};
use gossamer_s3_client::{Method, Request, Store};
use gossamer_world::random::Kernel;

use super::credential::{Credential, Door, connect_s3};
use super::device::Device;
use super::visitor::{Interface, Visitor};
use crate::dice::HOME;

pub(super) const DOCS: &str = "home/docs/";
/// The folders in which visitors try to write and delete.
pub(super) const FOLDERS: [&str; 3] = [DOCS, "home/docs/deep/", "home/out/"];
/// What they try to read. The last one may become a hard link of the first.
pub(super) const FILES: [&str; 3] = ["home/docs/a", "home/docs/deep/b", "home/out/c"];
/// Where they try to publish and subscribe, and the scope that grants it.
pub(super) const TOPIC: &str = "office/door";
pub(super) const TOPIC_SCOPE: &str = "$topics/office/#";
pub(super) const PEOPLE: [&str; 2] = ["anna", "ben"];
pub(super) const GROUPS: [&str; 2] = ["@staff", "@tax"];
/// A key that the first person has made.
pub(super) const CAMERA: &str = "camera";
/// A key that never has a right in the bucket, but signs requests to S3.
pub(super) const NEIGHBOUR: &str = "neighbour";
/// The id of the S3 user.
pub(super) const USER: &str = "scanner";
/// The key with which the journey changes the settings of S3.
pub(super) const ADMIN: &str = "admin";
const LOBBY: &str = "lobby/";
/// The doors that have to know the token.
const TOKEN_DOORS: [Door; 3] = [Door::Library, Door::Topics, Door::KeyForm];
/// Devices from this number on show credentials at doors. Those below it belong to the visitors.
const FIRST_TRYING_DEVICE: u16 = 1000;

/// At which doors a credential is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Showing {
    Everywhere,
    /// Another of its kind is shown everywhere.
    WherePromised,
}

pub(super) struct Office {
    /// Every credential that was ever issued, at each door that knows it.
    pub(super) visitors: Vec<Visitor>,
    /// The files whose own access control list is `private`.
    pub(super) private_files: BTreeSet<String>,
    /// The sessions of the people, with their clients.
    pub(super) people: Vec<(Token, Client)>,
    /// How many there have been.
    pub(super) inspections: Cell<u32>,
    admin: Store,
    next_device: u16,
    /// It is dropped last.
    pub(super) machine: Machine,
}

impl Office {
    pub(super) fn found() -> Result<Office> {
        let machine = Machine::start(tempfile::tempdir()?)?;
        let Machine { waiter, client, .. } = &machine;
        waiter.wait(client.configure_text(TextSetting::S3PublicAcls, ON))?;
        waiter.wait(client.configure_text(TextSetting::HookTargets, "127.0.0.1"))?;
        let (admin, _) = add_login(&machine, client, ADMIN, (EVERYTHING, Rights::OWN))?;
        let admin = connect_s3(&machine, Some(admin.describe_for_s3()))?;
        let mut office = Office {
            visitors: Vec::new(),
            private_files: BTreeSet::new(),
            people: Vec::new(),
            inspections: Cell::default(),
            admin,
            next_device: FIRST_TRYING_DEVICE,
            machine,
        };
        office.call_s3(&Request::new(Method::PUT, HOME.trim_end_matches('/'), ""))?;
        FILES.iter().try_for_each(|name| office.put(name, name))?;
        let token = Credential::of_key(&office.machine.token).with_row(Road::Token, "");
        office.add_credential(
            &Credential { id: "token".to_owned(), ..token },
            &TOKEN_DOORS,
            Showing::Everywhere,
        )?;
        office.add_visitor("", Interface::S3(connect_s3(&office.machine, None)?));
        office.add_person(PEOPLE[0], Showing::Everywhere)?;
        office.add_person(PEOPLE[1], Showing::WherePromised)?;
        office.add_programs()?;
        for group in GROUPS {
            office.machine.waiter.wait(Groups(&office.machine.client).change(GroupStep::Add, group, &[]))?;
        }
        Ok(office)
    }

    pub(super) fn report(&self, place: &str) -> Result<Vec<AccessRow>> {
        self.machine.waiter.wait(self.ask_for_report(place))
    }

    pub(super) async fn ask_for_report(&self, place: &str) -> Result<Vec<AccessRow>> {
        Ok(Box::pin(Report::make(&self.machine.client, place, None, Length::Full)).await?.rows)
    }

    pub(super) fn put(&self, name: &str, content: &str) -> Result<()> {
        let content = Bytes::from(content.to_owned());
        self.machine
            .waiter
            .wait(self.machine.client.put_bytes(name, content, PutOptions::default()))
            .map(drop)
    }

    pub(super) fn call_s3(&self, request: &Request) -> Result<()> {
        self.machine.waiter.wait(self.admin.call(request)).map(drop)
    }

    /// Sets the access control list of a file, or of the bucket.
    pub(super) fn set_acl(&self, name: &str, acl: &str) -> Result<()> {
        let (bucket, key) = name.split_once('/').unwrap_or((name, ""));
        self.call_s3(&Request::new(Method::PUT, bucket, key).query("acl", "").header("x-amz-acl", acl))
    }

    pub(super) fn change_users(&self, change: UserChange) -> Result<()> {
        self.machine.waiter.wait(Users(&self.machine.client).change("change a user".to_owned(), change))
    }

    /// Returns a device that nobody has used yet.
    pub(super) fn take_device(&mut self) -> Device {
        self.next_device += 1;
        Device { number: self.next_device, page: self.machine.page }
    }

    /// Adds a visitor that shows no credential.
    pub(super) fn add_visitor(&mut self, who: &str, interface: Interface) {
        self.visitors.push(Visitor {
            who: who.to_owned(),
            credential: None,
            door: None,
            interface,
            was_successful: Cell::default(),
        });
    }

    /// Shows a credential at doors, and adds a visitor for each that knows it. Those that are `promised` have to.
    pub(super) fn add_credential(
        &mut self,
        credential: &Credential,
        promised: &[Door],
        showing: Showing,
    ) -> Result<()> {
        let Credential { who, row, .. } = credential;
        let device = self.take_device();
        let doors = match showing {
            Showing::Everywhere => &Door::ALL[..],
            Showing::WherePromised => promised,
        };
        for &door in doors {
            let entered = credential.enter(door, &self.machine, device)?;
            ensure!(entered.is_some() || !promised.contains(&door), "{door:?} refuses {who:?} with {row:?}");
            self.visitors.extend(entered.map(|interface| Visitor {
                who: who.clone(),
                credential: row.clone(),
                door: Some(door),
                interface,
                was_successful: Cell::default(),
            }));
        }
        Ok(())
    }

    /// Adds the visitors of a login session. Returns its client.
    pub(super) fn add_session(&mut self, session: &Token, showing: Showing) -> Result<Client> {
        let client = connect(&self.machine, session.clone())?;
        let credential = Credential::of_key(session).with_row(Road::Session, &id_of(session).to_string());
        self.add_credential(&credential, &[Door::KeyForm], showing)?;
        Ok(client)
    }

    /// Adds a key that has an id, and its visitors. Returns its client.
    fn add_key(
        &mut self,
        maker: &Client,
        name: &str,
        rights: (&str, Rights),
        showing: Showing,
    ) -> Result<Client> {
        let (credential, client) = add_login(&self.machine, maker, name, rights)?;
        self.add_credential(&credential, &[Door::Library, Door::Topics, Door::S3], showing)?;
        Ok(client)
    }

    /// Gives a person one credential of each kind.
    fn add_person(&mut self, name: &str, showing: Showing) -> Result<()> {
        let owner = self.machine.client.clone();
        let waiter = self.machine.waiter.clone();
        let token = self.machine.token.clone();
        let client = self.add_key(&owner, name, (LOBBY, Rights::READ), showing)?;

        let accepted = token.for_client(name, &Kernel)?;
        waiter.wait(owner.invite(&accepted, &[]))?;
        let password = format!("the-password-of-{name}");
        let hash = PasswordHash::new(&password, &Kernel)?;
        let session = waiter.wait(owner.accept_invitation(&accepted, hash, ""))?;
        self.add_session(&session, showing)?;
        let credential = Credential::of_secret(name, &password).with_row(Road::Password, "");
        self.add_credential(&credential, &[Door::PasswordForm], showing)?;

        let open = token.for_client(name, &Kernel)?;
        waiter.wait(owner.invite(&open, &[]))?;
        let credential = Credential::of_key(&open).with_row(Road::Invitation, &id_of(&open).to_string());
        self.add_credential(&credential, &[Door::Library], showing)?;

        let secret = make_secret(&format!("{name}-for-s3"));
        let for_s3 = token.of_secret(name, &secret)?;
        waiter.wait(client.add_s3_key(&for_s3, &secret, ""))?;
        connect(&self.machine, for_s3.clone())?;
        let credential = Credential::of_secret(name, &secret).with_key(&for_s3);
        self.add_credential(
            &credential.with_row(Road::S3Key, &id_of(&for_s3).to_string()),
            &[Door::S3],
            showing,
        )?;

        for (protocol, road, door) in [
            (Protocol::Smb, Road::SmbPassword, Door::Library),
            (Protocol::Pair, Road::PairedFolder, Door::Library),
            (Protocol::WebDav, Road::WebdavPassword, Door::WebDav),
        ] {
            let request = PasswordRequest { name, protocol, device: "", former: FormerPassword::Stays };
            let made = waiter.wait(owner.add_program_password(&token, request))?;
            connect(&self.machine, made.key.clone())?;
            let credential = Credential::of_secret(name, &made.password).with_row(road, &made.id.to_string());
            // Samba's mounts and paired folders use the library with this key. That of WebDAV never leaves the gateway.
            let key = (door == Door::Library).then_some(made.key);
            self.add_credential(&Credential { key, ..credential }, &[door], showing)?;
        }
        self.people.push((session, client));
        Ok(())
    }

    fn add_programs(&mut self) -> Result<()> {
        let owner = self.machine.client.clone();
        let waiter = self.machine.waiter.clone();
        self.add_key(&owner, NEIGHBOUR, (LOBBY, Rights::READ), Showing::WherePromised)?;

        // It keeps its grant, but has only what its maker gets later.
        let maker = self.people[0].1.clone();
        waiter.wait(owner.grant_key(PEOPLE[0], &[(HOME.to_owned(), Rights::OWN)], &[]))?;
        self.add_key(&maker, CAMERA, (HOME, Rights::READ | Rights::WRITE), Showing::Everywhere)?;
        waiter.wait(owner.grant_key(PEOPLE[0], &[], &[HOME.to_owned()]))?;

        let secret = make_secret(USER);
        let user = describe_user(&self.machine.token, USER, &secret, &Kernel)?;
        let name = user.name.clone();
        self.change_users(UserChange::PutUser(user))?;
        let key = self.machine.token.of_secret(&name, &secret)?;
        let credential =
            Credential { id: USER.to_owned(), ..Credential::of_secret(&name, &secret).with_key(&key) };
        self.add_credential(&credential, &[Door::S3, Door::Sts], Showing::Everywhere)?;

        let id = "further-key";
        let further = AccessKey {
            id: id.to_owned(),
            secret: make_secret(id),
            parent: USER.to_owned(),
            ..AccessKey::default()
        };
        self.change_users(UserChange::AddAccessKey(further))?;
        let credential = Credential::of_secret(&name, &make_secret(id)).with_row(Road::AccessKey, id);
        self.add_credential(&credential, &[Door::S3], Showing::Everywhere)
    }
}

fn make_secret(id: &str) -> String {
    format!("the-secret-of-{id}")
}

fn add_login(
    machine: &Machine,
    maker: &Client,
    name: &str,
    (scope, rights): (&str, Rights),
) -> Result<(Credential, Client)> {
    let secret = make_secret(name);
    let key = machine.token.of_secret(name, &secret)?;
    machine.waiter.wait(maker.add_login(&key, (name, &secret), &[(scope.to_owned(), rights)], None))?;
    Ok((Credential::of_secret(name, &secret).with_key(&key), connect(machine, key)?))
}

/// Returns when the queue server knows the key.
pub(super) fn connect(machine: &Machine, key: Token) -> Result<Client> {
    let client = machine.connect(key)?;
    machine.waiter.poll("a new key", async || client.keys().await.ok())?;
    Ok(client)
}
