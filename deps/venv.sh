#!/usr/bin/env bash
# A Python environment for one pinned requirements file, kept in the cache under the file's hash.
#
#   venv.sh path <requirements.txt>    prints where it is or will be
#   venv.sh build <requirements.txt>   makes it when it is not there, and prints where it is
#   venv.sh version                    prints the version of its Python, as 3.11
#
# Python 3.10 takes NAME_py310.txt in the place of NAME.txt, if that is there.
# Without SHOAL_PYTHON it takes the system's interpreter, if that can make environments.
# Distributions build theirs with profile-guided optimisation; pyenv's takes a third longer.
if [ -z "${SHOAL_PYTHON:-}" ] &&
    /usr/bin/python3 -c 'import ensurepip, tomllib' 2>/dev/null; then # tomllib came with 3.11
    SHOAL_PYTHON=/usr/bin/python3
fi
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

make_venv() {
    [ ! -d "$FINAL" ] || return 0
    # An environment holds absolute paths, so it is made in place and marked complete by its name in
    # the cache being a link to it.
    rm -rf "$FINAL.files"
    "$SHOAL_PYTHON" -m venv "$FINAL.files" ||
        die "python3 cannot make environments: install the Debian package python3-venv"
    local count
    count=$(grep -cE '^[a-zA-Z0-9]' "$REQUIREMENTS")
    run_logged "Python packages of $NAME ($count)" "$SHOAL_CACHE/logs/venv-$KEY.log" \
        "$FINAL.files/bin/python" -m pip install --disable-pip-version-check --no-input --no-deps \
        --require-hashes -r "$REQUIREMENTS"
    ln -sfn "$(basename "$FINAL.files")" "$FINAL"
}

PYTHON=$("$SHOAL_PYTHON" -V)
VERSION=$(grep -oE '[0-9]+\.[0-9]+' <<<"$PYTHON")
[ "${1:-}" != version ] || exec echo "$VERSION"
REQUIREMENTS=${2:?usage: venv.sh path|build <requirements.txt>}
OLDER=${REQUIREMENTS%.txt}_py${VERSION/./}.txt
[ ! -f "$OLDER" ] || REQUIREMENTS=$OLDER
NAME=$(basename "$(dirname "$(realpath "$REQUIREMENTS")")")/$(basename "$REQUIREMENTS")
KEY=$(key_of 1 "$(command -v "$SHOAL_PYTHON")" "$PYTHON" "$(cat "$REQUIREMENTS")")
FINAL="$SHOAL_CACHE/venv-$KEY"
case $1 in
path) ;;
build) [ -d "$FINAL" ] || with_lock "venv-$KEY" make_venv ;;
*) die "usage: venv.sh path|build <requirements.txt>" ;;
esac
echo "$FINAL"
