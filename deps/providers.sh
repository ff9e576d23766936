#!/usr/bin/env bash
# Real providers for `make test-clients`: conda-forge's llama-server and Ollama for the CPU, which
# micromamba puts into the cache. Each has an environment of its own, because Ollama crashes with
# the ggml of the other. Nothing is started.
#
#   providers.sh build    installs them, or says that micromamba is missing
#   providers.sh path     prints the directory with llama.cpp/bin and ollama/bin
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

PACKAGES=("llama.cpp=9222=cpu*" "ollama=0.24.0=cpu*")
KEY=$(key_of 1 "${PACKAGES[@]}")
FINAL="$SHOAL_CACHE/providers-$KEY"

# An environment cannot be moved, so a file marks the finished directory.
install_all() {
    local package
    [ ! -f "$FINAL/ready" ] || return 0
    rm -rf "$FINAL"
    for package in "${PACKAGES[@]}"; do
        run_logged "${package%%=*}, to be tested as a provider" \
            "$SHOAL_CACHE/logs/providers-$KEY.log" \
            micromamba create -y -p "$FINAL/${package%%=*}" -c conda-forge "$package"
    done
    touch "$FINAL/ready"
}

case ${1:-} in
path) echo "$FINAL" ;;
build)
    if [ -f "$FINAL/ready" ]; then
        exit 0
    elif command -v micromamba >/dev/null; then
        with_lock "providers-$KEY" install_all
    else
        echo "micromamba is missing, so the tests with llama-server and Ollama are skipped" >&2
    fi
    ;;
*) die "usage: providers.sh build|path" ;;
esac
