#!/usr/bin/env bash
# Installs Debian packages that this machine lacks; one dpkg query when nothing is missing. It never
# removes a package. SHOAL_SKIP_APT=1 leaves the packages to whoever runs the machine.
#
#   apt.sh LIST                 those of a file beside this one, whose lines begin with a package
#   apt.sh update               reads the lists of available packages; a failure is only reported
#   apt.sh install PACKAGE...   these, after an update
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

LIST="$DEPS_DIR/${1:?usage: apt.sh LIST | update | install PACKAGE...}"
NAMED=("${@:2}")

wanted() {
    [ ! -f "$LIST" ] || needed_packages "$LIST" | awk '{ print $1 }'
    [ ${#NAMED[@]} -eq 0 ] || printf '%s\n' "${NAMED[@]}"
}

missing() {
    local installed
    # shellcheck disable=SC2046 # one word a package is what dpkg-query wants
    installed=$(dpkg-query -W -f '${db:Status-Status} ${binary:Package}\n' $(wanted) 2>/dev/null |
        sed -n 's/^installed \([^:]*\).*/\1/p' || true)
    comm -23 <(wanted | sort -u) <(printf '%s\n' "$installed" | sort -u)
}

# apt_get <label> <command> [<argument>...]
apt_get() {
    local as_root=()
    if [ "$(id -u)" -ne 0 ]; then
        # It asks for a password, where one is needed, before the progress line takes over.
        { command -v sudo >/dev/null && sudo -v; } || die "not root: install by hand:" $(missing)
        as_root=(sudo)
    fi
    (run_logged "$1" "$SHOAL_CACHE/logs/apt-$2.log" "${as_root[@]}" \
        env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 "${@:2}")
}

# One dead source fails it, although apt has read all others.
update() {
    apt_get "apt-get update" update || say "Going on with the lists of packages that apt has."
}

# apt installs all or nothing, so after a refusal each package is tried alone.
install_missing() {
    local packages package refused=() install=(install -y --no-remove --no-install-recommends)
    mapfile -t packages < <(missing)
    [ ${#packages[@]} -gt 0 ] || return 0
    say "Debian packages missing: ${packages[*]}"
    [ ! -f "$LIST" ] || update
    ! apt_get "apt-get install (${#packages[@]} packages)" "${install[@]}" "${packages[@]}" ||
        return 0
    for package in "${packages[@]}"; do
        { [ ${#packages[@]} -gt 1 ] && apt_get "$package" "${install[@]}" "$package"; } ||
            refused+=("$package")
    done
    [ ${#refused[@]} -gt 0 ] || return 0
    say "apt cannot install these, or only by removing other packages: ${refused[*]}"
    return 1
}

[ "${SHOAL_SKIP_APT:-0}" = 0 ] || exit 0
command -v dpkg-query >/dev/null ||
    die "this needs apt. Install what deps/${LIST##*/} names, and set SHOAL_SKIP_APT=1"
[[ $1 == update || $1 == install || -f $LIST ]] || die "there is no list $1"
if [ "$1" = update ]; then
    with_lock apt update
elif [ -n "$(wanted)" ] && [ -n "$(missing)" ]; then
    with_lock apt install_missing
fi
