#!/usr/bin/env bash
# Provides the tools and libraries of packages.txt, before anything is compiled. Those that are
# lacking come from apt if this user may install packages. What is still missing or too old then
# comes from conda-forge (conda.sh). If neither can help, one message names all that is missing.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

declare -A OLDEST=([c++]=16.0 [cmake]=4.4 [cargo]=1.100 [ninja]=1.10 [pkg-config]=0.29
    [python3]=$PYTHON_VERSION)
[ -z "$SHOAL_CROSS" ] || OLDEST[c++]=12.2 # Debian's cross compiler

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

# install_for <what is lacking>: what apt refuses is reported with the rest, at the end.
install_for() {
    needed_packages "$DEPS_DIR/packages.txt" |
        awk 'NR == FNR { lacks[$1]; next } $2 in lacks { print $1 }' <(echo "$1") - |
        xargs "$DEPS_DIR/apt.sh" install || true
}

# may_use_apt <what is lacking>: sudo asks for a password only if the build depends on it.
may_use_apt() {
    [ "${SHOAL_SKIP_APT:-0}" = 0 ] && command -v apt-get >/dev/null || return 1
    may_install_unasked || { [ -n "$1" ] && command -v sudo >/dev/null && sudo -v; }
}

# Programs come first, since only a compiler can tell which libraries are there.
install_by_apt() {
    "$DEPS_DIR/apt.sh" update
    install_for "$(lacking_programs)"
    install_for "$("$DEPS_DIR/probe.sh" && lacking_optional)"
}

refuse() {
    say "error: Shoal cannot be built without:"
    awk 'NR == FNR { package[$2] = $1; next }
        { print "    " $0 ($2 == "with" ? " (Debian: " package[$1] ")" : "") }' \
        "$DEPS_DIR/packages.txt" - <<<"$1" >&2
    [[ $1 != *" with -"* ]] || say "The compiler's messages are in $SHOAL_CACHE/logs/probe.log."
    say "A current cargo comes from rustup. With micromamba or conda, the build takes the rest from"
    say "conda-forge, without root."
    exit 1
}

# An environment that was made for another list of packages is made again.
[ ! -L "$TOOLS_DIR" ] || "$DEPS_DIR/conda.sh" all
lacks=$(lacking)
if may_use_apt "$lacks" && [ ! -L "$TOOLS_DIR" ] && [ -n "$lacks$(lacking_optional)" ]; then
    install_by_apt
    lacks=$(lacking)
fi
# conda-forge's Rust is too old.
if [ -n "$lacks" ] && [ -n "$(conda_program)" ] && ! grep -q '^cargo ' <<<"$lacks"; then
    if grep -qvE '^(cmake|c\+\+|python3) ' <<<"$lacks"; then
        "$DEPS_DIR/conda.sh" all
    else
        cut -d' ' -f1 <<<"$lacks" | xargs "$DEPS_DIR/conda.sh"
    fi
    lacks=$(lacking)
fi
[ -z "$lacks" ] || refuse "$lacks"
