#!/usr/bin/env bash
# `make ask`: builds what a first answer needs, answers a question from a folder, and then builds
# the rest.
#
#   ask.sh FOLDER QUESTION
set -euo pipefail
root=$(dirname "${BASH_SOURCE[0]}")/..
folder=${1:-}
folder=${folder/#\~\//$HOME/} # Some shells leave the tilde in FOLDER=~/notes.

# A slip is told before the build, which takes minutes.
if [ -z "$folder" ] || [ -z "${2:-}" ]; then
    echo 'usage: make ask FOLDER=~/notes Q="When does the harbour open?"' >&2
    exit 2
elif [ ! -e "$folder" ]; then
    echo "ask: there is no folder $folder" >&2
    exit 2
fi
[[ $folder == /* || $folder == ./* ]] || folder=./$folder # A bare word would name a collection.
# The programs fetch the other encoders themselves, in the background or when a question needs them.
SHOAL_LEAVE_OUT="later second chat" "$root/scripts/build.sh" >&2
status=0
"$root/build/bin/shoal" ask "$folder" -- "$2" || status=$?
SHOAL_LEAVE_OUT="later second" "$root/scripts/build.sh" rest >&2
exit "$status"
