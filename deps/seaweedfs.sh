#!/usr/bin/env bash
# A real S3-compatible server for `make test-clients`: conda-forge's SeaweedFS, which micromamba
# puts into the cache. Nothing is started.
#
#   seaweedfs.sh build    installs it, or says that micromamba is missing
#   seaweedfs.sh path     prints the directory with bin/weed
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

PACKAGE=seaweedfs=4.18
KEY=$(key_of 1 "$PACKAGE")
FINAL="$SHOAL_CACHE/seaweedfs-$KEY"

# An environment cannot be moved, so a file marks the finished directory.
install_server() {
    [ ! -f "$FINAL/ready" ] || return 0
    rm -rf "$FINAL"
    run_logged "SeaweedFS, to be tested as a store" "$SHOAL_CACHE/logs/seaweedfs-$KEY.log" \
        micromamba create -y -p "$FINAL" -c conda-forge "$PACKAGE"
    touch "$FINAL/ready"
}

case ${1:-} in
path) echo "$FINAL" ;;
build)
    if [ -f "$FINAL/ready" ]; then
        exit 0
    elif command -v micromamba >/dev/null; then
        with_lock "seaweedfs-$KEY" install_server
    else
        echo "micromamba is missing, so the test with SeaweedFS is skipped" >&2
    fi
    ;;
*) die "usage: seaweedfs.sh build|path" ;;
esac
