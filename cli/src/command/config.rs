//! `gossamer config`: settings of the whole cluster.

use gossamer_actions::Consequences;
use gossamer_actions::settings::{self, Change, Row};
use gossamer_client::{Client, Kind, SettingInfo};
use gossamer_proto::input::typed;
use gossamer_proto::level::{self, Wish};
use gossamer_proto::setting::{Setting, TextSetting};
use gossamer_registry::without_password;

use super::consent::Consent;
use super::{client, exposure, own_client};
use crate::args::{Common, Config, ConfigAction};
use crate::failure::{Failure, usage};
use crate::show::{self, table};

/// The value that resets a number.
const DEFAULT: &str = "default";

pub(super) async fn run(common: &Common, config: Config) -> Result<(), Failure> {
    match config.action {
        None => list(common).await,
        Some(ConfigAction::Get { key }) => get(common, &key).await,
        Some(ConfigAction::Set { key, value, yes }) => set(common, &key, &value, yes).await,
    }
}

async fn list(common: &Common) -> Result<(), Failure> {
    let rows = read(common).await?;
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    let line = |row: &Row| {
        let origin = if row.is_default { "default" } else { "set" };
        vec![row.key.clone(), row.value.clone(), origin.to_owned(), row.explanation.to_owned()]
    };
    let lines: Vec<Vec<String>> = rows.iter().map(line).collect();
    table::lines(&lines, &[]).iter().try_for_each(|line| show::line(line))
}

async fn get(common: &Common, key: &str) -> Result<(), Failure> {
    if key == level::KEY {
        return Err(usage(
            "level can be set but not read, because each machine keeps its own value. `gossamer status` names machines that hold \
             back a rise, and `gossamer status --json` has the level of the cluster",
        ));
    }
    if TextSetting::of_key(key).is_none() {
        Setting::of_key(key).map_err(usage)?;
    }
    let rows = read(common).await?;
    let row = rows.iter().find(|row| row.key == key);
    let row = row.ok_or_else(|| usage(format!("this cluster does not know {key} yet")))?;
    if common.json { show::json(row) } else { show::line(&row.value) }
}

async fn set(common: &Common, key: &str, value: &str, yes: bool) -> Result<(), Failure> {
    if key == level::KEY {
        return set_level(common, value).await;
    }
    if let Some(setting) = TextSetting::of_key(key) {
        return set_text(common, setting, value, yes).await;
    }
    let setting = Setting::of_key(key).map_err(usage)?;
    if value == DEFAULT {
        return reset(common, setting, yes).await;
    }
    let number = settings::parse_number(setting, value)?;
    let client = client(common).await?;
    confirm_and_apply(common, &client, &Change::Number(setting, number), yes).await?;
    let info = SettingInfo {
        key: key.to_owned(),
        value: number,
        text: String::new(),
        is_set: true,
        default_value: None,
        default_text: None,
    };
    print_changed(common, &Row::of(info))
}

async fn reset(common: &Common, setting: Setting, yes: bool) -> Result<(), Failure> {
    let client = client(common).await?;
    confirm_and_apply(common, &client, &Change::Reset(setting), yes).await?;
    print_changed(common, &Row::of(read_one(&client, setting).await?))
}

/// Only `copies` stops a script, which has to add `--yes`.
async fn confirm_and_apply(
    common: &Common,
    client: &Client,
    change: &Change,
    yes: bool,
) -> Result<(), Failure> {
    let consent = if change.key() == Setting::Copies.key() { Consent::Required } else { Consent::OnTerminal };
    let consent = consent.unless_given(yes);
    let consequences = match Box::pin(change.assess(client)).await {
        // The leader decides whether the change is possible, and says why not.
        Err(error) if error.kind == Kind::Refused && consent != Consent::Required => Consequences::default(),
        assessed => assessed?,
    };
    let untold = consent.obtain(consequences).await?;
    Box::pin(change.apply(client)).await?;
    untold.tell(common);
    Ok(())
}

async fn read_one(client: &Client, setting: Setting) -> Result<SettingInfo, Failure> {
    let info = client.settings().await?.into_iter().find(|info| info.key == setting.key());
    info.ok_or_else(|| usage(format!("this cluster does not know {} yet", setting.key())))
}

async fn set_text(common: &Common, setting: TextSetting, value: &str, yes: bool) -> Result<(), Failure> {
    let text = settings::parse_text(setting, value)?;
    let client = own_client(common).await?;
    confirm_and_apply(common, &client, &Change::Text(setting, text.clone()), yes).await?;
    Box::pin(exposure::tell_effect(&client, setting)).await;
    if setting == TextSetting::Registry && !text.is_empty() && !common.quiet {
        show::tell!("What linked clusters may do here is set by `gossamer key grant @guests --read FOLDER/`");
    }
    if matches!(setting, TextSetting::Relays | TextSetting::OpenRelays)
        && let Ok(keys) = client.keys().await
    {
        for name in gossamer_proto::input::address::each(&text)
            .filter(|name| keys.iter().all(|key| key.name != *name))
        {
            show::tell!(
                "There is no key {name} yet. Anyone who makes one of that name gets such a relay; see `gossamer key ls`"
            );
        }
    }
    let (key, is_set) = (setting.key().to_owned(), !text.is_empty());
    let row = Row::of(SettingInfo {
        key,
        value: 0,
        text: without_password(&text),
        is_set,
        default_value: None,
        default_text: None,
    });
    print_changed(common, &row)
}

async fn set_level(common: &Common, value: &str) -> Result<(), Failure> {
    let wish = Wish::of_name(&typed::plain(value));
    let wish = wish.ok_or_else(|| usage(format!("level {value}: write hold, now or auto")))?;
    client(common).await?.configure_level(wish).await?;
    let row = Row {
        key: level::KEY.to_owned(),
        value: wish.name().to_owned(),
        number: None,
        is_default: wish == Wish::default(),
        explanation: "when the cluster may rise to the level of newer programs",
    };
    print_changed(common, &row)
}

fn print_changed(common: &Common, row: &Row) -> Result<(), Failure> {
    if common.json { show::json(row) } else { show::line(&format!("{} {}", row.key, row.value)) }
}

async fn read(common: &Common) -> Result<Vec<Row>, Failure> {
    let settings = client(common).await?.settings().await?;
    Ok(settings.into_iter().map(Row::of).collect())
}
