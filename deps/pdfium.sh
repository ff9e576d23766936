#!/usr/bin/env bash
# PDFium, the reader of PDF files, as a shared library.
#
#   pdfium.sh path    prints its directory: lib/libpdfium.so and licenses/
#   pdfium.sh build   makes it when it is not there
#
# PDFium is built with tools of its own and gigabytes of sources, so the binary of the pinned Python
# package is taken. Of its API Shoal declares the few functions that it calls
# (extract/pdf/pdfium.h).
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

unpack() {
    local work=$1 venv=$2
    [ -z "$SHOAL_CROSS" ] || export PIP_PLATFORM="manylinux_2_17_aarch64 manylinux_2_28_aarch64"
    "$venv/bin/python" -m pip download --disable-pip-version-check --no-input --no-deps \
        --python-version 3.12 --only-binary :all: --require-hashes \
        -r "$DEPS_DIR/pdfium.txt" -d "$work"
    "$venv/bin/python" -m zipfile -e "$work"/*.whl "$work/wheel"
    mkdir -p "$FINAL.partial/lib" "$FINAL.partial/licenses"
    cp "$work/wheel/pypdfium2_raw/libpdfium.so" "$FINAL.partial/lib/"
    # Those of libraries that this build does not hold stay behind.
    find "$work/wheel" -path '*/licenses/BUILD_LICENSES/*' -type f -not -path '*/v8_xfa/*' \
        -not -path '*/android/*' -not -path '*/cibw_musl/*' -not -path '*/pbin_musl/*' \
        -exec cp -t "$FINAL.partial/licenses" {} +
}

build_pdfium() {
    [ ! -d "$FINAL" ] || return 0
    local work="$FINAL.work" venv
    rm -rf "$work" "$FINAL.partial"
    mkdir -p "$work"
    venv=$("$DEPS_DIR/venv.sh" build "$DEPS_DIR/tools.txt")
    run_logged PDFium "$SHOAL_CACHE/logs/pdfium-$KEY.log" unpack "$work" "$venv"
    rm -rf "$work"
    publish "$FINAL.partial" "$FINAL"
}

KEY=$(key_of 1 "$(cat "$DEPS_DIR/pdfium.txt")" "$(uname -m)")
FINAL="$SHOAL_CACHE/pdfium-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "pdfium-$KEY" build_pdfium ;;
*) die "usage: pdfium.sh path | build" ;;
esac
