#!/usr/bin/env bash
# The models of models.txt as a directory for `shoald --models`. The program that was just built
# fetches and converts them, as it does for users.
#
#   models.sh path            prints their directory
#   models.sh missing         prints the models that it lacks
#   models.sh fetch           fetches the weights ahead, while there is no program yet
#   models.sh build PROGRAM   fetches what is missing; PROGRAM is a built `shoal`
#
# The directory begins with the wheel's list, which names the models without their files. So the
# programs run after a failed download too, and fetch the model when they need it.
#
# SHOAL_QUICK=ON leaves out the language model, and SHOAL_ENGLISH=ON the second reranker, which is
# for other languages. SHOAL_LEAVE_OUT names further marks of models.txt. The next build without
# these adds the models.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

listed() {
    grep -v '^#' "$DEPS_DIR/models.txt"
}

# The lines of the models that this build wants and the directory lacks.
missing() {
    local model sha256 mark name
    while read -r model sha256 mark; do
        [[ $mark != chat || $SHOAL_QUICK != ON ]] || continue
        [[ $mark != second || ${SHOAL_ENGLISH:-} != ON ]] || continue
        [[ -z $mark || " ${SHOAL_LEAVE_OUT:-} " != *" $mark "* ]] || continue
        name=${model%@*}
        grep -qsiF "\"${name#*/}.gguf\"" "$FINAL/models.json" || echo "$model $sha256"
    done < <(listed)
}

# Converting takes one core a model, so they are pulled side by side. Each keeps its place in the
# list.
pull_all() {
    local model sha256 pull pulls=() failed=0
    while read -r model sha256; do
        in_background "$1" --models "$FINAL" --sha256 "$sha256" model pull "$model"
        pulls+=($!)
    done < <(missing)
    for pull in "${pulls[@]}"; do
        wait "$pull" || failed=1
    done
    return "$failed"
}

# show_download <name> <file> <process>: shows bytes and rate while it runs. curl writes the heads
# of its replies beside the file, and the last one has the length of what is to come.
show_download() {
    local start=$SECONDS had has=0 whole rate left text
    had=$(stat -c %s "$2")
    while [ -z "${text:-}" ] || kill -0 "$3" 2>/dev/null; do
        sleep 1
        has=$(stat -c %s "$2")
        whole=$(awk -v had="$had" 'tolower($1) == "content-length:" { n = $2 }
            END { printf "%.0f", had + n }' "$2.heads")
        rate=$(((has - had) / (SECONDS - start) + 1))
        left=$(((whole - has) / rate))
        text="$((has / 1000000)) of $((whole / 1000000)) MB"
        text+=" at $((rate / 1000000)).$((rate / 100000 % 10)) MB/s"
        [ -d "${SHOAL_PLAN:-}" ] || continue
        plan_note download "$((has > had && left > 0 ? left : 1))s" "$1 $text"
        plan_tell
    done
    [ -z "${SHOAL_PLAN:-}" ] || plan_drop download
    wait "$3" && say "$1: downloaded $text"
}

# The weights are nearly all that is fetched. The program checks them and goes on from there; what
# is missing here it fetches itself, or reports why it cannot.
fetch_ahead() {
    [ -z "${HF_HUB_OFFLINE:-}" ] && command -v curl >/dev/null || return 0
    local hub=${HF_ENDPOINT:-https://huggingface.co} model revision fetched
    while read -r model _; do
        revision=${model#*@}
        model=${model%@*}
        fetched="$FINAL/fetched-${model/\//_}"
        mkdir -p "$fetched"
        [ ! -f "$fetched/model.safetensors" ] || continue
        touch "$fetched"/ahead{,.heads}
        in_background curl -fsL -C - --connect-timeout 30 --speed-time 60 -o "$fetched/ahead" \
            -D "$fetched/ahead.heads" "${hub%/}/$model/resolve/$revision/model.safetensors"
        if show_download "${model#*/}" "$fetched/ahead" $!; then
            mv "$fetched/ahead" "$fetched/model.safetensors"
        fi
        rm "$fetched/ahead.heads"
    done < <(missing)
}

build_models() {
    local log="$SHOAL_CACHE/logs/models-$KEY.log"
    mkdir -p "$FINAL"
    [ -f "$FINAL/models.json" ] || cp "$DEPS_DIR/../python/models.json" "$FINAL"
    run_logged models "$log" pull_all "$1"
    grep -F 'the revision is gone' "$log" >&2 || true
}

# The number changes when the converter writes something else (slm/hub/).
KEY=$(key_of 4 "$(listed | sed 's/ later$//')")
FINAL="$SHOAL_CACHE/models-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
missing) missing | cut -d@ -f1 ;;
fetch) with_lock "models-$KEY" fetch_ahead ;;
build) [ -z "$(missing)" ] || with_lock "models-$KEY" build_models "${2:?a built shoal}" ;;
*) die "usage: models.sh path | missing | fetch | build PROGRAM" ;;
esac
