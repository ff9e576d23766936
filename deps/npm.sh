#!/usr/bin/env bash
# The packages of one package-lock.json, kept in the cache under the file's hash. They need
# Node.js 26, which comes from conda-forge if the system lacks it.
#
#   npm.sh path <directory>    prints where they are or will be: node/bin/node and node_modules/
#   npm.sh build <directory>   fetches them when they are not there, and prints where they are
#
# The directory has package.json and package-lock.json.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

install_packages() {
    [ ! -d "$FINAL" ] || return 0
    local partial="$FINAL.partial"
    node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' 2>/dev/null ||
        "$DEPS_DIR/conda.sh" node
    local node
    node=$(dirname "$(node -p process.execPath)")/..
    rm -rf "$partial"
    mkdir -p "$partial"
    cp "$SOURCE/package.json" "$SOURCE/package-lock.json" "$partial"
    ln -s "$node" "$partial/node"
    # No package may run a script of its own at installation.
    run_logged "JavaScript packages of $NAME" "$SHOAL_CACHE/logs/npm-$KEY.log" \
        env PATH="$node/bin:$PATH" npm ci --prefix "$partial" --ignore-scripts --no-audit --no-fund
    publish "$partial" "$FINAL"
}

SOURCE=$(realpath "${2:?usage: npm.sh path|build <directory>}")
NAME=$(basename "$(dirname "$SOURCE")")/$(basename "$SOURCE")
KEY=$(key_of 2 "$(cat "$SOURCE/package-lock.json")")
FINAL="$SHOAL_CACHE/npm-$KEY"
case $1 in
path) ;;
build) [ -d "$FINAL" ] || with_lock "npm-$KEY" install_packages ;;
*) die "usage: npm.sh path|build <directory>" ;;
esac
echo "$FINAL"
