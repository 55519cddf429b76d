//! [Passwords for programs](gossamer_proto::password): generates them, and reads them for the gateways that check them.
//!
//! # Invariants
//! - A password alone yields no key. That takes its salt, which only members of the cluster can read.

use std::fmt;

use gossamer_proto::password::Protocol;
use gossamer_proto::v1::{self, KeyLogins, LoginList, ReadLogins, change_login::Change, task};
use gossamer_world::Random;

use super::{ChildId, child, id_of};
use crate::{AskError, Client, Login, Token};

/// Small letters that resemble no other letter or digit. There are 16, so each has 4 random bits.
const LETTERS: &[u8; 16] = b"abcdefhkmnpstwxz";
/// With [`GROUP_LETTERS`], this makes 100 bits.
const GROUPS: usize = 5;
const GROUP_LETTERS: usize = 5;

/// A password for programs, and the child key with which a gateway acts for its holder. `Debug` shows no secret.
#[derive(Clone, PartialEq, Eq)]
pub struct ProgramPassword {
    /// Names it. A new password has another id.
    pub id: ChildId,
    /// The name of the person's key, which is also the user name.
    pub name: String,
    /// What the person types.
    pub password: String,
    /// May read and write what the person may.
    pub key: Token,
}

/// Passwords for one protocol, each list sorted by name.
#[derive(Debug)]
pub struct ProgramPasswords {
    /// Those that let their holder in.
    pub usable: Vec<ProgramPassword>,
    /// Those whose holder is suspended.
    pub suspended: Vec<ProgramPassword>,
}

/// What happens to a password that the person has for the same protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormerPassword {
    /// It stays. Unless the protocol [takes several](Protocol::takes_several), no new one is made: the error is of the kind
    /// [`Condition`](crate::Kind::Condition).
    Stays,
    /// It ends.
    Ends,
}

/// What is asked for.
#[derive(Clone, Copy, Debug)]
pub struct PasswordRequest<'a> {
    /// The name of the person's key.
    pub name: &'a str,
    /// Where the password is accepted.
    pub protocol: Protocol,
    /// Where it was made, for `gossamer session ls`.
    pub device: &'a str,
    /// Whether it may take the place of another one.
    pub former: FormerPassword,
}

impl fmt::Debug for ProgramPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ProgramPassword({} of {})", self.id, self.name)
    }
}

impl ProgramPassword {
    /// `cluster` is the token, or any key of the cluster. `None` if no key can have the name.
    fn derive(login: Login, cluster: &Token) -> Option<ProgramPassword> {
        let key = login.key(cluster).ok()?;
        Some(ProgramPassword { id: id_of(&key), name: login.name, password: login.secret, key })
    }
}

impl Client {
    /// Generates a password. `own` is the token or key of this client: the person's, or one that owns everything. A queue server may need a
    /// moment more to know the new key.
    pub async fn add_program_password(
        &self,
        own: &Token,
        request: PasswordRequest<'_>,
    ) -> Result<ProgramPassword, AskError> {
        let PasswordRequest { name, protocol, device, former } = request;
        let (doing, random) = (format!("make the {protocol} password"), &*self.0.world.random);
        let login = Login::salted(name, &draw(random), random);
        let salt = login.salt.clone();
        let Some(made) = ProgramPassword::derive(login, own) else {
            let failure = v1::Failure::new(v1::Code::NotFound, format!("there is no key {name:?}"));
            return Err(AskError::Failure { doing, failure });
        };
        let secret = made.password.clone();
        let child = Some(v1::ChildKey { secret, salt, ..child(protocol.kind(), &made.key, device) });
        let add = v1::AddPassword { child, replaces: former == FormerPassword::Ends };
        self.change_login(doing, name, Change::AddPassword(add)).await?;
        Ok(made)
    }

    /// The usable passwords for a protocol of the key `name`, or with `""` of all keys, sorted by name. `token` is the token of the cluster, which
    /// this client has to use, too.
    pub async fn program_passwords(
        &self,
        token: &Token,
        protocol: Protocol,
        name: &str,
    ) -> Result<Vec<ProgramPassword>, AskError> {
        Ok(self.read_program_passwords(token, protocol, name).await?.usable)
    }

    /// Like [`Client::program_passwords`], but also returns those of suspended people.
    pub async fn read_program_passwords(
        &self,
        token: &Token,
        protocol: Protocol,
        name: &str,
    ) -> Result<ProgramPasswords, AskError> {
        let read = ReadLogins { reveals_passwords: true, name: name.to_owned(), ..ReadLogins::default() };
        let list: LoginList =
            self.query("read the passwords for programs", task::Kind::ReadLogins(read)).await?;
        let collect = |keys: Vec<KeyLogins>| {
            let mut passwords: Vec<_> =
                keys.into_iter().filter_map(|key| find(key, protocol, token)).collect();
            passwords.sort_unstable_by(|one, other| one.name.cmp(&other.name));
            passwords
        };
        Ok(ProgramPasswords { usable: collect(list.keys), suspended: collect(list.suspended) })
    }
}

/// Apply cannot check that a child key derives from its password. One that does not is left out, because it could be any other key.
fn find(key: KeyLogins, protocol: Protocol, token: &Token) -> Option<ProgramPassword> {
    let child = key.logins?.children.into_iter().find(|child| child.protocol() == Some(protocol))?;
    let id = child.id();
    let login = Login { name: key.name, secret: child.secret, salt: child.salt };
    ProgramPassword::derive(login, token).filter(|password| password.id == id)
}

fn draw(random: &dyn Random) -> String {
    let group = |_| {
        let bytes = random.id();
        let letters = bytes[..GROUP_LETTERS].iter().map(|byte| LETTERS[usize::from(*byte) % LETTERS.len()]);
        letters.map(char::from).collect::<String>()
    };
    (0..GROUPS).map(group).collect::<Vec<_>>().join("-")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use gossamer_world::random::Kernel;

    use super::*;

    /// Each of the 25 places takes all 16 letters.
    #[test]
    fn hundred_bits() {
        let drawn: Vec<String> = (0..1000).map(|_| draw(&Kernel)).collect();
        let choices = |at: usize| drawn.iter().map(|it| it.as_bytes()[at]).collect::<BTreeSet<_>>().len();
        assert_eq!((0..drawn[0].len()).map(|at| choices(at).ilog2()).sum::<u32>(), 100);
    }
}
