#!/usr/bin/env bash
# Resolves the requirement files anew: each *.in that a person edits into the *.txt beside it, with
# every version and hash pinned. Run by hand when a version is to change.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

ROOT=$(dirname "$DEPS_DIR")
SCRATCH=$(mktemp -d)
trap 'rm -rf "$SCRATCH"' EXIT
"$SHOAL_PYTHON" -m venv "$SCRATCH/venv"
run_logged uv "$SCRATCH/install.log" \
    "$SCRATCH/venv/bin/pip" install --disable-pip-version-check --no-input uv
CLIENTS=tests/e2e/clients
for name in deps/tools python/wheel scripts/linters tests/{requirements,e2e/hub_client} \
    bench/{requirements,optional,publishers,vectordbbench} \
    $CLIENTS/{browser,client_1_9,client_1_21,frameworks,langgraph,model_clients,openapi,ray}; do
    python=$PYTHON_VERSION
    [ "$name" != bench/optional ] || python=$PEERS_PYTHON
    run_logged "$name.txt" "$SCRATCH/${name##*/}.log" \
        "$SCRATCH/venv/bin/uv" --directory "$ROOT/${name%/*}" pip compile -q --upgrade \
        --python-version "$python" --generate-hashes --no-header "${name##*/}.in" \
        -o "${name##*/}.txt"
done
for name in $CLIENTS/{js,mcp_js,openapi_js} console typescript examples/limits/node; do
    run_logged "$name/package-lock.json" "$SCRATCH/npm.log" npm update --prefix "$ROOT/$name" \
        --package-lock-only --omit-lockfile-registry-resolved --ignore-scripts --no-audit --no-fund
done
