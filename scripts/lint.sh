#!/usr/bin/env bash
# Formatting by .clang-format, and clang's warnings and defects by .clang-tidy, over every source
# under version control. With rooms as arguments ("lint.sh shard server") only theirs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
mapfile -t sources < <(git ls-files '*.c' '*.h' '*.cpp' '*.hpp')
echo "== clang-format: ${#sources[@]} files"
clang-format --dry-run --Werror "${sources[@]}"
echo "== clang-tidy"
# Only the commands are wanted: clang-tidy compiles by itself.
cmake --preset clang --log-level=WARNING >/dev/null
scripts/tidy.py "$@"
