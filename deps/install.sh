#!/usr/bin/env bash
# Makes everything Shoal needs and this machine lacks; a fraction of a second when nothing is.
#
#   install.sh            tools, libraries (tools.sh), those that come as sources, PDFium. The
#                         models come when there is a program to fetch them with (models.sh)
#   install.sh test       the same, and the Debian packages that tests need
#   install.sh missing    prints the steps that it would take, and makes nothing
#   install.sh paths      prints <name>=<directory> lines for CMake, and makes nothing
#   install.sh cache      prints the directory of the cache
#
# SHOAL_PARQUET=OFF leaves out the crate for .parquet files. SHOAL_QUICK=ON leaves out all that a
# first answer does not need, and SHOAL_CORE=ON all that the database does not need.
# deps/README.md describes SHOAL_CACHE, SHOAL_CC, SHOAL_CXX and SHOAL_PYTHON.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# These steps only download, so they take no core from the compilers.
DOWNLOADS='pdfium|qdrant'

# A step is missing when the directory that it fills is. Long steps begin first, but llama.cpp has
# to wait for its source.
missing() {
    local step steps=("face raft" native)
    if [ "$SHOAL_QUICK" = ON ]; then
        [ -d "$("$DEPS_DIR/native.sh" path 2>/dev/null)" ] || steps[1]="native quick"
        steps+=("llama vocab")
    else
        steps+=("llama core" "llama extras")
        [ "${SHOAL_PARQUET:-ON}" = OFF ] || steps+=("face parquet")
        steps+=("face regex")
    fi
    steps+=("face mime" "face encoding" "face compound" lmdb pdfium qdrant)
    [ "$SHOAL_CORE" = OFF ] || steps=(native "face raft" "face encoding" lmdb qdrant)
    for step in "${steps[@]}"; do
        # shellcheck disable=SC2086 # a script and its word
        set -- $step
        step=${step#face }
        [ -d "$("$DEPS_DIR/$1.sh" ${2:-} path 2>/dev/null)" ] || echo "${step/ /_}"
    done
}

# run_steps <jobs> <step>...: with a job server of its own, since that of a make around this one
# knows nothing of JOBS.
run_steps() {
    [ $# -eq 1 ] || env -u MAKEFLAGS -u MFLAGS \
        make --no-print-directory -C "$DEPS_DIR/.." -f deps/steps.mk -j "$@"
}

build_all() {
    local steps downloads compilations fetching status=0
    "$DEPS_DIR/tools.sh"
    mapfile -t steps < <(missing)
    [ ${#steps[@]} -gt 0 ] || return 0
    if [ -z "${SHOAL_PLAN:-}" ]; then
        plan "${steps[@]}"
        trap 'rm -rf "$SHOAL_PLAN"' EXIT
    fi
    mapfile -t downloads < <(printf '%s\n' "${steps[@]}" | grep -xE "$DOWNLOADS")
    mapfile -t compilations < <(printf '%s\n' "${steps[@]}" | grep -vxE "$DOWNLOADS")
    [[ ${steps[*]} != *llama_* ]] || downloads+=(llama_source)
    in_background run_steps ${#downloads[@]} "${downloads[@]}"
    fetching=$!
    run_steps "${JOBS:-$(nproc)}" "${compilations[@]}" || status=$?
    wait "$fetching"
    return "$status"
}

case ${1:-all} in
missing) missing ;;
paths)
    echo "native=$("$DEPS_DIR/native.sh" path)"
    echo "native_quick=$("$DEPS_DIR/native.sh" quick path)"
    echo "lmdb=$("$DEPS_DIR/lmdb.sh" path)"
    echo "llama=$("$DEPS_DIR/llama.sh" core path)"
    echo "llama_source=$("$DEPS_DIR/llama.sh" source path)"
    echo "llama_vocab=$("$DEPS_DIR/llama.sh" vocab path)"
    echo "llama_extras=$("$DEPS_DIR/llama.sh" extras path)"
    echo "pdfium=$("$DEPS_DIR/pdfium.sh" path)"
    echo "qdrant=$("$DEPS_DIR/qdrant.sh" path)"
    echo "models=$("$DEPS_DIR/models.sh" path)"
    echo "cache=$SHOAL_CACHE"
    ;;
cache) echo "$SHOAL_CACHE" ;;
all) build_all ;;
test)
    build_all
    if grep -qsx ID=debian /etc/os-release; then
        "$DEPS_DIR/apt.sh" apt_test.txt
        [ "$SHOAL_CORE" = ON ] || "$DEPS_DIR/apt.sh" apt_browser.txt
    elif ! command -v apt-get >/dev/null || ! "$DEPS_DIR/apt.sh" apt_test.txt; then
        say "Tests skip what needs a missing package of deps/apt_test.txt."
    fi # Ubuntu's chromium would install a snap, so only Debian gets a browser.
    ;;
*) die "usage: install.sh [all | test | missing | paths | cache]" ;;
esac
