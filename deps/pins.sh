#!/usr/bin/env bash
# Resolves the requirement files anew: each *.in that a person edits into the *.txt beside it, with
# every version and hash pinned. Run by hand when a version is to change.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

ROOT=$(dirname "$DEPS_DIR")
SCRATCH=$(mktemp -d)
trap 'rm -rf "$SCRATCH"' EXIT
"$SHOAL_PYTHON" -m venv "$SCRATCH/venv"
run_logged "pip-tools" "$SCRATCH/install.log" \
    "$SCRATCH/venv/bin/pip" install --disable-pip-version-check --no-input pip-tools uv
CLIENTS=tests/e2e/clients
for name in deps/tools python/wheel scripts/linters tests/{requirements,e2e/hub_client} \
    bench/{requirements,optional,publishers,vectordbbench} \
    $CLIENTS/{browser,client_1_9,client_1_21,frameworks,model_clients,openapi,ray,js/node}; do
    (
        cd "$ROOT/$(dirname "$name")"
        run_logged "$name.txt" "$SCRATCH/$(basename "$name").log" \
            "$SCRATCH/venv/bin/pip-compile" --generate-hashes --no-header --no-emit-index-url \
            --no-emit-find-links --no-emit-trusted-host --strip-extras --allow-unsafe \
            -o "$(basename "$name").txt" "$(basename "$name").in"
    )
done
# Ubuntu 22.04 has Python 3.10. uv resolves for it without that interpreter.
for name in tests/{requirements,e2e/hub_client} $CLIENTS/browser; do
    "$SCRATCH/venv/bin/uv" --directory "$ROOT/${name%/*}" pip compile -q --python-version 3.10 \
        --generate-hashes --no-header "${name##*/}.in" -o "${name##*/}_py310.txt"
done
NODE=$("$DEPS_DIR/venv.sh" build "$ROOT/$CLIENTS/js/node.txt")
for name in $CLIENTS/{js,mcp_js} console; do
    run_logged "$name/package-lock.json" "$SCRATCH/npm.log" env PATH="$NODE/bin:$PATH" npm install \
        --prefix "$ROOT/$name" --package-lock-only --omit-lockfile-registry-resolved \
        --ignore-scripts --no-audit --no-fund
done
