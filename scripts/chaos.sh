#!/usr/bin/env bash
# Tests with new random input, for longer. A step that fails stops no other. Each run draws a new
# seed and prints it; SHOAL_TEST_SEED repeats a run.
#
#   chaos.sh [STEP]...    by default all but `kills`
#
#   long        every test in its long form (SHOAL_TEST_LONG)
#   crashes     KILLS kills (default 200), and CLUSTER seconds (600) of a cluster whose processes
#               are killed and stopped, and whose links are cut, under its clients
#   power_cuts  IMAGES images of power cuts (10000), and a fault at every system call that writes
#   repairs     EVENTS new disks, names and addresses, drops, restores and recoveries (200)
#   features    FEATURES events (300) that draw zones, tenants, sleep, backups, lost and older
#               disks and changes of the embedder together
#   simulation  SEEDS simulated clusters (10000), and random commands to a catalog
#   isolation   5,000 times ROUNDS (20) requests that ask for another tenant's points
#   splits      ROUNDS shards that are split while processes die
#   local_mode  ROUNDS times the requests that `make test` compares with the local mode of
#               Qdrant's client
#   limits      a million requests that each algorithm and a slow oracle limit, and 300 clusters
#               of gateways that die and keep limits together
#   planted     bugs that are planted in the code, which tests have to notice
#   kills       only the kills in a cluster, and 1,000 of them unless KILLS says otherwise
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
ALL=(long crashes power_cuts repairs features simulation isolation splits local_mode limits planted)
TESTS=$PWD/build/release/tests
export SHOAL_TEST_LONG=1 SHOAL_TEST_SEED=${SHOAL_TEST_SEED:-$((RANDOM << 15 | RANDOM))}

# run <requirements file> <test>...
run() {
    local venv
    venv=$(deps/venv.sh build "$1") &&
        SHOAL_BIN_DIR="$PWD/build/bin" SHOAL_TEST_DIR=$TESTS \
            "$venv/bin/python" -m pytest -q -s -p no:cacheprovider --rootdir tests/e2e "${@:2}" ||
        failed=1
}

# The body is a subshell, so that what one step exports reaches no other.
run_step() (
    failed=0
    case $1 in
    long)
        scripts/test.sh long || failed=1
        ;;
    crashes)
        export SHOAL_TEST_KILLS=${KILLS:-200} SHOAL_TEST_CLUSTER_KILLS=${KILLS:-200}
        # There are two tests, each with three processes and with five.
        export SHOAL_TEST_SECONDS=$((${CLUSTER:-600} / 4))
        run tests/requirements.txt tests/e2e/test_{crash,histories,limits_cluster}.py
        SHOAL_TEST_PROCESSES=5 run tests/requirements.txt tests/e2e/test_histories.py
        ;;
    power_cuts)
        SHOAL_TEST_IMAGES=$((${IMAGES:-10000} / 2)) SHOAL_TEST_FAULTS=all \
            run tests/requirements.txt tests/e2e/test_{power_cut,system_calls}.py
        ;;
    repairs)
        SHOAL_TEST_EVENTS=${EVENTS:-200} run tests/requirements.txt tests/e2e/test_repairs.py
        ;;
    features)
        SHOAL_TEST_EVENTS=${FEATURES:-300} run tests/requirements.txt tests/e2e/chaos_features.py
        ;;
    simulation)
        SHOAL_TEST_ROUNDS=100 "$TESTS/test_server" catalog_check || failed=1
        SHOAL_SIM_SEEDS=${SEEDS:-10000} "$TESTS/test_sim" cluster || failed=1
        ;;
    isolation)
        SHOAL_TEST_ROUNDS=${ROUNDS:-20} run tests/requirements.txt tests/e2e/test_isolation.py
        ;;
    splits)
        SHOAL_TEST_ROUNDS=${ROUNDS:-20} run tests/requirements.txt tests/e2e/test_split.py
        ;;
    local_mode)
        SHOAL_TEST_ROUNDS=${ROUNDS:-20} \
            run tests/e2e/clients/client_1_21.txt tests/e2e/clients/test_like_local_mode.py
        ;;
    limits)
        SHOAL_TEST_ROUNDS=6000 "$TESTS/test_limit" algorithms || failed=1
        SHOAL_TEST_ROUNDS=100 "$TESTS/test_limit" leases || failed=1
        ;;
    planted)
        # The tests are known to notice each bug with this seed.
        SHOAL_TEST_SEED=1 scripts/planted.py || failed=1
        ;;
    kills)
        SHOAL_TEST_CLUSTER_KILLS=${KILLS:-1000} \
            run tests/requirements.txt tests/e2e/test_crash.py -k in_a_cluster
        ;;
    esac
    exit $failed
)

for step in "$@"; do
    if [[ " ${ALL[*]} kills " != *" $step "* ]]; then
        echo "chaos has no step \"$step\"; it has: ${ALL[*]} kills" >&2
        exit 2
    fi
done
[ $# -gt 0 ] || set -- "${ALL[@]}"

outcomes=()
status=0
for step in "$@"; do
    echo "== $step, SHOAL_TEST_SEED=$SHOAL_TEST_SEED"
    begun=$SECONDS
    outcome=passed
    run_step "$step" || { outcome=FAILED && status=1; }
    outcomes+=("$(printf '%6d s  %-10s %s' $((SECONDS - begun)) "$step" "$outcome")")
done
printf '%s\n' "${outcomes[@]}" "SHOAL_TEST_SEED=$SHOAL_TEST_SEED repeats this run"
exit $status
