#!/usr/bin/env bash
# `make ask`: builds what a first answer needs, answers a question from a folder, and then builds
# the rest. If the question fails, it ends at once, so that the reason is the last thing it prints.
#
#   ask.sh FOLDER QUESTION
#
# Without a folder it asks Shoal's manual, and shows how to ask one's own files.
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
folder=${1:-}
folder=${folder/#\~\//$HOME/} # Some shells leave the tilde in FOLDER=~/notes.
question=${2:-}
example='make ask FOLDER=~/notes Q="When does the harbour open?"'

# A slip is told before the build, which takes minutes.
if [ -z "$folder" ]; then
    folder=$root/docs
    question=${question:-How many replicas does a shard have by default?}
elif [ -z "$question" ]; then
    echo "usage: $example" >&2
    exit 2
elif [ ! -e "$folder" ]; then
    echo "ask: there is no folder $folder" >&2
    exit 2
fi
[[ $folder == /* || $folder == ./* ]] || folder=./$folder # A bare word would name a collection.
# The programs fetch the other encoders themselves, when a question needs them.
export SHOAL_LEAVE_OUT="later second chat"
"$root/scripts/build.sh" >&2
[ -n "${1:-}" ] || printf '\nAsking the manual in docs/: %s\n\n' "$question" >&2
ask() {
    "$root/build/bin/shoal" ask "$@" "$folder" -- "$question"
}

# The quick build runs no language model, so a question that needs one is asked again afterwards.
needs_writer=false
if [ "${SHOAL_QUICK:-OFF}" = ON ]; then
    ask --effort quick
    [[ $(ask --effort quick --json) == *'"verdict":"verified"'* ]] || needs_writer=true
    # Embedding the whole manual would take the cores from the rest of the build.
    [ -n "${1:-}" ] || "$root/build/bin/shoal" folders stop >/dev/null
else
    ask
fi
[ -n "${1:-}" ] || printf '\nTo ask your own files:\n\n    %s\n' "$example" >&2
"$root/scripts/build.sh" rest >&2
if $needs_writer; then
    printf '\nAsking again, now with the language model: %s\n\n' "$question" >&2
    ask
fi
