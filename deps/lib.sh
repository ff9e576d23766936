# Shared by the scripts beside it: where built things live, what their names are made of, and how a
# long step shows its progress. Sourced, never run.
#
# Everything that is downloaded or compiled goes into one cache outside the checkout, as
# <cache>/<name>-<key>/, where the key is a hash over the versions, flags and compilers that went
# into it. A directory of that name is complete: it is filled under another name and renamed at the
# end.

set -euo pipefail

# This comes first, since the bash 3.2 of macOS cannot run what follows.
if [[ $OSTYPE != linux* ]]; then
    echo "Shoal builds only on Linux. On macOS and Windows, run \"docker build -t shoal .\"" \
        "and see Containers in docs/packages.md." >&2
    exit 1
fi

DEPS_DIR=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
SHOAL_CACHE=${SHOAL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/shoal}
SHOAL_CORE=${SHOAL_CORE:-OFF}
SHOAL_QUICK=${SHOAL_QUICK:-OFF}
SHOAL_CC=${SHOAL_CC:-cc}
SHOAL_CXX=${SHOAL_CXX:-c++}
SHOAL_CROSS=${SHOAL_CROSS:-} # the target of a cross build, as arm.sh sets it
# Everything is compiled for the oldest CPUs. Kernels for newer ones are chosen at the start.
case ${SHOAL_CROSS:-$HOSTTYPE} in
aarch64*) LOWEST_LEVEL=-march=armv8-a ;;
*) LOWEST_LEVEL=-march=x86-64-v2 ;;
esac
# Tools that the system lacks (tools.sh). It is a link if the libraries are there as well.
TOOLS_DIR=$SHOAL_CACHE/tools
[[ :$PATH: == *":$TOOLS_DIR/bin:"* ]] || PATH=$TOOLS_DIR/bin:$PATH
# rustup's own set-up of the path takes effect only in a new shell.
[ ! -x "${HOME:-}/.cargo/bin/cargo" ] || command -v cargo >/dev/null || PATH+=:$HOME/.cargo/bin
PEERS_PYTHON=3.13 # for bench/optional.txt: ScaNN has no build for a later one
# Ray has no build for a later Python.
PYTHON_VERSION=$(<"$DEPS_DIR/../.python-version")
SHOAL_PYTHON=${SHOAL_PYTHON:-$(type -P "python$PYTHON_VERSION" || echo python3)}

. "$DEPS_DIR/plan.sh"

is_terminal() {
    [ -t 2 ] && [ "${TERM:-}" != dumb ]
}

say() {
    ! is_terminal || printf '\r\033[K' >&2 # over a line of progress
    printf '[deps] %s\n' "$*" >&2
}

die() {
    say "error: $*"
    exit 1
}

# in_background <command>...: as `&`, but Ctrl-C ends the command. Bash would make it ignore that.
in_background() {
    (
        trap - INT
        "$@"
    ) &
}

# Whether packages can be installed beside other steps: sudo will not ask for a password.
may_install_unasked() {
    [ "$(id -u)" -eq 0 ] || sudo -n true 2>/dev/null
}

# needed_packages <list>: its lines, without those that a build of the core alone does not need.
needed_packages() {
    awk -v core="$SHOAL_CORE" '/^[^# ]/ && !(core == "ON" && /# not core$/)' "$1"
}

# Shells know micromamba and conda as functions, and export where the programs are.
conda_program() {
    type -P micromamba "${MAMBA_EXE:-mamba}" "${CONDA_EXE:-conda}" | head -n 1 || true
}

# link_tools <directory> <program>...
link_tools() {
    local program
    mkdir -p "$TOOLS_DIR/bin"
    for program in "${@:2}"; do
        ln -sfn "$1/$program" "$TOOLS_DIR/bin/$program"
    done
}

# key_of <text>...: the hash that names a cache entry.
key_of() {
    printf '%s\n' "$@" | sha256sum | cut -c1-16
}

# The compiler's own words on this host's instructions, since a cache may be shared with others.
host_instructions() {
    "$SHOAL_CXX" -march=native -E -v -x c++ /dev/null 2>&1 >/dev/null |
        grep -m1 -E 'cc1plus|-cc1' | tr ' ' '\n' | grep -E '^-?-?(m|target|param|l[12]-)|=' |
        grep -v '/' | sort -u
}

is_clang() {
    [[ $("$SHOAL_CXX" --version) == *clang* ]]
}

compiler_version() {
    "$SHOAL_CXX" -dumpfullversion -dumpversion
    "$SHOAL_CXX" -dumpmachine
}

# with_lock <name> <command>...: one run at a time per cache entry; the second waits, and then
# finds the entry complete. Steps of one plan wait for each other silently.
with_lock() {
    local name=$1 asking=()
    shift
    mkdir -p "$SHOAL_CACHE/locks"
    [ ! -d "${SHOAL_PLAN:-}" ] || touch "$SHOAL_PLAN/.lock-$name.$BASHPID"
    (
        if ! flock -n 9; then
            [ ! -d "${SHOAL_PLAN:-}" ] || asking=("$SHOAL_PLAN/.lock-$name".*)
            [ ${#asking[@]} -gt 1 ] || say "$name: another run is building it, waiting"
            flock 9
        fi
        "$@"
    ) 9>"$SHOAL_CACHE/locks/$name"
}

# timed <log> <command>...: the command's output goes to the log, and its CPU time beside it.
timed() {
    local TIMEFORMAT='%U %S'
    { time "${@:2}" >"$1" 2>&1 9>&-; } 2>"$1.seconds"
}

# run_logged <label> <log> <command>...: runs the command with its output in the log, and shows how
# far it is and how long all that is planned will take (plan.sh; the log's name is the step's). When
# it fails, the end of the log is shown.
run_logged() {
    local label=$1 log=$2 step start=$SECONDS pid rc=0 own=
    shift 2
    step=$(basename "$log" .log | sed -E 's/-[0-9a-f]{16}$//')
    mkdir -p "$(dirname "$log")"
    if [ -z "${SHOAL_PLAN:-}" ]; then
        plan "$step"
        own=$SHOAL_PLAN
    fi
    in_background timed "$log" "$@"
    pid=$!
    while kill -0 "$pid" 2>/dev/null; do
        plan_go_on "$step" "$label" "$(log_percent "$log")" $((SECONDS - start))
        plan_tell
        sleep 1
    done
    wait "$pid" || rc=$?
    if [ "$rc" -ne 0 ]; then
        plan_drop "$step"
        say "$label: failed after $((SECONDS - start))s; the end of $log:"
        tail -n 30 "$log" | sed 's/^/    /' >&2
        exit "$rc"
    fi
    plan_done "$step" "$(awk '{ print int($1 + $2 + 1) }' "$log.seconds")"
    rm -f "$log.seconds"
    if [ -n "$own" ]; then
        rm -rf "$own"
        unset SHOAL_PLAN
    fi
    say "$label: done in $((SECONDS - start))s"
}

# The last "[12/240]" or "[ 40%]" that a build tool wrote, in percent; nothing when there is none.
log_percent() {
    tail -c 20000 "$1" 2>/dev/null | grep -oE '\[ *[0-9]+(/[0-9]+|%)\]' | tail -n 1 |
        awk -F '[][/% ]+' '/\//{ print int(100 * $2 / $3); exit } { print $2 }' || true
}

# In a cross build these names mean the target's tools, so that a script needs no cases for it. The
# path cannot do that, since cargo also compiles for this machine. cargo puts what it builds for a
# target into a directory of its own.
if [ -n "$SHOAL_CROSS" ]; then
    ld() { "$SHOAL_CROSS-ld" "$@"; }
    ar() { "$SHOAL_CROSS-ar" "$@"; }
    objcopy() { "$SHOAL_CROSS-objcopy" "$@"; }
    cargo() {
        command cargo "$@" || return
        [ "$1" != build ] || ln -sf "$CARGO_TARGET_DIR/$CARGO_BUILD_TARGET"/release/*.a \
            "$CARGO_TARGET_DIR/release"
    }
fi

# cmake_build <source> <build> <prefix> <flags of the compiler> <cmake option>...: by make, which
# shares the job server of steps.mk.
cmake_build() {
    local source=$1 build=$2 prefix=$3 flags="$4 -pipe"
    shift 4
    # GCC spends a tenth of its time on what only its warnings need, and on saving memory.
    is_clang || flags+=" -ftrack-macro-expansion=0 --param=ggc-min-heapsize=500000"
    cmake -S "$source" -B "$build" -G "Unix Makefiles" -DCMAKE_BUILD_TYPE=Release \
        -DCMAKE_C_COMPILER="$SHOAL_CC" -DCMAKE_CXX_COMPILER="$SHOAL_CXX" \
        -DCMAKE_C_FLAGS="$flags" -DCMAKE_CXX_FLAGS="$flags" -DCMAKE_INSTALL_PREFIX="$prefix" "$@"
    cmake --build "$build"
    cmake --install "$build"
}

# crate_source <directory of a Cargo.toml> <crate>: fetches the crate, and prints where it is.
crate_source() {
    cargo metadata --locked --format-version 1 --manifest-path "$DEPS_DIR/$1/Cargo.toml" |
        grep -oE "\"manifest_path\":\"[^\"]*/$2-[0-9][^\"/]*" | cut -d'"' -f4
}

# download_sdist <requirements.txt> <directory>: the source archive of the package that it pins.
download_sdist() {
    local venv
    venv=$("$DEPS_DIR/venv.sh" build "$DEPS_DIR/tools.txt")
    "$venv/bin/python" -m pip download --disable-pip-version-check --no-input --no-deps \
        --no-build-isolation --no-binary :all: --require-hashes -r "$1" -d "$2"
}

# publish <partial> <final>: the rename that makes an entry complete.
publish() {
    rm -rf "$2"
    mv "$1" "$2"
}
