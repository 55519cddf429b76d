# shellcheck shell=bash
# The cluster for `check`: machines on h1 to h3, the mounts `a` and `b` of try/ on h4 and h5 with a key for that bucket, and commands on h6.

GOSSAMER=$(readlink -e "${GOSSAMER:-target/release/gossamer}")
export GOSSAMER LAB=mount$$

# Unlike `lab run`, this shares the script's mounts.
on() { HOME=$GOSSAMER_LAB_STATE/$LAB/$1/home nsenter "--net=/run/netns/gsm-$LAB-$1" "${@:2}"; }
g() { on h6 "$GOSSAMER" --quiet --token-file token "$@"; }
leader() { g nodes --json | jq -rse 'map(select(.role == "leader")) | max_by(.term).name'; }
address() { cut -d/ -f1 "$(lab path "$1")/address"; }
traffic_bytes() { on "$1" ip -json -stats link show eth0 | jq '.[0].stats64 | .rx.bytes + .tx.bytes'; }
peak_mib() { awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$(<"$1.pid")/status"; }

equal() { [ "$1" = "$2" ] || { printf 'line %s: expected "%s", got "%s"\n' "${BASH_LINENO[0]}" "$2" "$1" >&2 && return 1; }; }
under() { echo "$1: $2 (limit $3)" && [ "$2" -lt "$3" ]; }

await() {
    local deadline=$((SECONDS + 60))
    until "$@"; do
        [ $SECONDS -lt $deadline ] || { echo "still fails after a minute: $*" >&2 && return 1; }
        sleep 0.05
    done
}

# in_both FUNCTION ARGUMENT: runs it for both mounts at once
in_both() {
    "$1" a "$2" &
    "$1" b "$2"
    wait $!
}

# killing_leaders SECONDS COMMAND...: kills and restarts the leader at this interval until the command ends
killing_leaders() {
    local command host kills=0
    "${@:2}" &
    command=$!
    while sleep "$1" && kill -0 $command 2>/dev/null; do
        host=$(leader)
        lab kill "$host"
        lab up "$host"
        g status --wait 3 >/dev/null
        kills=$((kills + 1))
    done
    echo "$2: $kills leaders were killed"
    wait $command
}

# mount_on HOST FOLDER
mount_on() {
    mkdir -p "$2"
    # shellcheck disable=SC2016 # for the inner shell
    on "$1" sh -c 'echo $$ >"$0.pid"; exec "$@"' "$2" "$GOSSAMER" mount --token-file try.key --allow-other try/ "$2" >>"$2.log" 2>&1 &
    await mountpoint -q "$2"
}

remount() {
    umount a
    await test ! -e "/proc/$(<a.pid)"
    mount_on h4 a
}

start_machines() {
    for host in h1 h2 h3; do lab up $host; done
    g status --wait 3 >/dev/null
}

stop_cluster() {
    # shellcheck disable=SC2181 # the status of the script
    [ $? = 0 ] || tail -n 15 ./*.log "$GOSSAMER_LAB_STATE/$LAB"/*/log/* >&2 || true
    lab stop
    umount --lazy --quiet a b || true
    rm -rf --one-file-system "$work"
}

start_cluster() {
    work=$(mktemp -d)
    chmod 755 "$work"
    cd "$work" || exit
    export GOSSAMER_LAB_STATE=$work/lab
    trap stop_cluster EXIT
    lab start 6 >/dev/null
    lab up h1
    await test -s "$(lab path h1)/data/token"
    cp "$(lab path h1)/data/token" token
    for host in h2 h3; do lab up $host --token-file token; done
    g status --wait 3 >/dev/null
    echo | g put - try/.keep
    g key add mounts --read try/ --write try/ --json | jq -r .key >try.key
    mount_on h4 a
    mount_on h5 b
}
