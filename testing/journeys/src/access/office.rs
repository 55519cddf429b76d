//! One machine with a few files, people, programs and groups, none of which has a right to them yet.

use std::collections::BTreeSet;

use anyhow::Result;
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

use super::visitor::{Interface, Visitor, connect_s3};
use crate::dice::HOME;

pub(super) const DOCS: &str = "home/docs/";
/// The folders in which visitors try to write and delete.
pub(super) const FOLDERS: [&str; 3] = [DOCS, "home/docs/deep/", "home/out/"];
/// What they try to read. The last one may become a hard link of the first.
pub(super) const FILES: [&str; 3] = ["home/docs/a", "home/docs/deep/b", "home/out/c"];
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

pub(super) struct Office {
    /// Every credential that was ever issued, at each of its interfaces.
    pub(super) visitors: Vec<Visitor>,
    /// The files whose own access control list is `private`.
    pub(super) private_files: BTreeSet<String>,
    /// The sessions of the people, with their clients.
    pub(super) people: Vec<(Token, Client)>,
    admin: Store,
    /// It is dropped last.
    pub(super) machine: Machine,
}

impl Office {
    pub(super) fn found() -> Result<Office> {
        let machine = Machine::start(tempfile::tempdir()?)?;
        let Machine { waiter, client, .. } = &machine;
        waiter.wait(client.configure_text(TextSetting::S3PublicAcls, ON))?;
        add_login(&machine, client, ADMIN, (EVERYTHING, Rights::OWN))?;
        let admin = connect_s3(&machine, Some((ADMIN, &make_secret(ADMIN))))?;
        let mut office = Office {
            visitors: Vec::new(),
            private_files: BTreeSet::new(),
            people: Vec::new(),
            admin,
            machine,
        };
        office.call_s3(&Request::new(Method::PUT, HOME.trim_end_matches('/'), ""))?;
        FILES.iter().try_for_each(|name| office.put(name, name))?;
        office.add_visitor("", Some((Road::Token, "")), Interface::Library(office.machine.client.clone()));
        office.add_s3_visitor("", None, None)?;
        PEOPLE.iter().try_for_each(|name| office.add_person(name))?;
        office.add_programs()?;
        for group in GROUPS {
            office.machine.waiter.wait(Groups(&office.machine.client).change(GroupStep::Add, group, &[]))?;
        }
        Ok(office)
    }

    pub(super) fn report(&self, place: &str) -> Result<Vec<AccessRow>> {
        Ok(self.machine.waiter.wait(Report::make(&self.machine.client, place, None, Length::Full))?.rows)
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

    pub(super) fn add_visitor(&mut self, who: &str, credential: Option<(Road, &str)>, interface: Interface) {
        let credential = credential.map(|(road, id)| (road, id.to_owned()));
        self.visitors.push(Visitor { who: who.to_owned(), credential, interface });
    }

    fn add_s3_visitor(&mut self, who: &str, road: Option<Road>, login: Option<(&str, &str)>) -> Result<()> {
        let store = connect_s3(&self.machine, login)?;
        self.add_visitor(who, road.zip(login.map(|(id, _)| id)), Interface::S3(store));
        Ok(())
    }

    /// Adds a key that has an id, and its visitors. Returns its client.
    fn add_key(&mut self, maker: &Client, name: &str, rights: (&str, Rights)) -> Result<Client> {
        let client = add_login(&self.machine, maker, name, rights)?;
        self.add_visitor(name, None, Interface::Library(client.clone()));
        self.add_s3_visitor(name, None, Some((name, &make_secret(name))))?;
        Ok(client)
    }

    /// Gives a person one credential of each kind.
    fn add_person(&mut self, name: &str) -> Result<()> {
        let owner = self.machine.client.clone();
        let waiter = self.machine.waiter.clone();
        let token = self.machine.token.clone();
        let client = self.add_key(&owner, name, (LOBBY, Rights::READ))?;

        let invitation = token.for_client(name, &Kernel)?;
        waiter.wait(owner.invite(&invitation, &[]))?;
        let session = waiter.wait(owner.accept_invitation(&invitation, PasswordHash::unmatchable(), ""))?;
        connect(&self.machine, session.clone())?;
        let browser = Interface::sign_in(&self.machine, &session)?;
        self.add_visitor(name, Some((Road::Session, &id_of(&session).to_string())), browser);

        let secret = make_secret(&format!("{name}-for-s3"));
        let for_s3 = token.of_secret(name, &secret)?;
        waiter.wait(client.add_s3_key(&for_s3, &secret, ""))?;
        self.add_s3_visitor(name, Some(Road::S3Key), Some((&id_of(&for_s3).to_string(), &secret)))?;

        for (protocol, road) in [
            (Protocol::Smb, Road::SmbPassword),
            (Protocol::Pair, Road::PairedFolder),
            (Protocol::WebDav, Road::WebdavPassword),
        ] {
            let request = PasswordRequest { name, protocol, device: "", former: FormerPassword::Stays };
            let made = waiter.wait(owner.add_program_password(&token, request))?;
            let client = connect(&self.machine, made.key)?;
            // Samba's mounts and paired folders use the library with this key.
            let interface = match protocol {
                Protocol::Smb | Protocol::Pair => Interface::Library(client),
                Protocol::WebDav => Interface::WebDav(format!("{name}:{}", made.password)),
            };
            self.add_visitor(name, Some((road, &made.id.to_string())), interface);
        }
        self.people.push((session, client));
        Ok(())
    }

    fn add_programs(&mut self) -> Result<()> {
        let owner = self.machine.client.clone();
        let waiter = self.machine.waiter.clone();
        self.add_key(&owner, NEIGHBOUR, (LOBBY, Rights::READ))?;

        // It keeps its grant, but has only what its maker gets later.
        let maker = self.people[0].1.clone();
        waiter.wait(owner.grant_key(PEOPLE[0], &[(HOME.to_owned(), Rights::OWN)], &[]))?;
        self.add_key(&maker, CAMERA, (HOME, Rights::READ | Rights::WRITE))?;
        waiter.wait(owner.grant_key(PEOPLE[0], &[], &[HOME.to_owned()]))?;

        let user = describe_user(&self.machine.token, USER, &make_secret(USER), &Kernel)?;
        let name = user.name.clone();
        self.change_users(UserChange::PutUser(user))?;
        self.add_s3_visitor(&name, None, Some((USER, &make_secret(USER))))?;
        let id = "further-key";
        let further = AccessKey {
            id: id.to_owned(),
            secret: make_secret(id),
            parent: USER.to_owned(),
            ..AccessKey::default()
        };
        self.change_users(UserChange::AddAccessKey(further))?;
        self.add_s3_visitor(&name, Some(Road::AccessKey), Some((id, &make_secret(id))))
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
) -> Result<Client> {
    let secret = make_secret(name);
    let key = machine.token.of_secret(name, &secret)?;
    machine.waiter.wait(maker.add_login(&key, (name, &secret), &[(scope.to_owned(), rights)], None))?;
    connect(machine, key)
}

/// Returns when the queue server knows the key.
pub(super) fn connect(machine: &Machine, key: Token) -> Result<Client> {
    let client = machine.connect(key)?;
    machine.waiter.poll("a new key", async || client.keys().await.ok())?;
    Ok(client)
}
