# shellcheck shell=bash
# The beginning of the setup job's script: waits for the store, and defines the functions that templates/_setup.tpl calls.
set -eo pipefail

# A certificate seldom names the Service. Requests are signed, and secrets in them are encrypted.
mc() { command mc --insecure "$@"; }

# MinIO's chart and Bitnami's have these aliases for the commands in their values.
for alias in myminio provisioning; do
    until printf '%s\n' "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD" | mc alias set "$alias" "$STORE_URL"; do sleep 2; done
done

# Takes NAME or NAME:ACCESS. As in the server, only a new bucket gets the access.
add_default_bucket() {
    if mc stat "myminio/${1%%:*}" &>/dev/null; then return; fi
    mc mb --ignore-existing "myminio/${1%%:*}"
    if [[ $1 == *:* ]]; then mc anonymous set "${1#*:}" "myminio/${1%%:*}"; fi
}

# Takes the name and the document.
add_policy() {
    printf '%s\n' "$2" >/tmp/policy.json
    mc admin policy create myminio "$1" /tmp/policy.json
}

# Takes the name and the secret.
add_user() { printf '%s\n' "$1" "$2" | mc admin user add myminio; }

# Takes the same. A user who exists keeps their secret, and stays disabled.
add_new_user() { mc admin user info myminio "$1" &>/dev/null || add_user "$@"; }

# Takes `user` or `group`, the name, policies separated by commas, and `true` if they replace the former ones.
give_policies() {
    local policies
    IFS=', ' read -ra policies <<<"$3"
    if [ ${#policies[@]} = 0 ]; then return; fi
    if [ "${4:-}" = true ]; then
        mc admin policy set myminio "$3" "$1=$2"
    else
        mc admin policy attach myminio "${policies[@]}" "--$1=$2"
    fi
}

# Takes a file with lines such as `username=anna`.
add_user_from() {
    local line
    local -A field
    while IFS= read -r line || [ -n "$line" ]; do
        if [[ $line == ?*=* ]]; then field[${line%%=*}]=${line#*=}; fi
    done <"$1"
    add_user "${field[username]}" "${field[password]}"
    give_policies user "${field[username]}" "${field[policies]}" "${field[setPolicies]}"
    if [ "${field[disabled]}" = true ]; then
        mc admin user disable myminio "${field[username]}"
    else
        mc admin user enable myminio "${field[username]}"
    fi
}

# Takes the user, the id and the secret of the key, and optionally a policy.
add_access_key() {
    local options=("--secret-key=$3")
    if [ -n "${4:-}" ]; then
        printf '%s\n' "$4" >/tmp/policy.json
        options+=(--policy /tmp/policy.json)
    fi
    if mc admin accesskey info myminio "$2" &>/dev/null; then
        mc admin accesskey edit myminio "$2" "${options[@]}"
    else
        # It would print the secret.
        mc admin accesskey create myminio "$1" "--access-key=$2" "${options[@]}" >/dev/null
    fi
}
