//! What changing a numeric setting means for the safety of files.

use gossamer_client::{Client, SettingInfo, best_informed};
use gossamer_proto::history::{DAY_MS, LONG_KEEP_MS, MINUTE_MS, SHORT_KEEP_MS, count_undo_rows};
use gossamer_proto::setting::Setting;

use super::copies::CopiesChange;
use super::{give_notice, require_consent, shown};
use crate::retention::{assess_period, sum_undo};
use crate::text::size;
use crate::{Consequences, Error};

/// A machine that restarts is usually silent for longer.
const RESTART_MS: u64 = MINUTE_MS;
/// At a lower rate, the scrub of a large disk takes weeks.
const SLOW_SCRUB_RATE: u64 = 8 << 20;

/// The consequences of giving a setting its default again.
pub(super) async fn assess_reset(
    client: &Client,
    setting: Setting,
    present: &SettingInfo,
) -> Result<Consequences, Error> {
    let default = present.default_value.unwrap_or_else(|| setting.default_value());
    let mut consequences = assess(client, setting, present.value, default).await?;
    if setting == Setting::Keep && present.is_set && default == LONG_KEEP_MS {
        let shortest = size::retention(SHORT_KEEP_MS);
        consequences.lines.push(format!("the default shrinks to {shortest} when the disks near 80 %"));
    }
    Ok(consequences)
}

/// The consequences of changing a setting from one value to another.
pub(super) async fn assess(
    client: &Client,
    setting: Setting,
    before: u64,
    after: u64,
) -> Result<Consequences, Error> {
    let value = shown(setting, after);
    let is_lower = after < before;
    let is_raised_beyond_default = after > before && after > setting.default_value();
    let consequences = match setting {
        _ if after == before => Consequences::default(),
        Setting::Copies => {
            let change = Box::pin(CopiesChange::plan(client, before, after)).await?;
            Consequences { lines: change.consequences(), question: change.question()? }
        }
        Setting::Keep if is_lower => {
            let buckets = Box::pin(client.bucket_histories()).await?;
            let following = buckets.iter().filter(|bucket| bucket.history.keep_ms.is_none());
            assess_period(before, after, sum_undo(following))
        }
        Setting::KeepRows if is_lower => {
            let buckets = Box::pin(client.bucket_histories()).await?;
            assess_keep_rows(count_undo_rows(sum_undo(&buckets)), after)
        }
        Setting::Voters if is_lower => {
            let description = Box::pin(client.describe_briefly()).await?;
            let voting = best_informed(&description).map_or(before, |best| best.voters.len() as u64);
            assess_voters(voting, after)
        }
        Setting::ReplaceAfter if is_raised_beyond_default => require_consent(
            "until a failed voter is replaced, the cluster survives one failure fewer",
            format!("wait {value} before a failed voter is replaced"),
        ),
        Setting::ReplaceAfter if is_lower && after < RESTART_MS => {
            give_notice("a machine that only restarts loses its vote")
        }
        Setting::RebuildAfter if is_raised_beyond_default => require_consent(
            "until the files of a failed machine are rebuilt, they lack a copy",
            format!("wait {value} before files are rebuilt"),
        ),
        Setting::RebuildAfter if is_lower && after < RESTART_MS => {
            give_notice("even a restart of a machine makes the others copy its files")
        }
        Setting::ScrubEvery if is_raised_beyond_default => require_consent(
            "damage that stays unnoticed for longer is more likely to reach the other copies, too",
            format!("look for damage only every {value}"),
        ),
        Setting::ScrubEvery if is_lower && after < DAY_MS => require_consent(
            "large disks are then read all the time, which wears them",
            format!("read all data every {value}"),
        ),
        Setting::ScrubRate if is_lower && after < SLOW_SCRUB_RATE => require_consent(
            "reading a large disk then takes weeks, so damage stays unnoticed for longer",
            format!("look for damage at only {value} per second"),
        ),
        Setting::ComplianceMax if is_raised_beyond_default => require_consent(
            "nobody can delete a file under a compliance lock, not even with the token or on a full disk",
            format!("allow locks of up to {value}"),
        ),
        // 0 stands for no limit.
        Setting::FarRate if after > 0 && (before == 0 || is_lower) => {
            give_notice(format!("a far replica falls behind while more than {value} is written per second"))
        }
        Setting::Keep
        | Setting::KeepRows
        | Setting::Voters
        | Setting::ReplaceAfter
        | Setting::RebuildAfter
        | Setting::ScrubEvery
        | Setting::ScrubRate
        | Setting::ComplianceMax
        | Setting::FarRate => Consequences::default(),
    };
    Ok(consequences)
}

fn assess_keep_rows(held_rows: u64, after: u64) -> Consequences {
    let limit = size::count(after);
    if held_rows <= after {
        return give_notice(format!("beyond {limit} rows, undo drops its oldest versions before their time"));
    }
    let percent = (held_rows - after).saturating_mul(100).div_ceil(held_rows);
    require_consent(
        format!("undo holds {} rows; what exceeds {limit} goes within seconds", size::count(held_rows)),
        format!("drop about {percent} % of what undo holds, for good"),
    )
}

/// `voting` is the number of machines that vote now.
fn assess_voters(voting: u64, after: u64) -> Consequences {
    if after < voting {
        return Consequences {
            lines: vec![
                format!("before, {}", describe_voters(voting)),
                format!("after, {}", describe_voters(after)),
            ],
            question: Some("let the cluster survive fewer failures".to_owned()),
        };
    }
    if after == 1 {
        return give_notice(format!("however many machines are added, {}", describe_voters(after)));
    }
    Consequences::default()
}

fn describe_voters(count: u64) -> String {
    match count.saturating_sub(1) / 2 {
        0 => "one machine votes, and the cluster stops if that one fails".to_owned(),
        spare => format!("{count} machines vote, and the cluster survives the failure of {spare}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fewer_voters_than_vote_now_need_consent() {
        let to_one = assess_voters(3, 1);
        assert_eq!(to_one.lines[1], "after, one machine votes, and the cluster stops if that one fails");
        assert!(to_one.question.is_some());
        assert_eq!(assess_voters(3, 3), Consequences::default());
        let alone = assess_voters(1, 1);
        assert!(alone.lines.len() == 1 && alone.question.is_none());
    }

    #[test]
    fn only_fewer_rows_than_undo_holds_need_consent() {
        assert_eq!(assess_keep_rows(1000, 1000).question, None);
        assert_eq!(
            assess_keep_rows(4000, 1000).question.unwrap(),
            "drop about 75 % of what undo holds, for good"
        );
    }
}
