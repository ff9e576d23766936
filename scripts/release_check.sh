#!/usr/bin/env bash
# All tests that are too slow for CI, one part after the other. A part that fails stops no other.
# Each has its log in build/release-check, and the run ends with the outcome and the time of each.
#
#   release_check.sh [PART]...    by default all
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
LOGS=build/release-check
PARTS=(upgrade packages clients tsan asan chaos arm)
declare -A COMMANDS=(
    [upgrade]="make release && scripts/test_upgrade.sh 49a14de0 && scripts/test_upgrade.sh 60f6744"
    [packages]="make test-packages"
    [clients]="make test-clients"
    [tsan]="make tsan"
    [asan]="make asan"
    [chaos]="make chaos"
    [arm]="make test-arm"
)

for part in "$@"; do
    if [ -z "${COMMANDS[$part]:-}" ]; then
        echo "release-check has no part \"$part\"; it has: ${PARTS[*]}" >&2
        exit 2
    fi
done
[ $# -gt 0 ] || set -- "${PARTS[@]}"

mkdir -p "$LOGS"
outcomes=()
failed=0
for part in "$@"; do
    echo "== $part: ${COMMANDS[$part]}"
    begun=$SECONDS
    outcome=passed
    if ! bash -c "${COMMANDS[$part]}" 2>&1 | tee "$LOGS/$part.log"; then
        outcome="FAILED, see $LOGS/$part.log"
        failed=$((failed + 1))
    fi
    outcomes+=("$(printf '%6d s  %-9s %s' $((SECONDS - begun)) "$part" "$outcome")")
done
printf '\n'
printf '%s\n' "${outcomes[@]}"
echo "$(($# - failed)) passed, $failed failed"
[ "$failed" -eq 0 ]
