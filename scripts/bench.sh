#!/usr/bin/env bash
# Recall, speed, memory and life of Shoal beside its peers in the same run; what is measured and
# with which options is in bench/run.py (--help). Figures go to standard output and to
# build/bench/results.json.
#
#   bench.sh                       everything, about half an hour on two quiet cores
#   bench.sh --only glove,build    some parts
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
venv=$(deps/venv.sh build bench/requirements.txt)
more=()
if python=$(deps/peers.sh python) &&
    optional=$(SHOAL_PYTHON=$python/bin/python deps/venv.sh build bench/optional.txt); then
    more=(--optional-python "$optional/bin/python")
else
    echo "bench: the peers of bench/optional.in cannot be installed here and are left out" >&2
fi
cache=${SHOAL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/shoal}
exec "$venv/bin/python" bench/run.py --cache "$cache" \
    --model "$(deps/models.sh path)/all-minilm-l6-v2.gguf" "${more[@]}" "$@"
