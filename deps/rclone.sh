#!/usr/bin/env bash
# A remote of sources for `make test-clients`: conda-forge's rclone, which micromamba
# puts into the cache. Nothing is started.
#
#   rclone.sh build    installs it, or says that micromamba is missing
#   rclone.sh path     prints the directory with bin/rclone
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

PACKAGE=rclone=1.73.3
KEY=$(key_of 1 "$PACKAGE")
FINAL="$SHOAL_CACHE/rclone-$KEY"

# An environment cannot be moved, so a file marks the finished directory.
install_rclone() {
    [ ! -f "$FINAL/ready" ] || return 0
    rm -rf "$FINAL"
    run_logged "rclone, to be tested with sources" "$SHOAL_CACHE/logs/rclone-$KEY.log" \
        micromamba create -y -p "$FINAL" -c conda-forge "$PACKAGE"
    touch "$FINAL/ready"
}

case ${1:-} in
path) echo "$FINAL" ;;
build)
    if [ -f "$FINAL/ready" ]; then
        exit 0
    elif command -v micromamba >/dev/null; then
        with_lock "rclone-$KEY" install_rclone
    else
        echo "micromamba is missing, so the test with rclone is skipped" >&2
    fi
    ;;
*) die "usage: rclone.sh build|path" ;;
esac
