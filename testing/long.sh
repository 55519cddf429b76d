# shellcheck shell=bash disable=SC2154 # ./test sets `built` and `results`
# The parts of `./test --long`, which sources this file. Each prints its results; docs/design/reliability.md explains the figures.

long_parts=(suite packages image chart arm windows seeds codes drops bugs relays journeys laptops repositories disks idle releases sizes start s3 webdav address alerts shares mounts volumes nemesis spread back power two failover far fuzz soak overload)

# Builds the packages, and unpacks the program as target/gossamer.
package() {
    local archives
    deploy/package
    archives=$(ls -t target/package/*-linux-"$(uname -m)".tar.gz)
    tar -xzf "${archives%%$'\n'*}" -C target gossamer
    touch "$results/packaged"
}

# Sets `shipped` to the program whose times and memory are judged: $GOSSAMER, or else that of a new package.
find_shipped() {
    shipped=${GOSSAMER:-target/gossamer}
    if [ -n "${GOSSAMER:-}" ] || [ -e "$results/packaged" ]; then return; fi
    package
}

nemesis() { GOSSAMER=$built/gossamer "$built/gossamer-nemesis" "$@" --seed "$seed"; }

long_suite() { GOSSAMER_SEEDS=${GOSSAMER_SEEDS:-0..200} RUST_TEST_THREADS=4 all; }

long_packages() {
    package
    target/gossamer demo
    deploy/check-package
}

long_seeds() { "$built/gossamer-sim" seeds "${GOSSAMER_SEEDS:-0..10000}"; }
long_drops() { "$built/gossamer-sim" drops 0..20000 && "$built/gossamer-sim" drops 0..20000 --parity; }
long_codes() { "$built/gossamer-sim" seeds "${GOSSAMER_PARITY_SEEDS:-0..1000}" --parity; }
long_bugs() { "$built/gossamer-sim" bugs; }
long_relays() { "$built/gossamer-sim" relays 0..3; }
long_journeys() { "$built/gossamer-journeys" seeds "$seed..$((seed + 2000))" && "$built/gossamer-journeys" access "$seed..$((seed + 100))" --hide; }
long_laptops() { GOSSAMER_SEEDS=${GOSSAMER_SEEDS:-0..30000} suite gossamer-laptops --test it; }
long_repositories() { GOSSAMER_LONG=1 GOSSAMER_SEEDS=$seed..$((seed + 3)) suite gossamer --test it -- pair::random_work; }
long_disks() { GOSSAMER_LONG=1200 suite gossamer-nemesis --test it; }
long_idle() { GOSSAMER_LONG=1 suite gossamer --test it -- lan::idle::for_five_minutes; }

# Sets `releases` to the folder with the released programs: $GOSSAMER_RELEASES, or else one that is filled now.
find_releases() {
    local commit
    # Releases 0.1.0 to 0.4.0.
    for commit in b6aee0f e956c171 70dac6b4 102d27e6; do
        [ -n "${GOSSAMER_RELEASES:-}" ] || testing/testbed/release $commit target/releases
    done
    releases=$(readlink -e "${GOSSAMER_RELEASES:-target/releases}")
}

long_image() {
    find_releases
    [ -e "$results/packaged" ] || package
    deploy/check-image "$releases"
}

long_chart() {
    find_shipped
    GOSSAMER=$shipped deploy/helm/check
}

long_arm() {
    find_releases
    if [ ! -d "$(rustc --print sysroot)/lib/rustlib/aarch64-unknown-linux-gnu" ]; then
        rustup target add aarch64-unknown-linux-gnu
        rm -f "$results/packaged"
    fi
    [ -e "$results/packaged" ] || package
    deploy/check-arm "$releases"
}

# Packs $GOSSAMER_WINDOWS, or else a new program.
long_windows() {
    [ -n "${GOSSAMER_WINDOWS:-}" ] || rustup target add x86_64-pc-windows-gnu
    deploy/package --windows ${GOSSAMER_WINDOWS:+"$GOSSAMER_WINDOWS"}
    deploy/check-windows "${GOSSAMER:-$built/gossamer}"
}

long_releases() {
    find_releases
    GOSSAMER_RELEASES=$releases \
        suite gossamer --test it -- lan::releases:: lan::rise:: lan::relays::beside copies::in_an copies::parity::interfaces::a_client history::keys::in_an outdated::
}

long_sizes() {
    GOSSAMER_LONG=1 suite gossamer --test it -- copies::a_
    GOSSAMER_CHANGES=20000 suite gossamer --test it -- watch::replay
    GOSSAMER_NAMES=100000 GOSSAMER_FILM=5000 suite gossamer --test it -- page:: --nocapture
}

long_start() {
    "$built/examples/start" 298000 2086000
    "$built/examples/start" 298000 19072000
}

long_s3() {
    GOSSAMER_LONG=1 suite gossamer --test it -- s3::programs
    FULL_TLS_BURST=1 suite gossamer --test it -- s3::overload
    GOSSAMER_LONG=1 suite gossamer --test it -- s3::import::from_minio s3::users
}

long_webdav() {
    install_missing cadaver:cadaver mount.davfs:davfs2
    GOSSAMER_LONG=1 suite gossamer --test it -- lan::webdav --nocapture
}

long_address() { GOSSAMER_LONG=1 suite gossamer --test it -- lan::address::failover lan::address::application --nocapture; }
long_alerts() { GOSSAMER_LONG=1 suite gossamer --test it -- lan::alerts --nocapture; }
long_shares() { GOSSAMER_LONG=1 suite gossamer --test it -- lan::failing_share --nocapture; }
long_mounts() { GOSSAMER=$built/gossamer gateways/mount/tests/check; }

long_volumes() {
    find_shipped
    GOSSAMER=$shipped gateways/volumes/tests/check
}

# Of two seeds in a row, one has several workers.
long_nemesis() {
    nemesis run --seconds 1800 --complete
    seed=$((seed + 1)) nemesis run --seconds 1800 --complete
}

long_spread() {
    nemesis run --seconds 1200 --chunk-disks 2 --copies 2
    nemesis run --seconds 1200 --copies 3 --arbiter
    nemesis run --seconds 1200 --chunk-disks 2 --nodes 3 --arbiter
    nemesis run --seconds 1200 --chunk-disks 2 --copies 3+2
    nemesis run --seconds 1200 --nodes 3 --copies 2+1
}

long_back() { nemesis back --rounds 100; }

long_two() {
    "$built/gossamer-sim" seeds "${GOSSAMER_TWO_SEEDS:-0..1000}" --two
    nemesis two --rounds 60
}

long_power() { testing/nemesis/guest/run "$built/gossamer" --seed "$seed"; }

long_failover() {
    find_shipped
    nemesis failover --program "$shipped" --kills 100 --stops 100 --pauses 50 --cuts 50 --others 50
}

long_far() {
    "$built/gossamer-sim" far 0..200
    find_shipped
    nemesis far --program "$shipped"
}

long_fuzz() { testing/fuzz/run 300; }

long_soak() {
    find_shipped
    GOSSAMER=$shipped testing/soak/run 60 20 "$seed"
}

long_overload() {
    find_shipped
    cargo run --locked --release -p gossamer-nemesis -- overload --program "$shipped"
}

# long [SEED] [PART...]. A part that fails does not keep the others from running.
long() {
    local seed=$RANDOM part code failed=()
    if [[ ${1:-} =~ ^[0-9]+$ ]]; then seed=$1 && shift; fi
    [ $# != 0 ] || set -- "${long_parts[@]}"
    for part; do
        declare -F "long_$part" >/dev/null || { echo "there is no part '$part', only: ${long_parts[*]}" >&2 && exit 2; }
    done
    install_compilers
    install_tools
    testing/testbed/probe lab || { echo "./test --long needs root with all privileges" >&2 && exit 1; }
    export GOSSAMER_NO_SKIPS=1 GOSSAMER_SLOW=1 RUST_TEST_THREADS=2
    build
    for part; do
        echo "=== $part, seed $seed ($SECONDS s)"
        rm -f "$results/failed"
        # Left of `||`, the shell would ignore `set -e`.
        set +e
        (set -e; "long_$part")
        code=$?
        set -e
        if [ $code != 0 ] || [ -e "$results/failed" ]; then failed+=("$part"); fi
    done
    echo "=== $(($# - ${#failed[@]})) of $# parts passed${failed[*]:+; to repeat the others: ./test --long $seed ${failed[*]}}"
    [ ${#failed[@]} = 0 ] || touch "$results/failed"
}
