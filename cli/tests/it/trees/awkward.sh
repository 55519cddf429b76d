#!/bin/bash
# awkward.sh STEP DATA_FOLDER: one step of awkward.rs, in the home folder.
set -euo pipefail
trap 'echo "failed at line $LINENO: $BASH_COMMAND" >&2' ERR
set -o errtrace
umask 022
cd
data=$2

exits() {
    local code=0
    "${@:2}" >said 2>&1 || code=$?
    [ "$code" = "$1" ] || { cat said >&2; return 1; }
}

has_mode() { [ "$(stat -c %a "$2")" = "$1" ]; }
is_kept() { grep -rqx "$1" .local/state/gossamer/replaced; }
lacks() { ! grep -rqF "$1" "${@:2}"; }
is_unstored() { ! gossamer ls -r "$1" | grep -E 'login|token|format|income|away'; }

# What every copy of the tree must look like.
check_copy() {
    has_mode 644 "$1/plain" && has_mode 600 "$1/key" && has_mode 600 "$1/large" && has_mode 640 "$1/team" || return 1
    has_mode 700 "$1/closed" || has_mode 600 "$1/closed/note" || return 1
    cmp tree/large "$1/large" && lacks "$GOSSAMER_TOKEN" "$1" && lacks "my income" "$1"
}

# Runs a download into ./out, where an older edit, a link out of the folder and a private file are in its way.
check_download() {
    local edit="edit before $*"
    rm -rf out
    "$@"
    check_copy out
    echo "$edit" >out/plain
    touch -d 2001-01-01 out/plain
    chmod 600 out/plain
    rm -r out/closed
    ln -s ../outside out/closed
    exits 1 "$@"
    grep -q 'symbolic link' said
    [ "$(ls outside)" = income ]
    [ "$(cat out/plain)" = plain ]
    is_kept "$edit"
}

step_plant() {
    mkdir -p tree/{closed,node,.config/gossamer} outside
    echo "my income" >outside/income
    for name in plain key team closed/note; do echo "$name" >"tree/$name"; done
    head -c 1500000 /dev/urandom >tree/large
    chmod 600 tree/key tree/large
    chmod 640 tree/team
    chmod 700 tree/closed
    echo "$GOSSAMER_TOKEN" | tee tree/.config/gossamer/login >tree/node/token
    cp "$data/format" tree/node/
    ln -s closed/note tree/near
    ln -s .config/gossamer/login tree/login
    ln -s ../outside tree/away
    ln -s ../outside/income tree/income
}

step_upload() {
    exits 1 gossamer put -r tree/ put/x/
    is_unstored put/x/
    exits 1 gossamer sync ./tree synced/x/
    is_unstored synced/x/
    exits 1 gossamer sync ./tree/node refused/
    exits 2 gossamer sync ./tree refused/ --exclude tree/key

    # What was stored before is named, or is kept from --delete.
    gossamer sync --follow-links ./tree followed/
    echo old | gossamer put - followed/.config/gossamer/login
    exits 1 gossamer sync --delete ./tree followed/
    grep -q 'rm -r followed/.config/gossamer/' said
    [ "$(gossamer cat followed/away/income)" = "my income" ]
    gossamer get -r followed/ home
    [ ! -e home/.config/gossamer ]

    # A later chmod reaches the store, and a copy that exists.
    chmod 600 home/plain
    gossamer get -r followed/ other
    gossamer sync ./home followed/
    gossamer sync followed/ ./other
    has_mode 600 other/plain
}

step_download() {
    check_download gossamer get -r put/x/ out
    has_mode 600 out/plain
    has_mode 600 out/near
    check_download gossamer sync synced/x/ ./out
    gossamer cp -r put/x/ copied/x/
    check_download gossamer get -r copied/x/ out

    gossamer put tree/key single/key
    echo "one file" >key
    gossamer get single/key
    has_mode 600 key
    is_kept "one file"
    echo "given up" >key
    gossamer get --no-keep single/key
    lacks "given up" .local/state

    mkdir pictures
    for number in $(seq 30); do echo "picture $number" >"pictures/$number"; done
    exits 2 gossamer sync --delete single/ ./pictures
    gossamer sync --delete --yes single/ ./pictures
    [ "$(ls -A pictures)" = key ]
    is_kept "picture 30"
}

step_mc() {
    ln -s "$(command -v gossamer)" mc
    MC_HOST_m="http://app:$(gossamer key add app --id app --own objects/)@127.0.0.1:4070"
    export MC_HOST_m
    ./mc mb m/objects
    exits 1 ./mc mirror tree m/objects/x
    is_unstored objects/x/
    check_download ./mc cp -r m/objects/x/ out
    has_mode 600 out/plain
}

step_pair() {
    cp -a tree one
    exits 2 gossamer pair one paired/x/ --exclude '*.{a,b}'
    exits 1 gossamer pair one paired/x/
    is_unstored paired/x/
    gossamer pair two paired/x/
    check_copy two
    [ "$(find two -type l -printf %P:%l)" = near:closed/note ]

    # Neither a local copy, nor a copy within the store, nor a renamed folder is more open.
    mkdir one/open
    echo open >one/open/file
    cp one/key one/second
    install -m 600 one/plain one/third
    exits 1 gossamer pair one
    gossamer pair two
    chmod 700 two/open
    mv one/open one/renamed
    exits 1 gossamer pair one
    gossamer pair two
    has_mode 600 two/second
    has_mode 600 two/third
    has_mode 700 two/renamed
}

step_backup() {
    gossamer backup add usb "$PWD/target" --every never --key-file backup.key --dir "$data"
    gossamer backup run usb
    check_download gossamer backup get usb put/x/ out --dir "$data"
    gossamer backup put usb put/x/ returned/x/ --dir "$data"
    gossamer get -r returned/x/ returned
    check_copy returned
}

step_rescue() {
    gossamer rescue "$data" rescued
    check_copy rescued/put/x
    [ ! -e rescued/followed/.config/gossamer ]
    echo "edit before rescue" >rescued/put/x/plain
    touch -d 2001-01-01 rescued/put/x/plain
    gossamer rescue "$data" rescued
    is_kept "edit before rescue"
}

"step_$1"
