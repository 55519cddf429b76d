//! The commands that only the program with its servers has, and the help of each.

use std::path::PathBuf;

use clap::Subcommand;

use super::{BackupAction, Dev, Disk, Doctor, Drip, Node, Queue, Relay, Rescue, Token, Up};

#[derive(Subcommand, Debug)]
pub(crate) enum ServerCommand {
    /// Mount a folder of the store as a file system
    #[command(
        after_help = "Examples:\n  mkdir ~/photos && gossamer mount photos/ ~/photos   (until Ctrl-C or umount)\n  \
        gossamer mount --exclusive apps/notes/ /srv/notes -- notes-server\n  \
        sudo gossamer mount --service --allow-other photos/ /mnt/photos\n\n\
        For failover, run the second example on two machines. One runs the program, and the other takes over if the first fails.\n\
        While the cluster has no majority, file operations block. With --timeout, they fail after that time."
    )]
    Mount(super::Mount),
    /// Share a folder with Windows, Macs and phones, through Samba
    #[command(after_help = "Examples:\n  gossamer share family/ --all-machines\n  \
        gossamer share family/ --all-machines --remove\n  \
        sudo gossamer share family/ --user anna --user ben\n\n\
        --all-machines requires that the machines run `gossamer up --smb`, and that each person has a password from `gossamer \
        connect smb`.")]
    Share(super::Share),
    /// Store Docker volumes in the cluster, with failover
    #[command(after_help = "Examples:\n  sudo gossamer volumes --service\n  \
        sudo gossamer volumes standby /srv/shop/compose.yaml --name shop\n\n\
        The first example enables `driver: gossamer` on this machine. Without --service, the plugin runs until Ctrl-C.")]
    Volumes(Box<super::Volumes>),
    /// Run the SMB service (used internally by `up --smb`)
    #[command(hide = true)]
    #[command(after_help = "Example:\n  sudo gossamer smb-service --dir /var/lib/gossamer\n\n\
        `up --smb` runs this command for you.")]
    SmbService(super::SmbService),
    /// Copy buckets from MinIO or another S3 store, or MinIO's users
    #[command(after_help = "Examples:\n  export AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=…\n  \
        gossamer import http://minio:9000\n  gossamer import http://minio:9000 photos --check\n  \
        gossamer import http://minio:9000 --users\n  gossamer import minio-iam-info.zip --root-user admin\n\n\
        The source is not modified. Objects keep their headers, tags, ETags and times, and buckets their policies and \
        lifecycle rules. Users keep their secrets, and get at most the rights that they had. \
        A second run copies only the differences. Exits with 1 if anything is missing.")]
    Import(super::Import),
    /// Accept MQTT clients on a machine that stores no files
    #[command(after_help = "Example:\n  GOSSAMER_TOKEN=hall@lab... gossamer relay --listen 0.0.0.0\n\n\
        A relay requires a key. Its clients require passwords, unless that key is listed in the setting open-relays. Client \
        connections are not encrypted.\n\nRelays form a tree, which `gossamer tree` shows. To let a relay serve other relays, list \
        its key: gossamer config set relays hall,barn")]
    Relay(Relay),
    /// Diagnose problems on this machine and in the cluster
    #[command(
        after_help = "Example:\n  gossamer doctor\n\nChecks the data folder, the disk, the clocks of all nodes, ports, \
        broadcasts and versions. Exit code 1 means that a problem was found."
    )]
    Doctor(Doctor),
    /// Add, list and remove the disks of this machine
    #[command(
        after_help = "Examples:\n  gossamer disk add /mnt/c\n  gossamer disk list\n  gossamer disk remove /mnt/a\n\n\
        Run these commands on the machine itself; the node keeps running. Large files are spread over all disks, and small files stay \
        in the data folder."
    )]
    Disk(Disk),
    /// Extract files from the data folders of failed machines
    #[command(after_help = "Examples:\n  gossamer rescue /mnt/disk/var/lib/gossamer rescued\n  \
        gossamer rescue /mnt/one /mnt/two rescued     (combines both folders)\n  \
        gossamer rescue --dry-run /mnt/one rescued    (what is missing?)\n  \
        gossamer rescue --at 14:05 /mnt/one earlier   (as the files were then)\n\n\
        This command requires no cluster. It does not modify FOLDER, which must not be in use. The file trips/rome.jpg is written to \
        OUT/trips/rome.jpg. Incomplete and damaged files are listed, and the exit code is 1.\n\
        The most recent changes may not have been acknowledged. They are applied, and files that they replaced or deleted are kept as \
        NAME.~before.\nTo resume after an interruption, run the same command again.")]
    Rescue(Rescue),
    /// Back up the cluster to a folder or an S3 store, and restore it
    #[command(
        subcommand,
        after_help = "Examples:\n  gossamer backup add usb /mnt/usb --every 6h --key-file usb.key\n  gossamer backup run usb\n  \
        gossamer backup get /mnt/usb trips/ out --key-file usb.key\n  gossamer backup restore /mnt/usb --key-file usb.key\n\n\
        A backup is a consistent copy of the cluster, including its keys and settings. Backups are encrypted and incremental."
    )]
    Backup(Box<BackupAction>),
    /// Create or join a cluster, and run a queue server and a node
    #[command(
        after_help = "Examples:\n  gossamer up                    (the first machine: creates a cluster)\n  \
        gossamer up --token-file -     (every other machine, once: paste the token)\n  gossamer up                    \
        (later starts, on any machine)\n  gossamer up --service          (the same, now and at every boot)\n\n\
        The first machine prints a join command for the others. After pasting a token, press Enter and Ctrl-D. Given a token, `up` \
        only joins and never creates a cluster. \
        The machines find each other by broadcast; across routers, set --queue ADDR.\n\
        Ports: TCP 4068 (queue server), 4069 (web UI, metrics), 4070 (S3), 4168 and 4169 (node), 8883 (MQTT), \
        445 (with --smb); \
        UDP 5353 (name), 8888 (discovery)."
    )]
    Up(Box<Up>),
    /// Replace `minio server`, accepting its options and variables
    #[command(args_override_self = true)]
    #[command(
        after_help = "Examples:\n  export MINIO_ROOT_USER=app MINIO_ROOT_PASSWORD=...\n  gossamer server /data\n  \
        GOSSAMER_TOKEN=... gossamer server 'http://minio{1...4}/data{1...2}'\n\n\
        For several hosts, run `gossamer token generate` once, and give that token to every host."
    )]
    Server(Box<super::minio::Server>),
    /// Print or replace the cluster's token
    #[command(
        disable_help_subcommand = true,
        args_conflicts_with_subcommands = true,
        override_usage = "gossamer token [OPTIONS]\n       gossamer token new|generate",
        after_help = "Examples:\n  gossamer token\n  \
        gossamer up --token-file -    (on another machine: paste it, Enter, Ctrl-D)\n  gossamer token new"
    )]
    Token(Token),
    /// Print, install or replace the root certificates for HTTPS
    #[command(
        disable_help_subcommand = true,
        args_conflicts_with_subcommands = true,
        override_usage = "gossamer trust [OPTIONS]\n       gossamer trust new|switch|keep",
        after_help = "Examples:\n  gossamer trust --install\n  gossamer trust > lab.pem.new && mv lab.pem.new lab.pem    (for one program)\n\n\
        The installed root is valid only for the cluster's names. The printed bundle is also valid for all private addresses, so do \
        not install it system-wide."
    )]
    Trust(super::Trust),
    /// Run a queue server, which clients and nodes connect to
    #[command(
        disable_help_subcommand = true,
        args_conflicts_with_subcommands = true,
        override_usage = "gossamer queue [OPTIONS]\n       gossamer queue ls\n       gossamer queue remove ADDR",
        after_help = "Example:\n  gossamer queue --cluster lab --dir /var/lib/gossamer/queue-server"
    )]
    Queue(Queue),
    /// Run a storage node, or drain or remove one
    #[command(
        disable_help_subcommand = true,
        args_conflicts_with_subcommands = true,
        override_usage = "gossamer node [OPTIONS]\n       gossamer node drain NAME|ID\n       gossamer node remove NAME|ID",
        after_help = "Examples:\n  gossamer node --queue 127.0.0.1:4068 --dir /srv/gossamer\n  gossamer node remove 5\n\n\
        Without a subcommand, runs a node."
    )]
    Node(Node),
    /// Run and query the built-in registry of linked clusters
    #[command(
        disable_help_subcommand = true,
        after_help = "Examples:\n  gossamer drip state --at a1\n  gossamer drip ls --key registry.key --at a1,b1\n\n\
        These commands are not required to link clusters. Instead, run `gossamer up --drip-listen 0.0.0.0:4072` on some machines, and \
        in each cluster run \
        `gossamer config set registry drip://a1,b1,c1`."
    )]
    Drip(Drip),
    /// Run a local test cluster in this terminal
    #[command(after_help = "Example:\n  gossamer dev --nodes 3")]
    Dev(Dev),
    /// Kill a leader during an upload, then compare every byte
    #[command(after_help = "Example:\n  gossamer demo\n  gossamer demo some-large-file.iso")]
    Demo {
        /// A large file to upload; default: 256 MiB of generated data
        file: Option<PathBuf>,
    },
}
