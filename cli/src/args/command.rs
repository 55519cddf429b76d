//! The commands, and the help of each. Those about people are in `people_command`, and those that need Linux in `server_command`.

use std::path::PathBuf;

use clap::Subcommand;
use clap_complete::Shell;

use super::history::{History, Past};
use super::people::Connect;
use super::people_command::PeopleCommand;
use super::quota::QuotaAction;
use super::{
    Bench, Chat, Config, Cp, Discover, Du, Find, Get, Hook, Key, Link, Ls, Mirror, Mv, Nodes, Ping, Pub, Put,
    Recover, Rm, Stat, Status, Sub, Sync, Verify, Watch,
};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Upload files and folders
    #[command(
        override_usage = "gossamer put [OPTIONS] PATH [NAME]\n       gossamer put [OPTIONS] PATH... FOLDER/\n       \
        gossamer put [OPTIONS] PATH... --to NAME\n       gossamer put [OPTIONS] NAME -- COMMAND...",
        after_help = "Examples:\n  gossamer put photo.jpg\n  gossamer put photo.jpg trips/2026/rome.jpg\n  \
        gossamer put *.jpg trips/2026/\n  gossamer put -r photos                  (files/photos/...)\n  \
        gossamer put -r photos/ trips/2026/     (its contents: trips/2026/...)\n  \
        gossamer put backup/src.tar -- tar c src      (only if tar succeeds)\n  \
        gossamer put - notes/today.txt < today.txt\n  gossamer put --if-absent lock locks/build\n\n\
        If NAME contains a slash, its first part is the bucket; otherwise the bucket is `files`. If the last argument is also a local \
        file, specify the target with --to.\nThe output of COMMAND is stored only if it exits with code 0, whereas a pipe cannot \
        report failure. Empty input does not replace a non-empty file unless you pass --allow-empty.\n\
        With -r, unchanged files (same size and time, or --checksum) are skipped. Modification times and executable bits are \
        preserved, as are the modes of files that are not world-readable.\nTo resume an interrupted upload, run the same command again."
    )]
    Put(Put),
    /// Download files and folders
    #[command(
        override_usage = "gossamer get [OPTIONS] NAME [PATH]\n       gossamer get [OPTIONS] NAME... FOLDER/\n       \
        gossamer get [OPTIONS] NAME... --to PATH",
        after_help = "Examples:\n  gossamer get photo.jpg\n  gossamer get trips/2026/rome.jpg /tmp/\n  \
        gossamer get -r trips/2026              (./2026/...)\n  \
        gossamer get -r trips/2026/ photos      (its contents: photos/...)\n  \
        gossamer get backup/src.tar - | tar t\n  gossamer get beta:trips/rome.jpg        (from cluster beta)\n\n\
        With -r, PATH is the new name of the folder or, if it ends with a slash, its parent folder. Unchanged files (same size and \
        time, or --checksum) are skipped.\nTo resume an interrupted download, run the same command again. Partial data is kept in a \
        hidden .part file."
    )]
    Get(Get),
    /// Synchronize a folder to or from the store, in one direction
    #[command(after_help = "Examples:\n  gossamer sync photos trips/2026/              (into the store)\n  \
        gossamer sync trips/2026/ ./photos            (out of the store)\n  \
        gossamer sync --delete --exclude '*.tmp' photos trips/2026/\n  \
        gossamer sync --delete --dry-run photos trips/2026/\n  \
        gossamer sync --delete --watch photos trips/2026/\n\n\
        By default, SOURCE is local and TARGET is in the store. To choose the direction, mark either one as local (./photos, \
        ../photos, /srv/photos) or as in the store (:photos/, beta:photos/).\n\
        Unchanged files (same size and time, or --checksum) are skipped. Files that exist only in TARGET are kept unless you pass \
        --delete. Excluded files are neither copied nor deleted.\n\
        --delete asks for confirmation if SOURCE is empty (for example, an unmounted disk), or if most of a large folder would be \
        deleted. Without a terminal, both cases require --yes, except the second when TARGET is in the store, where it can be undone. \
        Replaced and deleted local files are kept for three days.\n\
        A PATTERN without a slash matches file names (*.tmp). With a slash, it matches the path below SOURCE (cache/**). With a \
        trailing slash, it matches folders and their contents (target/).")]
    Sync(Sync),
    /// Synchronize a local folder with the store, in both directions
    #[command(after_help = "Examples:\n  gossamer pair ~/Documents family/docs/ --service\n  \
        gossamer pair ~/Documents --status\n  \
        gossamer pair ~/Documents --restore taxes/2026.ods\n  \
        gossamer pair ./code work/code/ --exclude target/     (once)\n  \
        gossamer pair ./code --watch\n\n\
        A file is replaced or deleted only if the other side has already seen that version, which is then kept in \
        .gossamer-pair/trash/ or in the undo history. If both sides changed a file, both versions are kept and the exit code is 4.\n\
        If most files disappear on one side, they are kept on the other until you pass --yes or --refetch.\n\
        Patterns in FOLDER/.gossamerignore, one per line, apply to all laptops.")]
    Pair(super::Pair),
    /// Write files to standard output
    #[command(after_help = "Example:\n  gossamer cat notes.txt | less")]
    Cat {
        /// Files to write
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
        #[command(flatten)]
        past: Past,
    },
    /// List buckets, folders and files
    #[command(
        after_help = "Examples:\n  gossamer ls                    (the buckets)\n  gossamer ls trips/2026/        \
        (one folder)\n  gossamer ls -r trips/          (everything in it)\n  gossamer ls -r --json | jq .size\n\n\
        If PREFIX contains a slash, its first part is the bucket; otherwise the bucket is `files`. PREFIX may end in the middle of a \
        name. If it names a folder, with or without a trailing slash, the folder's contents are listed. With -r, folders are listed \
        only if they are empty.\nThe exit code is 0 even if nothing is listed."
    )]
    Ls(Ls),
    /// Show the total size of files
    #[command(
        after_help = "Examples:\n  gossamer du                  (each bucket)\n  gossamer du trips/           \
        (each folder in it)\n  gossamer du -s trips/        (only its total)\n  gossamer du --bytes trips/\n\n\
        Data that several files share is stored once, but counted for each file."
    )]
    Du(Du),
    /// Find files by name
    #[command(
        after_help = "Examples:\n  gossamer find rome              (anywhere in the name)\n  gossamer find '*.jpg'           \
        (the last part of the name)\n  gossamer find 'trips/**/rome-?.jpg'\n  gossamer find --global rome     (in all clusters)\n\n\
        * matches any characters except a slash, ? one character, [ab] one of these, ** any number of folders. \
        Exit code 3 means that no file matches."
    )]
    Find(Find),
    /// Show a file's size, time and hash, and which nodes store it
    #[command(after_help = "Example:\n  gossamer stat photo.jpg")]
    Stat(Stat),
    /// Copy files within the store, or to another cluster
    #[command(
        override_usage = "gossamer cp [OPTIONS] NAME NAME\n       gossamer cp [OPTIONS] NAME... FOLDER/",
        after_help = "Examples:\n  gossamer cp photo.jpg trips/2026/rome.jpg\n  gossamer cp photo.jpg trips/2026/\n  \
        gossamer cp -r trips/2026 backup/           (backup/2026/...)\n  \
        gossamer cp -r trips/2026/ backup/          (its contents: backup/...)\n  \
        gossamer cp photo.jpg beta:photo.jpg        (straight to cluster beta)\n\n\
        A folder is copied into FOLDER/ under its own name. With a trailing slash (trips/2026/), only its contents are copied.\n\
        Each file is copied atomically, but a folder is not. Copying within the store transfers no data."
    )]
    Cp {
        #[command(flatten)]
        cp: Cp,
        #[command(flatten)]
        past: Past,
    },
    /// Move or rename files within the store
    #[command(
        override_usage = "gossamer mv [OPTIONS] NAME NAME\n       gossamer mv [OPTIONS] NAME... FOLDER/",
        after_help = "Examples:\n  gossamer mv photo.jpg trips/2026/rome.jpg\n  gossamer mv -r trips/2026 archive/          (archive/2026/...)\n  \
        gossamer mv -r trips/2026/ archive/         (its contents: archive/...)\n\n\
        Each file is moved atomically, and a folder that is renamed within its bucket is never left half moved. No data is \
        transferred.\nShare links and rights stay with the old name unless you agree to move them."
    )]
    Mv(Mv),
    /// Create empty folders
    #[command(
        after_help = "Examples:\n  gossamer mkdir trips/2026/rome/\n  gossamer mkdir 'Family Photos'      (creates family-photos/)\n\n\
        Parent folders are created as needed, and it is not an error if a folder exists. A name without a slash creates a bucket."
    )]
    Mkdir {
        /// Full names of the folders
        #[arg(value_name = "FOLDER", required = true)]
        folders: Vec<String>,
        /// Ignored; parent folders are always created
        #[arg(short, long, hide = true)]
        parents: bool,
    },
    /// Delete files and folders
    #[command(
        after_help = "Examples:\n  gossamer rm photo.jpg trips/2026/rome.jpg\n  gossamer rm -r trips/2026/      \
        (asks first)\n  gossamer rm -r --yes trips/2026/\n  gossamer rm -r --dry-run trips/2026/\n\n\
        With -r, the files are counted first, and only those are deleted. Files written in the meantime are kept and reported.\n\
        `gossamer undo` restores deleted files during the undo period, which `gossamer bucket` shows. `gossamer purge` discards \
        them earlier."
    )]
    Rm(Rm),
    /// List, resume and discard unfinished uploads
    #[command(
        subcommand,
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer uploads ls\n  gossamer uploads rm films/\n\n\
        The web UI, upload links and S3 clients send files in parts, which count towards quotas until the upload is completed or \
        discarded, or for a week. An interrupted `gossamer put` is not listed and uses no quota; run it again to resume."
    )]
    Uploads(super::UploadsAction),
    #[command(flatten)]
    History(History),
    /// Limit the size of a bucket, or its number of files
    #[command(
        subcommand,
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer quota set camera/ --size 500GiB\n  gossamer quota ls\n  gossamer quota rm camera/\n\n\
        Files, S3 versions and unfinished uploads count towards a quota; the undo history and snapshots do not. Deleting is always allowed."
    )]
    Quota(QuotaAction),
    /// Create share links with which guests download or upload files
    #[command(
        disable_help_subcommand = true,
        subcommand_negates_reqs = true,
        args_conflicts_with_subcommands = true,
        override_usage = "gossamer link [OPTIONS] NAME\n       gossamer link ls\n       gossamer link rm LINK...",
        after_help = "Examples:\n  gossamer link docs/offer.pdf\n  gossamer link photos/rome/ --for 30d --password\n  \
        gossamer link photos/wedding/ --upload --max-size 50GiB\n\n\
        Prints the link and, on a terminal, a QR code. Revoking a key also revokes the links that it has created."
    )]
    Link(Link),
    /// Print file changes as they happen
    #[command(
        after_help = "Examples:\n  gossamer watch                          (everything)\n  gossamer watch trips/2026/\n  \
        gossamer watch --json trips/ | jq -r 'select(.change == \"created\") | .name'\n  \
        gossamer watch --json --from 1234       (resumes at that index)\n  \
        gossamer watch --json --list trips/     (existing files, then changes)\n\n\
        With --json, each change includes the `index` of its log entry. To resume after an interruption, pass the highest index to \
        --from. No change is missed, but those of that entry are repeated.\n\
        Exit code 7 means that the changes since INDEX are no longer available. With --list, all files are printed instead."
    )]
    Watch(Watch),
    /// Send file changes to webhooks
    #[command(
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer hook add photos/ https://thumbs.example/changes\n  gossamer hook ls\n  \
        gossamer hook rm 1234\n\nChanges are posted in order, in the JSON format of `gossamer watch`, and retried until the receiver \
        accepts them."
    )]
    Hook(Hook),
    /// Mirror folders to linked clusters
    #[command(
        disable_help_subcommand = true,
        args_conflicts_with_subcommands = true,
        override_usage = "gossamer mirror [OPTIONS] --follow SOURCE/ CLUSTER:TARGET/\n       gossamer mirror ls\n       \
        gossamer mirror rm ID...",
        after_help = "Examples:\n  gossamer mirror photos/ beta:photos/ --follow\n  gossamer mirror ls\n  gossamer mirror rm 1234\n\n\
        Changes in SOURCE/ are continuously applied to TARGET/. Files that exist only in TARGET/ are deleted."
    )]
    Mirror(Mirror),
    /// Subscribe to MQTT topics and print their messages
    #[command(
        after_help = "Examples:\n  gossamer sub home/1/temperature\n  gossamer sub 'home/+/temperature' 'alarms/#'\n  \
        gossamer sub --json --count 1 'home/#' | jq -r .message\n\n\
        Receives messages from all MQTT clients of the cluster. If the machine that it is connected to fails, the command reconnects \
        to another without losing messages."
    )]
    Sub(Sub),
    /// Publish a message to an MQTT topic
    #[command(after_help = "Examples:\n  gossamer pub home/1/temperature 21\n  \
        gossamer pub --retain home/1/name kitchen\n  tail -f log | gossamer pub log/press -")]
    Pub(Pub),
    /// Chat with other users of the cluster
    #[command(after_help = "Examples:\n  gossamer chat\n  gossamer chat --name anna hall\n\n\
        When you join a room, its last ten minutes are shown. A key requires the right --topics 'chat/#'. With --json, each line of \
        input and output is an object of type USER, SUBSCRIBE, UNSUBSCRIBE or SEND.")]
    Chat(Chat),
    /// Show the health of the cluster, and any warnings
    #[command(
        after_help = "Examples:\n  gossamer status\n  gossamer status --wait 3   (returns when 3 voters are ready)"
    )]
    Status(Status),
    /// Send alerts by ntfy, email or webhook when something is wrong
    #[command(
        subcommand,
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer alert add phone https://ntfy.sh/a-long-secret-topic\n  gossamer alert test\n  \
        gossamer alert mute backup usb\n\n\
        Alerts report the warnings of `gossamer status`. One is sent when a warning has lasted a minute, daily while it lasts, and \
        when it is resolved, even if the cluster has no leader. These commands require the token or an administrator."
    )]
    Alert(super::AlertAction),
    /// List the nodes
    #[command(after_help = "Example:\n  gossamer nodes")]
    Nodes(Nodes),
    /// Show which node each node replicates from
    #[command(
        after_help = "Example:\n  gossamer tree\n\nThe leader is the root. It sends the log to the voters and some replicas; all \
        other nodes receive it from their parent. CHILDREN shows how many children a node has, and how many it accepts (`gossamer up \
        --children N`)."
    )]
    Tree(Nodes),
    /// List the linked clusters
    #[command(after_help = "Example:\n  gossamer clusters\n\n\
        Clusters find each other through a registry, which is either a Redis server or runs on their own machines. Set its address \
        and the same key in each cluster:\n  gossamer config set registry redis://HOST\n  \
        gossamer config set registry-key registry.key\nFiles of cluster beta have names like beta:photos/rome.jpg.")]
    Clusters,
    /// Check whether nodes or linked clusters respond
    #[command(
        after_help = "Examples:\n  gossamer ping\n  gossamer ping --cluster beta\n  gossamer ping --global\n\n\
        --global visits the clusters in alphabetical order, and returns along the same path. Exit code 1 means that a node or cluster \
        did not respond."
    )]
    Ping(Ping),
    /// Compare all nodes' catalogues, and re-read every chunk from disk
    #[command(
        after_help = "Examples:\n  gossamer verify\n  gossamer verify --drop-lost    (afterwards, if no node has a chunk)\n\
        \nExit code 1 means that a catalogue or chunk is damaged, or that a node did not respond. A damaged chunk is replaced if \
        another node has an intact copy."
    )]
    Verify(Verify),
    /// Continue after losing most voters, or the first of two machines
    #[command(
        after_help = "Examples:\n  gossamer recover                          (shows the remaining machines)\n  \
        gossamer recover --lost 1,2               (asks first)\n  gossamer recover --lost 10.1.0.1,10.1.0.2\n\n\
        If you can restart enough machines, do that instead, because it loses no data. Otherwise, the most up-to-date machine \
        continues alone, and the remaining ones rejoin it automatically. If a machine that you declared lost returns, it either \
        rejoins or reports that it has files that the cluster lacks.\n\
        Exit code 6 means that the cluster still has a majority, or that an unreachable voter is missing from --lost."
    )]
    Recover(Recover),
    /// Measure upload and download speed
    #[command(
        after_help = "Examples:\n  gossamer bench\n  gossamer bench --size 4KiB --count 5000 --concurrency 32\n  \
        gossamer bench --size 64MiB --count 16 --concurrency 2 --json\n\n\
        Uploads new files to the bucket `bench`, and deletes them afterwards. 1 MB is 1,000,000 bytes."
    )]
    Bench(Bench),
    #[command(flatten)]
    OfPeople(PeopleCommand),
    /// Manage the keys and rights of people and programs
    #[command(
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer key add anna --read photos/ --write trips/\n  gossamer key ls\n  \
        gossamer key grant anna --write photos/2026/\n  gossamer key end anna\n\n\
        The cluster's token grants full access. Use a key in the same way as the token, for example with --token-file or GOSSAMER_TOKEN."
    )]
    Key(Key),
    /// Sign in to a cluster with a token, key or invitation
    #[command(
        after_help = "Examples:\n  gossamer login                     (prompts)\n  gossamer login < lab.token\n  \
        gossamer login https://lab.local:4069   (single sign-on)\n  \
        gossamer login --queue 10.1.0.7    (across routers)\n\n\
        The credentials are saved in ~/.config/gossamer, and used by commands that are not given a token. An invitation prompts for a \
        new password; without a terminal, it is read from the next line of input."
    )]
    Login {
        /// The token, a key, an invitation link, or the URL of the web UI; omit it to be prompted, which keeps it out of the shell history
        credential: Option<String>,
    },
    /// Sign out and delete the saved credentials
    #[command(after_help = "Example:\n  gossamer logout")]
    Logout,
    /// Set up aws, rclone, restic, Home Assistant, SMB or WebDAV
    #[command(after_help = "Examples:\n  gossamer connect aws\n  gossamer connect rclone --read photos/\n  \
        eval \"$(gossamer connect restic --own backups/)\"\n  gossamer connect home-assistant\n  gossamer connect smb anna\n  \
        gossamer connect webdav anna --device phone\n\n\
        Prints the settings and, for aws and rclone, adds them to their configuration files. Your own settings are not changed.\n\
        By default, an S3 program gets your rights, and Home Assistant gets all topics. If you use the token, restic gets only the \
        bucket restic/.\nFor smb, generates a person's password for the cluster's shares. For webdav, generates a password \
        for one device.")]
    Connect(Connect),
    /// List the active mounts and their locks
    #[command(
        after_help = "Examples:\n  gossamer mounts\n  gossamer mounts --move apps/notes/ --to cellar\n  \
        gossamer mounts --end 5f3a9c0e12b4d678\n\nRead-only mounts are not listed."
    )]
    Mounts(Mounts),
    /// Show who changed keys, machines and settings
    #[command(after_help = "Example:\n  gossamer audit\n\n\
        Shows the last 1,000 changes, newest first, followed by the objects and buckets that are currently public. `gossamer stat` \
        shows who wrote a file.")]
    Audit {
        /// List only public objects and buckets, without a limit
        #[arg(long)]
        public: bool,
    },
    /// List the queue servers on this LAN
    #[command(
        after_help = "Examples:\n  gossamer discover\n  gossamer discover --explain    (what was sent where, who \
        answered)\n\nWithout a token, all clusters are listed and marked as not proven."
    )]
    Discover(Discover),
    /// Show and change cluster-wide settings
    #[command(
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer config\n  gossamer config get voters\n  gossamer config set voters 3\n  \
        gossamer config set replace-after 90s\n\n\
        `voters` is the maximum number of voting nodes: 1, 3, 5 or 7. `replace-after` is how long a voter may be unreachable before \
        another node replaces it. Settings are stored in the cluster and apply to every node."
    )]
    Config(Config),
    /// Print a completion script for a shell
    #[command(after_help = "Examples:\n  gossamer completions bash > /etc/bash_completion.d/gossamer\n  \
        gossamer completions zsh > ~/.zfunc/_gossamer\n  \
        gossamer completions fish > ~/.config/fish/completions/gossamer.fish")]
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write man pages, one for each command
    #[command(after_help = "Examples:\n  gossamer man | man -l -\n  gossamer man /usr/local/share/man/man1")]
    Man {
        /// Output folder; if omitted, the main page is printed
        #[arg(value_name = "DIR")]
        dir: Option<PathBuf>,
    },
    #[cfg(feature = "servers")]
    #[command(flatten)]
    OfServers(super::ServerCommand),
}

#[derive(clap::Args, Debug)]
pub(crate) struct Mounts {
    /// Evict this mount; it loses its locks and any data that it has not written yet
    #[arg(long, value_name = "ID")]
    pub(crate) end: Option<gossamer_client::mount::SessionId>,
    /// Stop the application in this folder cleanly, and start it on a machine that waits for it
    #[arg(long = "move", value_name = "FOLDER/", conflicts_with = "end")]
    pub(crate) moved: Option<String>,
    /// With --move: the machine to move to, or the ID of its mount; default: the only standby
    #[arg(long, value_name = "MACHINE", requires = "moved")]
    pub(crate) to: Option<String>,
    /// With --move: do not ask
    #[arg(short, long, requires = "moved")]
    pub(crate) yes: bool,
}
