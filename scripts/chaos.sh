#!/usr/bin/env bash
# Tests with new random input, for longer. First every test runs in its long form (SHOAL_TEST_LONG).
# Then there are KILLS kills (default 200), IMAGES images of power cuts (default 10000), a fault at
# every system call that writes, CLUSTER seconds of a cluster whose processes are killed and
# stopped, and whose links are cut, under its clients (default 600), EVENTS new disks, names and
# addresses, drops, restores and recoveries (default 200), SEEDS clusters that are simulated
# (default 10000), and ROUNDS times the requests that `make test` compares with the local mode of
# Qdrant's client, and 5,000 times as many that ask for another tenant's points, and so many shards
# that are split while processes die (default 20). A million requests are limited by each algorithm
# and by a slow oracle, and 300 clusters of gateways that die keep limits together. Then bugs are
# planted in the code, which tests have to notice. Failures print their seed, which SHOAL_TEST_SEED
# repeats. FEATURES events (default 300) draw zones, tenants, sleep, backups, lost and older disks
# and changes of the embedder together.
#
#   chaos.sh kills    only the kills in a cluster, and 1,000 of them unless KILLS says otherwise
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
export SHOAL_TEST_LONG=1
failed=0

if [[ ${1:-} != kills ]]; then
    for requirements in tests/requirements.txt tests/e2e/clients/{client_1_21,browser}.txt; do
        deps/venv.sh build "$requirements" >/dev/null || exit 1
    done
    ctest --test-dir build/release -j "${JOBS:-$(nproc)}" --output-on-failure --no-tests=error ||
        failed=1
fi

export SHOAL_BIN_DIR="$PWD/build/bin"
export SHOAL_TEST_DIR="$PWD/build/release/tests"
export SHOAL_TEST_KILLS=${KILLS:-200}
export SHOAL_TEST_CLUSTER_KILLS=${KILLS:-200}
export SHOAL_TEST_IMAGES=$((${IMAGES:-10000} / 2))
export SHOAL_TEST_FAULTS=all
export SHOAL_TEST_SECONDS=$((${CLUSTER:-600} / 4)) # two tests, with three processes and with five

# run <requirements file> <test>...
run() {
    local venv
    venv=$(deps/venv.sh build "$1") &&
        "$venv/bin/python" -m pytest -q -s -p no:cacheprovider --rootdir tests/e2e "${@:2}" ||
        failed=1
}

if [[ ${1:-} == kills ]]; then
    SHOAL_TEST_CLUSTER_KILLS=${KILLS:-1000} \
        run tests/requirements.txt tests/e2e/test_crash.py -k in_a_cluster
    exit $failed
fi
run tests/requirements.txt tests/e2e/test_{crash,power_cut,system_calls,histories,limits_cluster}.py
SHOAL_TEST_PROCESSES=5 run tests/requirements.txt tests/e2e/test_histories.py
SHOAL_TEST_EVENTS=${EVENTS:-200} run tests/requirements.txt tests/e2e/test_repairs.py
SHOAL_TEST_EVENTS=${FEATURES:-300} run tests/requirements.txt tests/e2e/chaos_features.py
SHOAL_TEST_ROUNDS=100 "$SHOAL_TEST_DIR/test_server" catalog_check || failed=1
SHOAL_SIM_SEEDS=${SEEDS:-10000} "$SHOAL_TEST_DIR/test_sim" cluster || failed=1
SHOAL_TEST_ROUNDS=${ROUNDS:-20} run tests/requirements.txt tests/e2e/test_{isolation,split}.py
SHOAL_TEST_ROUNDS=${ROUNDS:-20} \
    run tests/e2e/clients/client_1_21.txt tests/e2e/clients/test_like_local_mode.py
SHOAL_TEST_ROUNDS=6000 "$SHOAL_TEST_DIR/test_limit" algorithms || failed=1
SHOAL_TEST_ROUNDS=100 "$SHOAL_TEST_DIR/test_limit" leases || failed=1
scripts/planted.py || failed=1
exit $failed
