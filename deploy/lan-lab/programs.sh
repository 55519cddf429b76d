# shellcheck shell=bash disable=SC2154 # lab, space_prefix, state and here are lab's
# Starts, pauses and kills programs on hosts, and simulates power failures. Sourced by `lab`.

# Prints the ids of all processes in these namespaces.
pids_in() {
    local name
    for name; do ip netns pids "$name"; done
}

# Sends a signal to processes; some may have ended already.
signal() {
    local signal=$1
    shift
    [ $# = 0 ] || kill "-$signal" "$@" 2>/dev/null || true
}

# Prints which of these killed processes still have threads. Once its first thread has ended, a process belongs to no namespace, but its
# files are still locked and its ports in use.
half_ended() {
    local pid stat threads
    for pid; do
        { read -r stat <"/proc/$pid/stat"; } 2>/dev/null || continue
        threads=("/proc/$pid/task/"*)
        # A process that is not a zombie is a new process that has reused the id.
        [[ $stat != *') Z '* ]] || [ ${#threads[@]} -le 1 ] || echo "$pid"
    done
}

# Sends SIGKILL until no process is left in these namespaces, because a process may start another while it is being killed.
kill_all() {
    local pid pids tries
    local -A killed=()
    for ((tries = 0; tries < 500; tries++)); do
        pids=$(pids_in "$@")
        # shellcheck disable=SC2086 # numbers
        signal KILL $pids
        for pid in $pids; do killed[$pid]=; done
        pids+=$(half_ended "${!killed[@]}")
        [ -n "$pids" ] || return 0
        sleep 0.01
    done
    die "these processes do not end: ${pids//$'\n'/ }"
}

# Kills everything that runs on these hosts.
kill_hosts() {
    local host spaces=()
    for host; do spaces+=("$space_prefix$host"); done
    kill_all "${spaces[@]}"
}

# Whether the background program $2 of host $1 is still running.
is_running() {
    local pid
    { read -r pid <"$state/$1/run/$2.pid"; } 2>/dev/null || return 1
    # `kill -0` would not do, because the process id may have been reused.
    [ "/proc/$pid/ns/net" -ef "/run/netns/$space_prefix$1" ]
}

# Prints the names of a host's background programs that are still running.
running() {
    local file name
    for file in "$state/$1"/run/*.pid; do
        name=${file##*/}
        if is_running "$1" "${name%.pid}"; then printf '%s\n' "${name%.pid}"; fi
    done
}

# Prints a host's running programs for `list`.
what_runs() {
    local host=$1 name count=0 words=()
    for name in $(running "$host"); do words+=("$name($(<"$state/$host/run/$name.pid"))"); done
    count=$(($(pids_in "$(space "$host")" | wc -l) - ${#words[@]}))
    [ "$count" -le 0 ] || words+=("and $count more")
    echo "${words[*]:--}"
}

# Links the program under test into a folder where all hosts find it as `gossamer`; fails if there is none.
link_program() {
    local program=${GOSSAMER:-}
    [ -n "$program" ] || program=$(command -v gossamer || true)
    [ -n "$program" ] || program=$here/../../target/release/gossamer
    [ -x "$program" ] || return 1
    ! [ "$state/bin/gossamer" -ef "$program" ] || return 0
    mkdir -p "$state/bin"
    ln -sfn "$(readlink -f "$program")" "$state/bin/gossamer"
}

# Replaces this process by a command on a host, with that host's network, boot id, host name, home folder and list of known data folders.
# The process id stays the same.
enter() {
    local host=$1
    shift
    export HOME=$state/$host/home PATH=$state/bin:$PATH GOSSAMER_KNOWN=$state/$host/known
    unset XDG_CONFIG_HOME XDG_DATA_HOME XDG_STATE_HOME XDG_CACHE_HOME
    # shellcheck disable=SC2016 # for the inner shell
    exec ip netns exec "$space_prefix$host" unshare --mount --uts --propagation private sh -ec '
        mount --bind "$1" /proc/sys/kernel/random/boot_id
        echo "$2" >/proc/sys/kernel/hostname
        shift 2
        exec "$@"
    ' sh "$state/$host/boot_id" "$host" "$@"
}

lab_run() {
    [ $# -ge 2 ] || misused "run takes a host and a command"
    check_hosts "$1"
    link_program || true
    enter "$@"
}

lab_spawn() {
    [ $# -ge 3 ] || misused "spawn takes a host, a name and a command"
    local host=$1 name=$2 run=$state/$1/run
    check_hosts "$host"
    [[ $name =~ ^[A-Za-z0-9_-]+$ ]] || misused "a program's name is letters, digits, - and _, not '$name'"
    link_program || true
    if is_running "$host" "$name"; then die "$name already runs on $host"; fi
    shift 2
    printf '%s\0' "$@" >"$run/$name.command"
    start_again "$host" "$name"
}

# Starts a program with its recorded command line. Returns when the program is in the host's namespace, where `kill` finds it.
start_again() {
    local host=$1 name=$2 pid words
    mapfile -d '' -t words <"$state/$host/run/$name.command"
    read -r pid < <(
        exec 3>&1 9>&- >>"$state/$host/log/$name.log" 2>&1 </dev/null
        # shellcheck disable=SC2016 # for the inner shell
        enter "$host" setsid sh -c 'echo $$ >&3; exec "$@" 3>&-' sh "${words[@]}"
    ) || die "$name did not start in $host: $(tail -n 1 "$state/$host/log/$name.log")"
    printf '%s\n' "$pid" >"$state/$host/run/$name.pid"
}

lab_up() {
    [ $# -ge 1 ] || misused "up takes a host"
    local host=$1
    check_hosts "$host"
    link_program || die "no gossamer: set GOSSAMER=FILE, or cargo build --release"
    shift
    lab_spawn "$host" up gossamer up --dir "$state/$host/data" "$@"
}

lab_log() {
    [ $# = 1 ] || [ $# = 2 ] || misused "log takes a host and optionally a name"
    check_hosts "$1"
    local file=$state/$1/log/${2:-up}.log
    [ -e "$file" ] || die "${2:-up} was never started in $1"
    cat "$file"
}

lab_pause() { signal_hosts STOP "$@"; }
lab_resume() { signal_hosts CONT "$@"; }

signal_hosts() {
    local signal=$1 host
    shift
    [ $# -ge 1 ] || misused "which hosts?"
    check_hosts "$@"
    # shellcheck disable=SC2046 # numbers
    for host; do signal "$signal" $(pids_in "$(space "$host")"); done
}

lab_kill() {
    [ $# -ge 1 ] || misused "kill takes hosts"
    check_hosts "$@"
    kill_hosts "$@"
}

lab_power_cycle() {
    local again='' host name program ran=()
    if [ "${1:-}" = --again ]; then
        again=yes
        shift
    fi
    [ $# -ge 1 ] || misused "power-cycle takes hosts"
    lock
    check_hosts "$@"
    if [ -n "$again" ]; then
        link_program || true
        for host; do
            for name in $(running "$host"); do ran+=("$host $name"); done
        done
    fi
    kill_hosts "$@"
    for host; do
        ip -n "$(space "$host")" link set eth0 down
        cat /proc/sys/kernel/random/uuid >"$state/$host/boot_id"
    done
    for host; do ip -n "$(space "$host")" link set eth0 up; done
    for program in "${ran[@]}"; do
        # shellcheck disable=SC2086 # a host and a name
        start_again $program
    done
}

lab_wipe() {
    local host
    [ $# -ge 1 ] || misused "wipe takes hosts"
    check_hosts "$@"
    for host; do
        [ -z "$(pids_in "$(space "$host")")" ] || die "programs still run on $host: \`lab kill $host\` first"
        find "$state/$host/data" -mindepth 1 -delete
    done
}
