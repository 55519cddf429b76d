//! A person with every kind of credential signs in at a provider, which later disables her. Another becomes an administrator.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use gossamer_actions::access::Remedy;
use gossamer_client::Token;
use gossamer_client::administrators::Administrators;
use gossamer_client::groups::Groups;
use gossamer_client::logins::SignInMethod;
use gossamer_client::provider::Provider;
use gossamer_mock_provider::{CLIENT_ID, CLIENT_SECRET, MockProvider};
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{self, GroupStep, Road};
use gossamer_world::random::Kernel;

use super::changes::{Change, LinkKind};
use super::office::{CAMERA, DOCS, GROUPS, Office, PEOPLE, Showing};
use super::visitor::{Interface, Visitor};
use super::{compare, remedies};
use crate::dice::HOME;

const LEAVER: &str = PEOPLE[0];
/// A session, an S3 key, SMB, WebDAV, a paired folder, a link and the camera.
const CREDENTIALS: usize = 7;
/// For how long a gateway may go on as before, with room for a busy machine.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) fn take_leaver_journey() -> Result<()> {
    let mut office = Office::found()?;
    let waiter = office.machine.waiter.clone();
    let client = office.machine.client.clone();
    let provider = waiter.wait(MockProvider::start())?;
    provider.state().accounts.insert(LEAVER, vec!["staff"]);
    waiter.wait(Provider(&client).set(v1::Provider {
        issuer: provider.issuer(),
        client_id: CLIENT_ID.to_owned(),
        client_secret: CLIENT_SECRET.to_owned(),
        page_url: format!("http://{}/", office.machine.page),
        groups_claim: "groups".to_owned(),
        scopes: Vec::new(),
        confirm_every_ms: 1000,
        ..v1::Provider::default()
    }))?;
    waiter.wait(Groups(&client).change_with_claim(GroupStep::Map, GROUPS[0], &[], "staff"))?;
    Change::Grant { holder: GROUPS[0], scope: HOME, rights: Rights::READ | Rights::WRITE }
        .apply(&mut office)?;
    // It lets in whoever can sign a request, even without rights.
    Change::Acl { name: HOME, acl: "authenticated-read" }.apply(&mut office)?;

    let invitation = office.machine.token.for_client(LEAVER, &Kernel)?;
    waiter.wait(client.invite_again(&invitation, SignInMethod::Provider))?;
    sign_in(&mut office, &provider, invitation.to_string())?;
    end_own_secret(&mut office, LEAVER);
    Change::Link { maker: Some(0), scope: DOCS, kind: LinkKind::Reading }.apply(&mut office)?;
    wait_for_successes(&office, CREDENTIALS)?;
    compare::check(&office, |_| true)?;

    provider.state().accounts.clear();
    wait_for_successes(&office, 0)?;
    let rows = office.report(HOME)?;
    ensure!(
        rows.iter().filter(|row| row.who == LEAVER || row.who == CAMERA).all(|row| row.is_suspended),
        "{rows:#?}"
    );
    provider.state().accounts.insert(LEAVER, vec!["staff"]);
    sign_in(&mut office, &provider, String::new())?;
    ensure!(count_successes(&office)? == 0, "something works before the review");
    waiter.wait(Provider(&office.people[0].1).resume(LEAVER))?;
    // Her WebDAV password has not counted as a wrong one, so the same device gets in.
    wait_for_successes(&office, CREDENTIALS)?;

    waiter.wait(Administrators(&client).add(PEOPLE[1]))?;
    end_own_secret(&mut office, PEOPLE[1]);
    compare::check(&office, |_| true)?;
    for road in [Road::Administrator, Road::ProviderClaim] {
        let rows = office.report(HOME)?;
        let remedy = rows.iter().find(|row| row.road() == road).and_then(Remedy::of);
        remedies::apply(remedy.with_context(|| format!("no row for {road:?}"))?, &mut office)?;
    }
    let rows = office.report(HOME)?;
    ensure!(rows.iter().all(|row| !PEOPLE.contains(&row.who.as_str())), "{rows:#?}");
    compare::check(&office, |_| true).map(drop)
}

fn sign_in(office: &mut Office, provider: &MockProvider, invitation: String) -> Result<()> {
    let machine = &office.machine;
    let random = "0".repeat(64);
    let begin = v1::BeginSignIn {
        state: random.clone(),
        nonce: random.clone(),
        verifier: random.clone(),
        is_fresh: false,
    };
    let (code, _) =
        provider.sign_in(&machine.waiter.wait(Provider(&machine.client).begin_sign_in(begin))?, LEAVER);
    let finish =
        v1::FinishSignIn { code, nonce: random.clone(), verifier: random, device: String::new(), invitation };
    let session: Token = machine.waiter.wait(Provider(&machine.client).finish_sign_in(finish))?.parse()?;
    let client = office.add_session(&session, Showing::Everywhere)?;
    office.people[0] = (session, client);
    Ok(())
}

/// From now on, no row explains a success with the secret with which this key was made.
fn end_own_secret(office: &mut Office, name: &str) {
    for visitor in office.visitors.iter_mut().filter(|visitor| visitor.who == name) {
        visitor.credential.get_or_insert_with(|| (Road::Unspecified, String::new()));
    }
}

/// Counts the credentials of the leaver, and of what she has made, that can do anything.
fn count_successes(office: &Office) -> Result<usize> {
    let is_link = |visitor: &&Visitor| matches!(visitor.interface, Interface::Link { .. });
    let links = office.visitors.iter().filter(is_link).map(|visitor| visitor.who.as_str());
    let holders: Vec<&str> = links.chain([LEAVER, CAMERA]).collect();
    let hers = compare::list_successful(office)?.into_iter().filter(|it| holders.contains(&it.who.as_str()));
    Ok(hers.map(|visitor| (&visitor.who, &visitor.credential)).collect::<BTreeSet<_>>().len())
}

fn wait_for_successes(office: &Office, expected: usize) -> Result<()> {
    let begun = Instant::now();
    loop {
        let count = count_successes(office)?;
        if count == expected {
            return Ok(());
        }
        ensure!(begun.elapsed() < SETTLE_TIMEOUT, "{count} of her credentials work, not {expected}");
    }
}
