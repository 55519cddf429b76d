//! A program changes several files in one transaction of the library.

use std::collections::BTreeSet;

use anyhow::Result;
use gossamer_client::{Condition, PutOptions, Silent, TransactionError};

use super::Step;
use crate::dice::Dice;
use crate::drivers::Site;
use crate::model::{Author, Content, Departure, Model};
use crate::promise::Promise;

/// Stores two files and deletes a third, if a fourth name is free. If it is not, nothing changes.
#[derive(Debug)]
pub(super) struct Transact {
    pub(super) puts: [(String, Content); 2],
    pub(super) deleted: String,
    pub(super) absent: String,
}

impl Step for Transact {
    fn draw(dice: &mut Dice, model: &Model) -> Option<Self> {
        let mut put = || Some((dice.pick_target(model)?, dice.pick_content()));
        let puts = [put()?, put()?];
        Some(Transact { puts, deleted: dice.pick_file(model)?, absent: dice.pick_target(model)? })
    }

    fn predict(&self, model: &mut Model) -> Option<()> {
        let names = BTreeSet::from([&self.puts[0].0, &self.puts[1].0, &self.deleted, &self.absent]);
        model.files.content(&self.deleted).filter(|_| names.len() == 4)?;
        if model.files.content(&self.absent).is_none() {
            self.puts.iter().for_each(|(name, content)| model.write(name, *content, Author::Other));
            model.vacate(&self.deleted, Departure::Deleted, Author::Other)?;
        }
        Some(())
    }

    fn perform(&self, site: &mut Site, before: &Model, _: &Model) -> Result<()> {
        let machine = &site.running.machine;
        let mut transaction = machine.client.transaction();
        for (name, content) in &self.puts {
            transaction.put_bytes(name, content.to_bytes(), PutOptions::default());
        }
        transaction.delete(&self.deleted, None).require(&self.absent, Condition::IfAbsent);
        let obstacle = machine.waiter.wait(async {
            match transaction.commit(&Silent).await {
                Err(TransactionError::Condition { name, .. }) => Ok(Some(name)),
                other => other.map(|_| None),
            }
        })?;
        let expected = before.files.content(&self.absent).map(|_| self.absent.clone());
        Promise::AllOrNothing.compare("the transaction is refused for", obstacle, expected)
    }

    fn promise(&self) -> Promise {
        Promise::AllOrNothing
    }
}
