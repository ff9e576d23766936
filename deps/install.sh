#!/usr/bin/env bash
# Makes everything Shoal needs and this machine lacks; a fraction of a second when nothing is.
#
#   install.sh            Debian packages, the libraries that come as sources, PDFium. The models
#                         come when there is a program to fetch them with (models.sh)
#   install.sh test       the same, and the Debian packages that tests need
#   install.sh missing    prints the steps that it would take, and makes nothing
#   install.sh paths      prints <name>=<directory> lines for CMake, and makes nothing
#
# SHOAL_PARQUET=OFF leaves out the crate for .parquet files. SHOAL_CACHE, SHOAL_MARCH, SHOAL_CC,
# SHOAL_CXX and SHOAL_PYTHON are described in lib.sh.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# A step is missing when the directory that it fills is, or when there is no compiler yet to name
# it. Those that take longest begin first.
missing() {
    local step steps=(llama "face raft" native "face parquet" "face encoding" "face compound"
        pdfium qdrant)
    [ "${SHOAL_PARQUET:-ON}" = ON ] || unset 'steps[3]'
    [ -z "$("$DEPS_DIR/apt.sh" missing)" ] || echo apt-install
    for step in "${steps[@]}"; do
        # shellcheck disable=SC2086 # a script and its word
        set -- $step
        [ -d "$("$DEPS_DIR/$1.sh" ${2:-} path 2>/dev/null)" ] || echo "${2:-$1}"
    done
}

build_all() {
    local steps
    mapfile -t steps < <(missing)
    [ ${#steps[@]} -gt 0 ] || return 0
    if [ -z "${SHOAL_PLAN:-}" ]; then
        plan "${steps[@]}"
        trap 'rm -rf "$SHOAL_PLAN"' EXIT
    fi
    "$DEPS_DIR/apt.sh"
    mapfile -t steps < <(missing)
    [ ${#steps[@]} -gt 0 ] || return 0
    # A job server of its own: that of a make around this one knows nothing of JOBS.
    env -u MAKEFLAGS -u MFLAGS make -f "$DEPS_DIR/steps.mk" -j "${JOBS:-$(nproc)}" \
        "${steps[@]}"
}

case ${1:-all} in
missing) missing ;;
paths)
    echo "native=$("$DEPS_DIR/native.sh" path)"
    echo "llama=$("$DEPS_DIR/llama.sh" path)"
    echo "pdfium=$("$DEPS_DIR/pdfium.sh" path)"
    echo "qdrant=$("$DEPS_DIR/qdrant.sh" path)"
    echo "models=$("$DEPS_DIR/models.sh" path)"
    ;;
all) build_all ;;
test)
    build_all
    "$DEPS_DIR/apt.sh" apt_test.txt
    ;;
*) die "usage: install.sh [all | test | missing | paths]" ;;
esac
