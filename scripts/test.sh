#!/usr/bin/env bash
# Checks, builds and tests. It ends with the most expensive tests, the time of each phase, and one
# line "N passed, N failed, N skipped" over all cases. build/<preset>/test-times.txt has all tests.
#
#   test.sh                       the checks, and the tests with the optimised build and its wheel
#   test.sh long                  the same in the tests' long form, and it builds the benchmarks
#   test.sh core                  the database's unit tests, and the end-to-end tests of
#                                 tests/core.txt against the core's programs
#   test.sh sanitized             those that run in one process, but for the longest, under
#                                 ASan + UBSan
#   test.sh asan                  every test under ASan + UBSan
#   test.sh ubsan | tsan          those that run in one process, under UBSan alone or under TSan
#   test.sh clients               the clients that people have, fetched from their registries
#
# The tests draw the same random input in each run, so that a commit passes everywhere or nowhere:
# the seed is SHOAL_TEST_SEED, or 1. PART=2/3 runs every third test, from the second on.
# shellcheck disable=SC2317 # functions are called through must and begin_beside
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
JOBS=${JOBS:-$(nproc)}
export SHOAL_TEST_SEED=${SHOAL_TEST_SEED:-1}
# The runner forks the Python tests if it has their interpreter.
python=python3
# Labels of the tests that start no other process.
IN_ONE_PROCESS='^(unit|sim|fuzz-smoke)$'
# Those that a sanitizer is in the way of, or only makes slow; tests/CMakeLists.txt lists them.
PLAIN='^plain$'
# These spend minutes on arithmetic under TSan. The threads of an index's build and search also run
# in test_index_concurrent and in the tests of shards.
ARITHMETIC='^test_index_(choose|codec|codec_bytes|faults|hnsw|links|order|packed|recall|sketch)$'

passed=0
failed=0
skipped=0
failures=()
phase_name=
phase_start=$SECONDS
phase_cpu=0
times=()
test_times=
beside=

# The CPU time of all commands that have ended: the fields cutime and cstime.
cpu_seconds() {
    awk -v ticks="$(getconf CLK_TCK)" '{ print int(($16 + $17) / ticks) }' "/proc/$$/stat"
}

# phase [<name>]: ends the phase that runs, and begins this one.
phase() {
    local took=$((SECONDS - phase_start)) cpu
    cpu=$(cpu_seconds)
    [ -z "$phase_name" ] ||
        times+=("$(printf '%8d %8d  %s' $((cpu - phase_cpu)) "$took" "$phase_name")")
    phase_name=${1:-}
    phase_cpu=$cpu
    phase_start=$SECONDS
    [ -z "$phase_name" ] || printf '\n== %s (%d s)\n' "$phase_name" "$SECONDS"
}

# begin_beside <command>...: runs it beside the next phases, until end_beside. It gets a process
# group of its own, so that all of it can be stopped when this script is.
begin_beside() {
    mkdir -p build
    set -m
    "$@" </dev/null >build/beside.log 2>&1 &
    beside=$!
    set +m
}
trap '[ -z "$beside" ] || kill -- "-$beside" 2>/dev/null' EXIT

# Waits for that command, prints its output and returns its status.
end_beside() {
    wait "$beside"
    local rc=$?
    beside=
    cat build/beside.log
    return "$rc"
}

# check <name> <command>...: one check counts as one test.
check() {
    local name=$1
    shift
    if "$@"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        failures+=("$name")
    fi
}

finish() {
    phase
    if [ -f "$test_times" ]; then
        printf '\nThe most expensive tests, from %s:\n' "$test_times"
        head -n 12 "$test_times"
    fi
    printf '\n%8s %8s\n' "CPU s" "wall s"
    printf '%s\n' "${times[@]}"
    printf '%8d %8d  in all\n' "$phase_cpu" "$SECONDS"
    if [ "$failed" -gt 0 ]; then
        printf '\nfailed: %s\n' "${failures[*]}"
    fi
    printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
    [ "$failed" -eq 0 ]
    exit
}

python_packages() {
    local file
    for file in tests/{requirements,e2e/clients/{client_1_21,browser,langgraph}}.txt "$@"; do
        deps/venv.sh build "$file" >/dev/null || return 1
    done
    python=$(deps/venv.sh path tests/requirements.txt)/bin/python
}

npm_packages() {
    deps/npm.sh build typescript >/dev/null &&
        deps/npm.sh build tests/e2e/clients/openapi_js >/dev/null
}

# compile <preset> [<target>...]
compile() {
    cmake --preset "$1" --log-level=WARNING >/dev/null &&
        cmake --build --preset "$1" -j "$JOBS" --target "${2:-all}" "${@:3}"
}

# must <name> <command>...: a phase whose failure ends the run.
must() {
    phase "$1"
    if ! "${@:2}"; then
        failed=$((failed + 1))
        failures+=("$1")
        finish
    fi
}

# compile_release <target>...: what `make` builds, and these beside it.
compile_release() {
    SHOAL_TESTS=ON scripts/build.sh && cmake --build --preset release -j "$JOBS" --target "$@"
}

pack_wheel() {
    if ! command -v dpkg-query >/dev/null; then
        echo "skipped: the wheel takes the licences of its libraries from dpkg"
        return
    fi
    scripts/wheel.sh && SHOAL_WHEEL=$(echo "$PWD"/build/dist/shoal-*.whl) && export SHOAL_WHEEL
}

# run_tests <preset> <label pattern> [ctest option]...
run_tests() {
    local report="build/$1/tests.xml"
    phase "test: $1 ($2)"
    test_times="build/$1/test-times.txt"
    rm -f "$report" "$test_times"
    "$python" scripts/run_tests.py -j "$JOBS" --part "${PART:-1/1}" "build/$1" -L "$2" "${@:3}"
    local rc=$?
    local counts
    if ! counts=$(python3 scripts/test_counts.py "$report"); then
        failed=$((failed + 1))
        failures+=("ctest:$1")
        return
    fi
    local run_passed run_failed run_skipped names
    read -r run_passed run_failed run_skipped names <<<"$counts"
    passed=$((passed + run_passed))
    failed=$((failed + run_failed))
    skipped=$((skipped + run_skipped))
    [ "$run_failed" -eq 0 ] || failures+=("$1: $names")
    if [ "$rc" -ne 0 ] && [ "$run_failed" -eq 0 ]; then
        failed=$((failed + 1))
        failures+=("ctest:$1")
    fi
}

case ${1:-all} in
all)
    begin_beside compile_release programs_e2e programs_unit
    phase "checks"
    check layers scripts/check_layers.py
    check style scripts/check_style.py
    check messages scripts/check_messages.py
    check checks scripts/test_checks.py
    check answers bench/test_answers.py
    must "Python packages" python_packages
    must "npm packages" npm_packages
    must "build: the rest" end_beside
    must "wheel" pack_wheel
    # Tests spend much of their time waiting, so two more run than there are cores.
    JOBS=$((JOBS + 2))
    run_tests release "^(e2e|clients)$|$IN_ONE_PROCESS"
    ;;
long)
    export SHOAL_TEST_LONG=1
    must "Python packages" python_packages
    must "build" compile_release programs_e2e programs_unit benches
    must "wheel" pack_wheel
    run_tests release '.*'
    ;;
core)
    must "Python packages" deps/venv.sh build tests/requirements.txt
    python=$(deps/venv.sh path tests/requirements.txt)/bin/python
    must "build" env SHOAL_TESTS=ON scripts/build.sh core
    must "build: tests" cmake --build --preset release -j "$JOBS" --target programs_core
    JOBS=$((JOBS + 2))
    run_tests release '^core$' -C core
    ;;
sanitized)
    must "build: asan" compile asan programs_unit
    run_tests asan "$IN_ONE_PROCESS" -LE "$PLAIN"
    ;;
asan)
    must "Python packages" python_packages
    must "build: asan" compile asan
    run_tests asan '.*'
    ;;
ubsan)
    must "build: ubsan" compile ubsan programs_unit
    run_tests ubsan "$IN_ONE_PROCESS"
    ;;
tsan)
    must "build: tsan" compile tsan programs_unit
    run_tests tsan "$IN_ONE_PROCESS" -E "$ARITHMETIC"
    ;;
clients)
    must "Python packages" \
        python_packages tests/e2e/clients/{client_1_9,frameworks,model_clients,openapi,ray}.txt
    deps/npm.sh build tests/e2e/clients/js >/dev/null || exit 1
    deps/npm.sh build tests/e2e/clients/mcp_js >/dev/null || exit 1
    must "llama-server and Ollama" deps/providers.sh build
    must "build" compile_release programs_e2e
    run_tests release '^clients$' -C clients
    ;;
*)
    echo "usage: test.sh [long | core | sanitized | asan | ubsan | tsan | clients]" >&2
    exit 2
    ;;
esac
finish
