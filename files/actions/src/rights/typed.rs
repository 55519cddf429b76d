//! Rights, scopes and dates as people type them.

use std::collections::BTreeMap;

use gossamer_client::json::read_time;
use gossamer_client::{Client, Kind};
use gossamer_mqtt_codec::topic;
use gossamer_proto::history::DAY_MS;
use gossamer_proto::input::date::read_iso8601;
use gossamer_proto::input::typed;
use gossamer_proto::name;
use gossamer_proto::rights::{self, EVERYTHING, GRANTS_AT_ONCE, Rights, TOPICS};
use serde::Deserialize;

use crate::text::spelling::{spell_bucket, spell_path};
use crate::{Error, folder, text, usage};

/// Folders as people type them, by the right that is granted there.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct TypedRights {
    /// Where files may be read.
    pub read: Vec<String>,
    /// Where files may be written.
    pub write: Vec<String>,
    /// Where everything may be done.
    pub own: Vec<String>,
    /// Topics that may be used.
    pub topics: Vec<String>,
}

impl TypedRights {
    /// What is granted, once for each scope.
    pub fn parse(&self) -> Result<Vec<(String, Rights)>, Error> {
        let options = [(&self.read, Rights::READ), (&self.write, Rights::WRITE), (&self.own, Rights::OWN)];
        let mut all: BTreeMap<String, Rights> = BTreeMap::new();
        for (folders, rights) in options {
            for place in folders {
                let known = all.entry(scope(place)?).or_default();
                *known = *known | rights;
            }
        }
        for filter in &self.topics {
            if !topic::is_filter(filter) || topic::shared(filter).is_some() {
                return Err(usage(format!(
                    "--topics {filter}: write a topic such as home/1, home/+ or home/#"
                )));
            }
            let known = all.entry(format!("{TOPICS}{filter}")).or_default();
            *known = *known | Rights::READ | Rights::WRITE;
        }
        Ok(all.into_iter().collect())
    }

    /// As [`TypedRights::parse`], for a form that asks for a folder: the name of one that exists may lack its last slash.
    pub async fn resolve(mut self, client: &Client) -> Result<Vec<(String, Rights)>, Error> {
        for places in [&mut self.read, &mut self.write, &mut self.own] {
            // The cluster refuses more.
            for place in places.iter_mut().take(GRANTS_AT_ONCE) {
                let found = Box::pin(find_folder(client, place)).await?;
                if let Some(found) = found {
                    *place = found;
                }
            }
        }
        self.parse()
    }
}

/// The folder that is meant by a name without a last slash. A file of that name comes first.
async fn find_folder(client: &Client, given: &str) -> Result<Option<String>, Error> {
    let given = typed::bare(given);
    if given.is_empty() || name::is_folder(given) || rights::topics_of(given).is_some() {
        return Ok(None);
    }
    let Ok(meant) = scope(&format!("{given}/")) else { return Ok(None) };
    if !folder::exists(client, &meant).await? {
        return Ok(None);
    }
    if !given.contains('/') {
        return Ok(Some(meant));
    }
    match client.stat(&spell_path(given)).await {
        Ok(_) => Ok(None),
        // The owner of a folder may not look beside it.
        Err(error) if matches!(error.kind(), Kind::NotFound | Kind::Refused) => Ok(Some(meant)),
        Err(error) => Err(error.into()),
    }
}

/// The scope that a person means. A word without a slash could be a bucket or a file, so it is refused.
pub fn scope(given: &str) -> Result<String, Error> {
    let given = typed::bare(given);
    if given == "/" {
        return Ok(EVERYTHING.to_owned());
    }
    // Scopes of topics are accepted in the form that `key ls` shows, for --revoke.
    if rights::topics_of(given).is_some() {
        return Ok(given.to_owned());
    }
    if !given.contains('/') {
        let bucket = spell_bucket(given);
        return Err(usage(format!("{given}: write {bucket}/ for the bucket, or files/{given} for the file")));
    }
    let spelled = spell_path(given);
    name::check_scope(&spelled).map_err(|error| text::name::refuse(&spelled, &error))?;
    Ok(spelled)
}

/// The end of a day in UTC, or a time, in milliseconds since 1970.
pub fn date(given: &str) -> Result<u64, Error> {
    let given = typed::bare(given);
    let is_day = !given.contains(['T', 't', ' ']);
    let unix_ms = if is_day {
        read_time(&format!("{given}T00:00:00Z"))
    } else {
        read_time(given).or_else(|| read_iso8601(given))
    };
    let unix_ms = unix_ms.ok_or_else(|| {
        usage(format!("--until {given}: write a day such as 2027-03-31, or 2027-03-31T18:00:00Z"))
    })?;
    Ok(unix_ms + if is_day { DAY_MS } else { 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A folder may be given several times, and a word without a slash is not guessed at. A day lasts until its end.
    #[test]
    fn typed_rights_and_dates() {
        let grants = |read: &[&str], write: &[&str]| {
            let all = |given: &[&str]| given.iter().map(|one| (*one).to_owned()).collect();
            TypedRights { read: all(read), write: all(write), own: Vec::new(), topics: vec!["a/+".into()] }
                .parse()
        };
        let both = Rights::READ | Rights::WRITE;
        assert_eq!(
            grants(&["trips/", "/"], &["trips/", "trips/a"]).unwrap(),
            [
                (String::new(), Rights::READ),
                ("$topics/a/+".into(), both),
                ("trips/".into(), both),
                ("trips/a".into(), Rights::WRITE)
            ]
        );
        assert!(grants(&["trips"], &[]).unwrap_err().message.contains("trips/ for the bucket"));
        assert!(grants(&["trips//"], &[]).is_err() && grants(&["a/b"], &[]).is_err());
        assert_eq!(date("1970-01-02").unwrap(), 2 * DAY_MS);
        for time in [
            "1970-01-02T00:00:01Z",
            "1970-01-02 00:00:01",
            "1970-01-02T02:00:01+0200",
            "1970-01-02 02:00:01+02:00",
            "1970-01-02T05:30:01.000+05:30",
            "1970-01-01T19:00:01-05:00",
        ] {
            assert_eq!(date(time).unwrap(), DAY_MS + 1000, "{time}");
        }
        assert!(
            date("soon").is_err()
                && date("2027-13-01").is_err()
                && date("2027-01-01T00:00:00+99:00").is_err()
        );
    }
}
