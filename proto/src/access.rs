//! How the members of a cluster recognize each other and their clients, as the log says: nodes send [`Access`] to queue servers, and
//! both keep it on disk.

use std::collections::{BTreeMap, BTreeSet};

use crate::credentials::{Client, Credentials};
use crate::hashed;
use crate::machine_key::PublicKey;
use crate::token::Token;
use crate::v1::Access;

impl Access {
    /// Encodes it for a file, preceded by a hash.
    pub fn to_file(&self) -> Vec<u8> {
        hashed::to_file(self)
    }

    /// Decodes the content of the file. None if it is damaged.
    pub fn of_file(file: &[u8]) -> Option<Self> {
        hashed::of_file(file)
    }

    /// The tokens of the cluster to which `own` belongs, the current one first: `own` itself if none was ever replaced.
    pub fn tokens(&self, own: &Token) -> Vec<Token> {
        let secrets = self.secrets.iter().filter_map(|secret| secret[..].try_into().ok());
        let tokens: Vec<Token> = secrets.map(|secret| own.with_secret(secret)).collect();
        if tokens.is_empty() { vec![own.clone()] } else { tokens }
    }

    /// The machines that need no token.
    pub fn machines(&self) -> BTreeSet<PublicKey> {
        self.machines.iter().filter_map(|key| key[..].try_into().ok()).collect()
    }

    /// The keys of people and programs.
    pub fn clients(&self) -> BTreeMap<PublicKey, Client> {
        let known = self.clients.iter().filter_map(|client| {
            let greeting = client.greeting[..].try_into().ok()?;
            Some((client.public_key[..].try_into().ok()?, Client { number: client.number, greeting }))
        });
        known.collect()
    }

    /// Updates a member's credentials with this token and these keys. The token is replaced first, so that a removed machine cannot
    /// reconnect with the former token.
    pub fn take(&self, credentials: &Credentials) {
        let _guard = credentials.update_lock();
        let before = credentials.token();
        if let Some(current) = self.tokens(&before).into_iter().next().filter(|current| *current != before) {
            credentials.replace_token(current);
        }
        credentials.know(self.machines());
        credentials.know_clients(self.clients());
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::random::Kernel;

    use super::*;
    use crate::machine_key::MachineKey;

    /// A member takes over the token and the machine keys. It keeps its token if the log has never replaced it.
    #[test]
    fn followed() {
        let [token, machine] = [Token::draw("lab", &Kernel).unwrap(), Token::draw("x", &Kernel).unwrap()];
        let credentials = Credentials::from(token.clone());
        let other = MachineKey::draw().public();
        let key = other.as_bytes().to_vec().into();
        let mut access = Access { machines: vec![key, vec![1; 7].into()], ..Access::default() };
        access.take(&credentials);
        assert_eq!((credentials.token(), credentials.machines()), (token.clone(), [other].into()));
        access.secrets = vec![machine.secret().to_vec().into(), token.secret().to_vec().into()];
        let access = Access::of_file(&access.to_file()).unwrap();
        access.take(&credentials);
        let now = credentials.token();
        assert_eq!((now.secret(), now.cluster(), now.name()), (machine.secret(), token.cluster(), "lab"));
        assert_eq!(access.tokens(&now), [now, token]);
    }
}
