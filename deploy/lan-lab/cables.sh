# shellcheck shell=bash disable=SC2154 # lab, state and here are lab's
# Breaks the LAN: hosts that do not hear others, slow hosts, unplugged cables. Sourced by `lab`.

# Prints what a host does not hear, separated by commas: other hosts, and broadcasts; "-" if it hears everything.
deaf_to() {
    local deaf=()
    if [ -e "$state/$1/deaf" ]; then mapfile -t deaf <"$state/$1/deaf"; fi
    [ ! -e "$state/$1/mute" ] || deaf+=(broadcasts)
    if [ ${#deaf[@]} = 0 ]; then echo -; else (IFS=,; echo "${deaf[*]}"); fi
}

# Replaces a host's firewall rules according to its file `deaf` and all files `mute`. The rules are on the receiving host and match the
# sender's MAC address: so they also apply to broadcasts and survive a change of addresses, and the sender gets no error.
apply_rules() {
    local host=$1 other rules
    rules=$(
        printf '*filter\n:INPUT ACCEPT [0:0]\n'
        if [ -e "$state/$host/deaf" ]; then
            while read -r other; do
                printf -- '-A INPUT -i eth0 -m mac --mac-source %s -j DROP\n' "$(mac_of "${other#h}")"
            done <"$state/$host/deaf"
        fi
        for other in $(hosts); do
            [ -e "$state/$other/mute" ] || continue
            if [ "$other" = "$host" ]; then
                printf -- '-A INPUT -i eth0 -m pkttype --pkt-type broadcast -j DROP\n'
            else
                printf -- '-A INPUT -i eth0 -m pkttype --pkt-type broadcast -m mac --mac-source %s -j DROP\n' \
                    "$(mac_of "${other#h}")"
            fi
        done
        printf 'COMMIT\n'
    )
    ip netns exec "$(space "$host")" iptables-restore -w 5 <<<"$rules"
    if [[ $(<"$state/$host/address") = *:* ]]; then
        ip netns exec "$(space "$host")" ip6tables-restore -w 5 <<<"$rules"
    fi
}

# Adds host $2 to the list of hosts that $1 does not hear.
deafen() {
    grep -qx "$2" "$state/$1/deaf" 2>/dev/null || printf '%s\n' "$2" >>"$state/$1/deaf"
}

# Removes host $2 from the list of hosts that $1 does not hear.
undeafen() {
    [ -e "$state/$1/deaf" ] || return 0
    sed -i "/^$2\$/d" "$state/$1/deaf"
}

# Prints the hosts that `B` stands for in `cut A B`.
others() {
    if [ "$2" = all ]; then
        hosts | sed "/^$1\$/d"
    else
        check_hosts "$2"
        printf '%s\n' "$2"
    fi
}

lab_cut() {
    local one_way='' other others changed
    if [ "${1:-}" = --one-way ]; then
        one_way=yes
        shift
    fi
    [ $# = 2 ] || misused "cut takes two hosts, or a host and \`all\`"
    [ "$1" != "$2" ] || misused "a host always hears itself"
    lock
    check_hosts "$1"
    others=$(others "$1" "$2")
    changed=$others
    for other in $others; do
        deafen "$other" "$1"
        [ -n "$one_way" ] || deafen "$1" "$other"
    done
    [ -n "$one_way" ] || changed+=" $1"
    for other in $changed; do apply_rules "$other"; done
}

lab_heal() {
    local host others changed
    lock
    if [ $# = 0 ]; then
        changed=$(hosts)
        for host in $changed; do : >"$state/$host/deaf"; done
    else
        [ $# = 2 ] || misused "heal takes two hosts, or a host and \`all\`, or nothing"
        check_hosts "$1"
        others=$(others "$1" "$2")
        changed="$others $1"
        for host in $others; do
            undeafen "$host" "$1"
            undeafen "$1" "$host"
        done
    fi
    for host in $changed; do
        if [ -e "$state/$host/deaf" ]; then apply_rules "$host"; fi
    done
}

# Blocks only broadcasts, like a firewall, or a Wi-Fi that isolates its stations.
lab_mute() { set_mute "$@"; }
lab_unmute() { set_mute --undo "$@"; }

set_mute() {
    local undo='' host
    if [ "${1:-}" = --undo ]; then
        undo=yes
        shift
    fi
    [ $# -ge 1 ] || misused "which hosts?"
    lock
    check_hosts "$@"
    for host; do
        if [ -n "$undo" ]; then rm -f "$state/$host/mute"; else : >"$state/$host/mute"; fi
    done
    for host in $(hosts); do apply_rules "$host"; done
}

lab_slow() {
    local shape
    [ $# = 2 ] || misused "slow takes a host and a rate, as in 20mbit"
    check_hosts "$1"
    # The queue is short: as in a switch, excess packets are lost instead of arriving seconds late. The burst holds what the kernel sends as
    # one packet, 64 KiB: splitting that up would make this machine's processors the bottleneck instead of the links.
    shape="root tbf rate $2 burst 68k latency 10ms"
    # shellcheck disable=SC2086 # words
    tc -n "$(space "$1")" qdisc replace dev eth0 $shape || die "no such rate: $2"
    # shellcheck disable=SC2086
    tc -n "$(space lan)" qdisc replace dev "$1" $shape
    printf '%s\n' "$2" >"$state/$1/slow"
}

lab_fast() {
    [ $# = 1 ] || misused "fast takes a host"
    check_hosts "$1"
    [ -e "$state/$1/slow" ] || return 0
    tc -n "$(space "$1")" qdisc del dev eth0 root
    tc -n "$(space lan)" qdisc del dev "$1" root
    rm "$state/$1/slow"
}

# Takes down the bridge's end of the cable: as with a real one, the host keeps its address and notices that there is no carrier.
lab_link() {
    [[ $# = 2 && ($2 = up || $2 = down) ]] || misused "link takes a host and \`up\` or \`down\`"
    check_hosts "$1"
    ip -n "$(space lan)" link set "$1" "$2"
}

# Replaces the LAN by a tunnel between each pair of hosts, as VPNs do. Each tunnel has an address at either end, but no subnet and no
# broadcasts. Both ends are created in the bridge's namespace, where the program that connects them runs on even if the hosts are killed.
lab_tunnels() {
    local net=${1:-} host other own='' ends
    [ $# = 1 ] || misused "tunnels takes a network, as in 10.9.0.0/24"
    command -v socat >/dev/null || die "socat is missing: apt-get install socat"
    lock
    # Checks all addresses first, so that nothing changes if one is invalid.
    for host in $(hosts); do own=$(address_of "$net" "${host#h}"); done
    [[ $own = *.* ]] || misused "tunnels have addresses of IPv4"
    for host in $(hosts); do
        for other in $(hosts); do
            ((${host#h} < ${other#h})) || continue
            ends="TUN,iff-no-pi,iff-up,tun-name=$host-$other TUN,iff-no-pi,iff-up,tun-name=$other-$host"
            # shellcheck disable=SC2086 # words
            setsid ip netns exec "$(space lan)" socat $ends </dev/null >/dev/null 2>&1 9>&- &
            tunnel_end "$host" "$other" "$net"
            tunnel_end "$other" "$host" "$net"
        done
    done
    for host in $(hosts); do
        # Takes down the bridge's end, because a host brings its own end up again after a power failure.
        ip -n "$(space lan)" link set "$host" down
        ip -n "$(space "$host")" addr flush dev eth0
        printf '%s/32\n' "$(bare_address "$net" "$host")" >"$state/$host/address"
    done
    printf '%s\n' "$net" >"$state/net"
}

# Moves the end of the tunnel from $1 to $2 into host $1 and configures it. First waits until the interface is up, which shows that socat
# has finished setting it up. If it were moved earlier, socat would no longer find it and would exit.
tunnel_end() {
    local end=$1-$2 tries=100
    until [ -n "$(ip -n "$(space lan)" link show "$end" up 2>/dev/null)" ]; do
        ((tries-- > 0)) || die "socat made no tunnel between $1 and $2"
        sleep 0.05
    done
    ip -n "$(space lan)" link set "$end" netns "$(space "$1")"
    ip -n "$(space "$1")" -batch - <<END
addr add $(bare_address "$3" "$1") peer $(bare_address "$3" "$2") dev $end
link set $end up
END
}

# Prints the address of host $2 in network $1, without the prefix length.
bare_address() {
    local address
    address=$(address_of "$1" "${2#h}")
    printf '%s' "${address%/*}"
}
