#!/usr/bin/env bash
# The models of models.txt as a directory for `shoald --models`. The program that was just built
# fetches and converts them, as it does for users.
#
#   models.sh path            prints their directory
#   models.sh fetch           fetches the weights ahead, while there is no program yet
#   models.sh build PROGRAM   makes it when it is not there; PROGRAM is a built `shoal`
#
# SHOAL_QUICK=ON leaves out the language model, and SHOAL_ENGLISH=ON the second reranker, which is
# for other languages. The next build without these adds them.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

listed() {
    grep -v '^#' "$DEPS_DIR/models.txt"
}

# missing <directory>: the lines of the models that this build wants and that directory lacks.
missing() {
    local model sha256 mark
    while read -r model sha256 mark; do
        [[ $mark != chat || $SHOAL_QUICK != ON ]] || continue
        [[ $mark != second || ${SHOAL_ENGLISH:-} != ON ]] || continue
        grep -qsF "\"${model%@*}" "$1/models.json" || echo "$model $sha256 $mark"
    done < <(listed)
}

# pull_all <program> <directory>: converting takes one core a model, so they are pulled side by
# side. The list has them in the order in which they end, so the second of a kind waits.
pull_all() {
    local round model sha256 mark pull pulls failed=0
    for round in first second; do
        pulls=()
        while read -r model sha256 mark; do
            [[ $round == second || ($mark != second && $mark != documents) ]] || continue
            "$1" --models "$2" --sha256 "$sha256" model pull "$model" &
            pulls+=($!)
        done < <(missing "$2")
        for pull in "${pulls[@]}"; do
            wait "$pull" || failed=1
        done
        [ "$failed" = 0 ] || return 1
    done
}

# The weights are nearly all that is fetched. The program checks them and goes on from there; what
# is missing here it fetches itself.
fetch_ahead() {
    [ ! -d "$FINAL" ] && command -v curl >/dev/null || return 0
    local hub=${HF_ENDPOINT:-https://huggingface.co} model revision fetched
    while read -r model _; do
        revision=main
        [[ $model != *@* ]] || revision=${model#*@}
        model=${model%@*}
        fetched="$FINAL.partial/fetched-${model/\//_}"
        mkdir -p "$fetched"
        [ -f "$fetched/model.safetensors" ] ||
            { curl -fsSL -C - -o "$fetched/ahead" \
                "$hub/$model/resolve/$revision/model.safetensors" &&
                mv "$fetched/ahead" "$fetched/model.safetensors"; } || return 0
    done < <(missing "$FINAL.partial")
}

build_models() {
    local log="$SHOAL_CACHE/logs/models-$KEY.log"
    if [ -d "$FINAL" ]; then
        [ -z "$(missing "$FINAL")" ] || run_logged "further models" "$log" pull_all "$1" "$FINAL"
        return
    fi
    # What an interrupted run has fetched is gone on with.
    run_logged models "$log" pull_all "$1" "$FINAL.partial"
    publish "$FINAL.partial" "$FINAL"
}

# The number changes when the converter writes something else (slm/hub/).
KEY=$(key_of 4 "$(listed)")
FINAL="$SHOAL_CACHE/models-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
fetch) with_lock "models-$KEY" fetch_ahead ;;
build) [ -z "$(missing "$FINAL")" ] || with_lock "models-$KEY" build_models "${2:?a built shoal}" ;;
*) die "usage: models.sh path | fetch | build PROGRAM" ;;
esac
