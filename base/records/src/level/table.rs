//! What each level has brought, and its rules.
//!
//! # Invariants
//! - A level that was released never changes.

use super::{Level, Rules};
use crate::{name, setting};

/// The rules of the first level. Their numbers do not come from [`limits`](crate::limits), which may change.
const FIRST_RULES: Rules = Rules {
    inline_bytes: 64 << 10,
    hashes_inline: 1024,
    sweep_rows: 64,
    names: name::Rules { name_bytes: 1024, bucket_bytes: 3..=63, are_internal: false },
    settings: setting::Rules { level: 1, text_bytes: 1024 },
};

/// The rules of the second level, which has more settings and internal names.
const SECOND_RULES: Rules = Rules {
    names: name::Rules { name_bytes: 1024, bucket_bytes: 3..=63, are_internal: true },
    settings: setting::Rules { level: 2, ..FIRST_RULES.settings },
    ..FIRST_RULES
};

/// All levels, in order.
pub const LEVELS: &[Level] = &[
    Level {
        number: 1,
        program: "0.1.0",
        fields: &[
            ("Admit", &[1, 2, 3]),
            ("Attributes", &[1, 2, 3]),
            ("Batch", &[1, 2]),
            ("Collect", &[1]),
            ("Command", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]),
            ("Commit", &[1, 2, 3, 4, 5, 6, 7, 8, 9]),
            ("Condition", &[1, 2]),
            ("CopyFile", &[1, 2, 3, 4]),
            ("Expire", &[1]),
            ("FileRecord", &[1, 2, 3, 4, 5, 6, 7, 8]),
            ("LogEntry", &[1, 2, 3, 4]),
            ("LogId", &[1, 2, 3]),
            ("Membership", &[1, 2]),
            ("Operation", &[1, 2, 3, 4]),
            ("PutSmall", &[1, 2, 3, 4, 5]),
            ("Remove", &[1, 2]),
            ("Retire", &[1, 2]),
            ("SetSetting", &[1, 2, 3]),
            ("Voters", &[1]),
        ],
        outcomes: &[1, 2, 3, 4, 5, 6, 7, 8],
        rows: b"cfgmorst",
        rules: FIRST_RULES,
    },
    Level {
        number: 2,
        program: "0.2.0",
        fields: &[
            ("AddKey", &[1, 2, 3, 4, 5, 6, 7]),
            ("Admit", &[4]),
            ("ChangeToken", &[1, 2]),
            ("Command", &[12, 13, 14, 15, 16, 17, 18]),
            ("Commit", &[10]),
            ("EndKey", &[1, 2]),
            ("FileRecord", &[9, 10]),
            ("Grant", &[1, 2]),
            ("GrantKey", &[1, 2, 3]),
            ("Hook", &[1, 2]),
            ("LogEntry", &[5]),
            ("Mirror", &[1, 2, 3, 4]),
            ("NoteProgress", &[1]),
            ("Operation", &[5]),
            ("Progress", &[1, 2, 3]),
            ("PutSmall", &[6]),
            ("Raise", &[1, 2, 3]),
            ("Retire", &[3]),
            ("Subscribe", &[1, 2]),
            ("Subscription", &[1, 2, 3, 4]),
            ("Unsubscribe", &[1, 2]),
        ],
        outcomes: &[9],
        rows: b"ahjkpuv",
        rules: SECOND_RULES,
    },
    Level {
        number: 3,
        program: "0.3.0",
        fields: &[
            ("AcceptInvitation", &[1, 2, 3]),
            ("AddKey", &[8]),
            ("AddQueueServer", &[1, 2]),
            ("AddSnapshot", &[1, 2, 3]),
            ("Amend", &[1, 2, 3, 4, 5, 6, 7]),
            ("Authority", &[1, 2, 3, 4]),
            ("BackupChange", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 70]),
            ("BackupPlan", &[1, 2]),
            ("BackupRun", &[1, 2, 3, 4, 5, 6, 7]),
            ("Batch", &[3]),
            ("BeginSession", &[1, 2]),
            ("ChangeAuthorities", &[1, 2]),
            ("ChangeLogin", &[1, 2, 3, 4, 5, 6, 7, 8]),
            ("ChangePassword", &[1, 2, 3]),
            ("ChangeToken", &[3, 4]),
            ("ChildKey", &[1, 2, 3, 4, 5, 6, 7]),
            ("Command", &[19, 20, 25, 30, 40, 45]),
            ("Commit", &[11, 40]),
            ("CopyFile", &[5]),
            ("DefaultRetention", &[1, 2, 3]),
            ("DropLost", &[1, 2]),
            ("EndChildKeys", &[1]),
            ("FileRecord", &[11, 12, 13]),
            ("HistoryChange", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]),
            ("HistoryCursor", &[1, 2]),
            ("ObjectLock", &[1, 2]),
            ("PasswordHash", &[1, 2]),
            ("PlacedNode", &[1, 2, 3, 4]),
            ("Placement", &[1, 2, 3, 4, 5]),
            ("Property", &[1, 2]),
            ("Purge", &[1, 2, 3]),
            ("PutSmall", &[7]),
            ("QueueServer", &[1, 2]),
            ("Remove", &[3, 4]),
            ("RemoveSnapshot", &[1, 2, 3]),
            ("RemoveVersion", &[1, 2, 3, 4, 5, 6]),
            ("Retention", &[1, 2]),
            ("Retire", &[4]),
            ("SetBucket", &[1, 2, 3, 4, 5]),
            ("Tags", &[1]),
            ("TrimUndo", &[1, 2, 3]),
            ("Usage", &[1, 2]),
            // Mounts.
            ("Command", &[50]),
            ("Commit", &[50]),
            ("FileRecord", &[50, 51, 52, 53, 54, 55, 56]),
            ("KeepOpen", &[1, 2, 3]),
            ("MountChange", &[1, 2, 3, 4, 5, 6, 7]),
            ("MountLease", &[1, 2]),
            ("MountSession", &[1, 2, 3, 4, 5, 6, 7, 8, 9]),
            ("MoveFolder", &[1, 2, 3]),
            ("Operation", &[50]),
            ("Posix", &[1, 2, 3, 4, 5, 6]),
            ("PutSmall", &[50]),
            ("Revision", &[1, 2, 3, 4, 5, 6, 7]),
        ],
        outcomes: &[10, 11, 12, 13, 14, 50],
        rows: b"bdeilnqwxyz",
        rules: Rules { settings: setting::Rules { level: 3, ..SECOND_RULES.settings }, ..SECOND_RULES },
    },
    Level {
        number: 4,
        program: "0.4.0",
        fields: &[
            // Saves.
            ("FileRecord", &[57, 58]),
            ("FinishSave", &[1, 2]),
            ("Hook", &[3]),
            ("MountChange", &[20]),
            ("Revision", &[8, 9]),
            // Links.
            ("AddKey", &[9, 165]),
            ("Grant", &[3]),
            ("LinkAmount", &[1, 2]),
            ("LinkTerms", &[1, 2, 3, 4, 5, 6, 7]),
            // Passwords for programs.
            ("AddPassword", &[1, 2]),
            ("ChangeLogin", &[75]),
            ("ChildKey", &[75]),
            // Access times and devices.
            ("Posix", &[85, 110]),
            // Folders.
            ("MountChange", &[65]),
            ("Revision", &[65]),
            ("SetTop", &[1, 2, 3, 4, 5, 6, 7]),
            // Moves in steps.
            ("MountChange", &[71]),
            ("MoveFolder", &[71]),
            // Quotas.
            ("HistoryChange", &[210, 211]),
            ("SetQuota", &[1, 2, 3, 4, 5]),
            // Shares.
            ("MountSession", &[90, 91]),
            ("SetSetting", &[90]),
            // Applications.
            ("Application", &[1, 2]),
            ("MountSession", &[105]),
            // Hard links.
            ("FileRecord", &[61]),
            ("HardLink", &[1, 2, 3, 4]),
            ("MountChange", &[61]),
            // Alerts.
            ("AlertChange", &[1, 2, 3, 4]),
            ("AlertReceiver", &[1, 2, 3, 4, 5, 6, 7, 8, 9]),
            ("Command", &[190]),
            // Schedules of snapshots.
            ("HistoryChange", &[200, 201, 202, 203, 204]),
            ("PruneScheduled", &[1, 2, 3]),
            ("RemoveSchedule", &[1, 2]),
            ("ScheduleKeep", &[1, 2, 3, 4, 5, 6]),
            ("SchedulePlan", &[1, 2, 3, 4, 5]),
            ("ScheduleTime", &[1, 2, 3]),
            ("SetSchedule", &[1, 2]),
            ("TakeScheduled", &[1, 2, 3]),
            // Users.
            ("AccessKey", &[1, 2, 3, 4, 5, 6, 7, 8]),
            ("AddKey", &[220]),
            ("BindPolicies", &[1, 2, 3, 4]),
            ("Command", &[220]),
            ("EditAccessKey", &[1, 2, 3, 4, 5, 6, 7]),
            ("NamedPolicy", &[1, 2]),
            ("PutUser", &[1, 2, 3, 4, 5, 6, 7]),
            ("S3User", &[1, 2]),
            ("SwitchUser", &[1, 2]),
            ("UserChange", &[1, 2, 3, 4, 5, 6, 7, 8, 9]),
            // Rollback.
            ("Operation", &[60]),
            // Backups.
            ("BackupRun", &[8]),
        ],
        outcomes: &[],
        rows: b"",
        rules: Rules { settings: setting::Rules { level: 4, ..SECOND_RULES.settings }, ..SECOND_RULES },
    },
    Level {
        number: 5,
        program: "0.5.0",
        fields: &[
            // Mirrors.
            ("Mirror", &[330]),
            ("Progress", &[330]),
            // Thirty days of undo.
            ("HistoryChange", &[490]),
            ("SetSetting", &[490]),
            ("ShortenUndo", &[1, 2, 3]),
            // Makers of keys.
            ("AddKey", &[350, 351, 352]),
            ("AdoptKey", &[1, 2]),
            ("Command", &[350]),
            // Groups.
            ("AddKey", &[540]),
            ("ChangeGroup", &[1, 2, 3]),
            ("Command", &[540]),
            ("Memberships", &[1, 2]),
            // Groups of users.
            ("ChangeUserGroup", &[1, 2, 3]),
            ("UserChange", &[541, 542]),
            // Administrators.
            ("AddKey", &[541]),
            ("Command", &[541]),
            ("SetAdministrator", &[1, 2]),
            // The last use of keys.
            ("AddKey", &[542]),
            ("Command", &[542]),
            ("NoteUse", &[1, 2]),
            // OpenID Connect.
            ("AddKey", &[543, 544]),
            ("Binding", &[1, 2, 3, 4, 5, 6, 7, 8]),
            ("ChangeGroup", &[541]),
            ("ChildKey", &[541]),
            ("Command", &[543]),
            ("Confirm", &[1, 2, 3, 4, 5]),
            ("Provider", &[1, 2, 3, 4, 5, 6, 7, 545, 546]),
            ("ProviderChange", &[1, 2, 3, 4, 5, 6, 7]),
            ("SignIn", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]),
            ("Suspend", &[1, 2, 3]),
            // Former names.
            ("FileRecord", &[630]),
            // When keys were made.
            ("AddKey", &[670]),
            // Far replicas.
            ("Admit", &[420, 421]),
            ("FarState", &[1, 2]),
            // Reservations.
            ("MountChange", &[300, 301]),
            ("MountSession", &[300]),
            ("Operation", &[300]),
            ("Reservation", &[1, 2, 3, 4, 5]),
            ("Reserve", &[1, 2, 3, 4, 5, 6]),
            ("Room", &[1, 2, 3]),
            // Parity.
            ("Placement", &[500, 501, 502, 503]),
            ("FormerTable", &[1, 2, 3]),
            // The hash trees of uploads.
            ("Commit", &[740]),
            // New files with a hard link.
            ("Revision", &[750]),
            // Partners.
            ("Command", &[400]),
            ("Commit", &[400]),
            ("SetPartner", &[1, 2]),
            // Transactions.
            ("Command", &[470]),
            ("FolderCondition", &[1, 2]),
            ("NameCondition", &[1, 2]),
            ("Transaction", &[1, 2, 3]),
            // Status and alerts.
            ("AlertChange", &[660]),
            ("Application", &[360, 361]),
            ("BackupChange", &[360]),
        ],
        outcomes: &[15, 51],
        rows: b"",
        rules: Rules { settings: setting::Rules { level: 5, ..SECOND_RULES.settings }, ..SECOND_RULES },
    },
];
