#!/usr/bin/env bash
# Provides the tools and libraries of packages.txt, before anything is compiled. Those that are
# lacking come from apt if this user may install packages. What is still missing or too old then
# comes from conda-forge (conda.sh). If neither can help, one message names all that is missing.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

CARGO_MIN=1.85
declare -rA OLDEST=([c++]=10.0 [cmake]=3.22 [cargo]=$CARGO_MIN [ninja]=1.10 [pkg-config]=0.29
    [python3]=3.9)

is_at_least() {
    printf '%s\n' "$2" "$1" | sort -CV
}

# lacking_program <program>: prints what is wrong with it, if anything is.
lacking_program() {
    local command=$1 has
    [ "$1" != c++ ] || command=$SHOAL_CXX
    [ "$1" != python3 ] || command=$SHOAL_PYTHON
    has=$("$command" --version 2>/dev/null | grep -m1 -oE '[0-9]+\.[0-9]+' | head -n 1 || true)
    if [ -z "$has" ]; then
        echo "$1 ${OLDEST[$1]} or later"
    elif ! is_at_least "$has" "${OLDEST[$1]}"; then
        echo "$1 ${OLDEST[$1]} or later (this is $has)"
    elif [ "$1" = python3 ] && ! "$command" -c 'import ensurepip' &>/dev/null; then
        echo "python3 with its module venv"
    fi
}

lacking_programs() {
    local program
    for program in "${!OLDEST[@]}"; do
        lacking_program "$program"
    done | sort
}

# One line for each program or library.
lacking() {
    lacking_programs
    "$DEPS_DIR/probe.sh"
}

lacking_optional() {
    local proof
    while read -r _ proof _; do
        [[ $proof != '?'* || -f ${proof#?} ]] || command -v "${proof#?}" >/dev/null || echo "$proof"
    done < <(needed_packages "$DEPS_DIR/packages.txt")
}

# install_for <what is lacking> [<package>]: what apt refuses is reported with the rest, at the end.
install_for() {
    needed_packages "$DEPS_DIR/packages.txt" |
        awk 'NR == FNR { lacks[$1]; next } $2 in lacks { print $1 }' <(echo "$1") - |
        xargs "$DEPS_DIR/apt.sh" install ${2:+"$2"} || true
}

# may_use_apt <what is lacking>: sudo asks for a password only if the build depends on it.
may_use_apt() {
    [ "${SHOAL_SKIP_APT:-0}" = 0 ] && command -v apt-get >/dev/null || return 1
    may_install_unasked || { [ -n "$1" ] && command -v sudo >/dev/null && sudo -v; }
}

# Prints apt's package of a cargo that is new enough. Debian 12 has one for building browsers.
# Ubuntu's have their version in the name, and only those leave an installed cargo alone.
cargo_package() {
    local package version packages
    mapfile -t packages < <(apt-cache pkgnames cargo-1. | grep -xE 'cargo-[0-9.]+' | sort -V)
    command -v cargo >/dev/null || packages=(cargo cargo-web "${packages[@]}")
    for package in "${packages[@]}"; do
        version=$(LC_ALL=C apt-cache policy "$package" | awk '$1 == "Candidate:" { print $2 }')
        if [[ $version == [0-9]* ]] && is_at_least "$version" "$CARGO_MIN"; then
            echo "$package"
            return
        fi
    done
}

# Programs come first, since only a compiler can tell which libraries are there.
install_by_apt() {
    local cargo=
    "$DEPS_DIR/apt.sh" update
    [ -z "$(lacking_program cargo)" ] || cargo=$(cargo_package)
    install_for "$(lacking_programs)" "$cargo"
    [[ $cargo != cargo-1.* ]] || link_tools "/usr/lib/rust-${cargo#cargo-}/bin" cargo rustc
    install_for "$("$DEPS_DIR/probe.sh" && lacking_optional)"
}

refuse() {
    say "error: Shoal cannot be built without:"
    awk 'NR == FNR { package[$2] = $1; next }
        { print "    " $0 ($2 == "with" ? " (Debian: " package[$1] ")" : "") }' \
        "$DEPS_DIR/packages.txt" - <<<"$1" >&2
    [[ $1 != *" with -"* ]] || say "The compiler's messages are in $SHOAL_CACHE/logs/probe.log."
    say "Install micromamba or conda, and the build takes these from conda-forge, without root."
    say "Or install them yourself: a current cargo comes from rustup, and CMake from pip."
    exit 1
}

# An environment that was made for another list of packages is made again.
[ ! -L "$TOOLS_DIR" ] || "$DEPS_DIR/conda.sh" all
lacks=$(lacking)
if may_use_apt "$lacks" && [ ! -L "$TOOLS_DIR" ] && [ -n "$lacks$(lacking_optional)" ]; then
    install_by_apt
    lacks=$(lacking)
fi
if [ -n "$lacks" ] && [ -n "$(conda_program)" ]; then
    if grep -qvE '^(cargo|cmake) ' <<<"$lacks"; then
        "$DEPS_DIR/conda.sh" all
    else
        cut -d' ' -f1 <<<"$lacks" | xargs "$DEPS_DIR/conda.sh"
    fi
    lacks=$(lacking)
fi
[ -z "$lacks" ] || refuse "$lacks"
