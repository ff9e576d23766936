#!/usr/bin/env bash
# All tests that are too slow for CI, in parts that should take under 45 minutes each on two cores.
# Every part has fixed seeds, so its outcome holds for a commit. `make chaos` draws new seeds.
#
#   release_check.sh [PART]...    by default all; `asan` stands for every `asan-*`
#   release_check.sh --list [PART]...
#
# A part that fails stops no other. Each has its log in build/release-check.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
LOGS=build/release-check
SECONDS_MAX=$((45 * 60))
export SHOAL_TEST_SEED=1
PARTS=()
declare -A COMMANDS

# part <name> <command>
part() {
    PARTS+=("$1")
    COMMANDS[$1]=$2
}

# parts <name> <count> <command>: the command takes its share from PART, such as 2/3.
parts() {
    for ((i = 1; i <= $2; i++)); do
        part "$1-$i" "PART=$i/$2 $3"
    done
}

for commit in 60f6744 49a14de0 b66db40e e6d6c667 0814e0af; do
    part "upgrade-$commit" "make release && scripts/test_upgrade.sh $commit"
done
parts long 3 "scripts/test.sh long"
for file in tests/packages/test_*.{py,sh}; do
    name=${file#*/test_}
    [ "$name" = first_command.py ] ||
        part "packages-${name%.*}" "make release && scripts/test_packages.sh ${name%.*}"
done
for system in this_system debian_11 debian_13 without_root; do
    part "first-$system" "PYTEST_ADDOPTS='-k $system' scripts/test_packages.sh first_command"
done
parts clients 3 "make test-clients"
parts tsan 2 "make tsan"
parts asan 4 "make asan"
for step in crashes power_cuts repairs features isolation splits local_mode limits; do
    part "chaos-$step" "make chaos STEPS=$step"
done
for first in 1 2501 5001 7501; do
    part "chaos-simulation-$first" "SHOAL_TEST_SEED=$first SEEDS=2500 make chaos STEPS=simulation"
done
parts chaos-planted 3 "make chaos STEPS=planted"
part arm-build "make arm"
part arm-test "make test-arm"

only_list=false
if [ "${1:-}" = --list ]; then
    only_list=true
    shift
fi
chosen=()
for name in "$@"; do
    mapfile -t matching < <(printf '%s\n' "${PARTS[@]}" | grep -xE -- "$name(-.*)?")
    if [ ${#matching[@]} -eq 0 ]; then
        echo "release-check has no part \"$name\"; it has: ${PARTS[*]}" >&2
        exit 2
    fi
    chosen+=("${matching[@]}")
done
[ $# -gt 0 ] || chosen=("${PARTS[@]}")
if $only_list; then
    for name in "${chosen[@]}"; do
        printf '%-24s %s\n' "$name" "${COMMANDS[$name]}"
    done
    exit
fi

mkdir -p "$LOGS"
outcomes=()
failed=0
for name in "${chosen[@]}"; do
    echo "== $name: ${COMMANDS[$name]}"
    begun=$SECONDS
    outcome=passed
    if ! bash -c "${COMMANDS[$name]}" 2>&1 | tee "$LOGS/$name.log"; then
        outcome="FAILED, see $LOGS/$name.log"
        failed=$((failed + 1))
    fi
    took=$((SECONDS - begun))
    [ "$took" -le "$SECONDS_MAX" ] || outcome+=" (over 45 minutes: split this part)"
    outcomes+=("$(printf '%6d s  %-24s %s' "$took" "$name" "$outcome")")
done
printf '\n'
printf '%s\n' "${outcomes[@]}"
echo "$((${#chosen[@]} - failed)) passed, $failed failed"
[ "$failed" -eq 0 ]
