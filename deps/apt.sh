#!/usr/bin/env bash
# Installs the Debian packages that a list names and this machine lacks; one dpkg query when nothing
# is missing. SHOAL_SKIP_APT=1 leaves the packages to whoever runs the machine.
#
#   apt.sh LIST [PACKAGE]...   a file beside this one, whose lines begin with a package; and others
#   apt.sh missing             prints the packages of packages.txt that are missing
#   apt.sh update              reads the lists of available packages
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

LIST="$DEPS_DIR/${1:?usage: apt.sh LIST [PACKAGE]... | missing | update}"
[ -f "$LIST" ] || LIST="$DEPS_DIR/packages.txt"
FURTHER=("${@:2}")

wanted() {
    needed_packages "$LIST" | awk '{ print $1 }'
    [ ${#FURTHER[@]} -eq 0 ] || printf '%s\n' "${FURTHER[@]}"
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
    run_logged "$1" "$SHOAL_CACHE/logs/apt-$2.log" "${as_root[@]}" \
        env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 "${@:2}"
}

install_missing() {
    local packages
    mapfile -t packages < <(missing)
    [ ${#packages[@]} -gt 0 ] || return 0
    say "Debian packages missing: ${packages[*]}"
    apt_get "apt-get update" update
    apt_get "apt-get install (${#packages[@]} packages)" install -y --no-install-recommends \
        "${packages[@]}"
}

[ "${SHOAL_SKIP_APT:-0}" = 0 ] || exit 0
command -v dpkg-query >/dev/null ||
    die "this needs apt. Install what deps/${LIST##*/} names, and set SHOAL_SKIP_APT=1"
case $1 in
missing) missing ;;
update) with_lock apt apt_get "apt-get update" update ;;
"${LIST##*/}") [ -z "$(missing)" ] || with_lock apt install_missing ;;
*) die "there is no list $1" ;;
esac
