#!/usr/bin/env bash
# A real web server for `make test-clients`: conda-forge's nginx, which micromamba
# puts into the cache. Nothing is started.
#
#   nginx.sh build    installs it, or says that micromamba is missing
#   nginx.sh path     prints the directory with bin/nginx
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

PACKAGE=nginx=1.31.1
KEY=$(key_of 1 "$PACKAGE")
FINAL="$SHOAL_CACHE/nginx-$KEY"

# An environment cannot be moved, so a file marks the finished directory.
install_nginx() {
    [ ! -f "$FINAL/ready" ] || return 0
    rm -rf "$FINAL"
    run_logged "nginx, to serve publications in tests" "$SHOAL_CACHE/logs/nginx-$KEY.log" \
        micromamba create -y -p "$FINAL" -c conda-forge "$PACKAGE"
    touch "$FINAL/ready"
}

case ${1:-} in
path) echo "$FINAL" ;;
build)
    if [ -f "$FINAL/ready" ]; then
        exit 0
    elif command -v micromamba >/dev/null; then
        with_lock "nginx-$KEY" install_nginx
    else
        echo "micromamba is missing, so the test with nginx is skipped" >&2
    fi
    ;;
*) die "usage: nginx.sh build|path" ;;
esac
