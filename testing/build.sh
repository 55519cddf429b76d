# shellcheck shell=bash
# What ./demo, ./test and .ci/ have in common, so that they share one build. They source it in the root of the checkout.

if [ "${RUSTC_WRAPPER:-}" != "$PWD/testing/testbed/compile" ]; then
    export OUTER_RUSTC_WRAPPER=${RUSTC_WRAPPER:-} RUSTC_WRAPPER=$PWD/testing/testbed/compile
fi
# shellcheck disable=SC2034 # the scripts use it
built=${CARGO_TARGET_DIR:-target}/debug

# Takes pairs PROGRAM:PACKAGE, and installs the Debian packages of the missing programs. Fails if it cannot.
install_missing() {
    local pair packages=()
    for pair in "$@"; do
        command -v "${pair%:*}" >/dev/null || packages+=("${pair#*:}")
    done
    [ ${#packages[@]} != 0 ] || return 0
    if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
        echo "installing ${packages[*]}" >&2
        apt-get update >/dev/null &&
            DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${packages[@]}" >/dev/null && return
    fi
    echo "programs are missing; as root: apt-get install ${packages[*]}" >&2
    return 1
}

install_compilers() {
    command -v cargo >/dev/null || { echo "Rust is missing: https://rustup.rs" >&2 && return 1; }
    install_missing cc:build-essential make:make
}

# Only the linters need it. Debian's is too old.
require_node() {
    local version
    version=$(node --print 'parseInt(process.versions.node)' 2>/dev/null) || true
    [ "${version:-0}" -ge 26 ] || { echo "Node.js 26 or later is missing: https://nodejs.org" >&2 && return 1; }
}
