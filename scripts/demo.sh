#!/usr/bin/env bash
# A cluster on this machine, a real corpus, three questions. What is missing is built first, and a
# line tells how long all will take.
#
#   demo.sh        starts three shoald processes on free ports, each with a replica of three shards.
#                  It ingests two chapters of the Debian Reference, asks as soon as the first is in,
#                  limits a tenant, and kills a process before the last question. Then it completes
#                  the build, restarts the cluster and has the local language model write an answer.
#                  With SHOALD_WRITER=off or little memory, the small model writes in its place.
#                  It ends with 0 only if each step did what it shows.
#   demo.sh run    the same cluster and corpus on the default ports, until Ctrl-C
#
# What is stored stays in build/demo, so a second run ingests nothing that has not changed.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. deps/lib.sh
BIN=build/bin
DATA=build/demo
CORPUS=/usr/share/debian-reference
COLLECTION=debian
START_WAIT_S=60
WRITER=granite-3.3-2b-instruct
SMALL_MODEL=smollm2-360m-instruct
# A short chapter, and a question that it answers.
FIRST_CHAPTER=ch03.en.html
FIRST_QUESTION="Which service logs kernel and system messages?"
# The tutorial answers the other questions. All chapters would take many minutes to embed.
SECOND_CHAPTER=ch01.en.html
SECOND_QUESTION="What is a named pipe?"
EVERYDAY_QUESTION="I typed cat on a binary file and my screen is garbled. How do I get it back?"
LAST_QUESTION="What does umask do?"

declare -A PIDS=()
FAILED=0

headline() {
    printf '\n\033[1m%s\033[0m\n' "$*" >&2
}

die() {
    printf 'demo: %s\n' "$*" >&2
    exit 1
}

stop_all() {
    local name
    for name in "${!PIDS[@]}"; do
        kill "${PIDS[$name]}" 2>/dev/null || true
    done
    for name in "${!PIDS[@]}"; do
        wait "${PIDS[$name]}" 2>/dev/null || true
    done
    PIDS=()
    rm -rf "${SHOAL_PLAN:-}"
}
trap stop_all EXIT

# Builds what is missing, by a plan that ends with the first answer.
prepare() {
    local steps
    deps/tools.sh
    mapfile -t steps < <(scripts/build.sh missing)
    plan "${steps[@]}" answer
    if may_install_unasked; then
        deps/apt.sh apt_demo.txt & # The corpus comes while the compilers work.
    else
        deps/apt.sh apt_demo.txt
    fi
    scripts/build.sh
    wait
    [ -d "$CORPUS" ] || die "the corpus is missing: install the Debian package debian-reference-en"
}

# start <name> <shoald option>...: starts one process and waits for the line that says it is ready;
# READY is that line.
start() {
    local name=$1
    shift
    local out="$DATA/$name.ready" deadline=$((SECONDS + START_WAIT_S))
    : >"$out"
    "$BIN/shoald" --data "$DATA/$name" --name "$name" "$@" >"$out" 2>"$DATA/$name.log" &
    PIDS[$name]=$!
    until READY=$(grep -m1 '^shoald ready' "$out"); do
        kill -0 "${PIDS[$name]}" 2>/dev/null || die "$name ended: $(tail -n 3 "$DATA/$name.log")"
        [ $SECONDS -lt $deadline ] ||
            die "$name is not ready after $START_WAIT_S s; see $DATA/$name.log"
        sleep 0.05
    done
    printf '%s: %s\n' "$name" "$READY" >&2
}

# word <key>: its value in READY.
word() {
    sed -nE "s/.*(^| )$1=([^ ]+).*/\2/p" <<<"$READY"
}

# start_cluster <http> <nng>: the addresses of the first process; the others take free ports.
start_cluster() {
    local name
    mkdir -p "$DATA"
    start a --http "$1" --nng "$2"
    HTTP=$(word http)
    NNG=$(word nng)
    GATEWAYS=("$HTTP")
    for name in b c; do
        start $name --roles gateway,node --http 127.0.0.1:0 --nng tcp://127.0.0.1:0 --join "$NNG"
        GATEWAYS+=("$(word http)")
    done
}

shoal() {
    "$BIN/shoal" --url "shoal://${NNG#tcp://}" "$@"
}

# The generator loads its models in a process of its own, while the rest serves already.
wait_for_model() {
    local deadline=$((SECONDS + START_WAIT_S))
    until shoal status 2>/dev/null | grep -q "^model .*$1"; do
        [ $SECONDS -lt $deadline ] || die "no model after $START_WAIT_S s; see $DATA/a.log"
        sleep 0.2
    done
}

ask() {
    headline "$1"
    shoal ask "$COLLECTION" "$@" | tee "$DATA/answer.txt"
    if ! grep -q '^\[1\] ' "$DATA/answer.txt"; then
        printf 'demo: this answer came without citations\n' >&2
        FAILED=1
    fi
}

# The budget belongs to the cluster, so requests through all gateways share it.
limit_a_tenant() {
    local key url statuses=
    headline "Limiting the tenant guest to two requests an hour, and sending three"
    shoal tenant delete guest >/dev/null 2>&1 || true # An earlier run has left it.
    shoal tenant create guest --inherit --limits "demo=requests:2/h"
    key=$(shoal key create guest 2>/dev/null)
    for url in "${GATEWAYS[@]}"; do
        statuses+=$(curl -s -o /dev/null -w ' %{http_code}' -H "api-key: $key" "$url/collections")
    done
    printf 'The gateways a, b and c answered:%s\n' "$statuses"
    [[ $statuses == *200*429 ]] || die "the tenant was not limited"
}

# The quick build has no language model, so this comes last. The question waits for the download.
let_the_model_write() {
    wait_for_model generator
    if ! shoal status | grep -q "^model .*$WRITER"; then
        let_the_small_model_write
        return
    fi
    ask "$EVERYDAY_QUESTION" --effort thorough --timeout 30m # An old CPU needs many minutes.
    grep -q "written by $WRITER" "$DATA/answer.txt" || die "the language model did not write"
}

# It writes no answers unless it is given that mode. Each sentence has the verdict of the check.
let_the_small_model_write() {
    headline "$SECOND_QUESTION (asking the small language model)"
    curl -fsS -o /dev/null -X PUT "$HTTP/v1/model-checks/$SMALL_MODEL" -d '{"way": "passages"}'
    shoal ask "$COLLECTION" "$SECOND_QUESTION" --effort thorough --limit 3 --trace |
        tee "$DATA/answer.txt"
    shoal model uncheck "$SMALL_MODEL" >/dev/null
    grep -q ' write: .*, and wrote: .' "$DATA/answer.txt" || die "the language model did not write"
}

# As a crash would. Each shard has two more copies.
kill_process() {
    headline "Killing the process $1 (kill -9)"
    kill -9 "${PIDS[$1]}"
    wait "${PIDS[$1]}" 2>/dev/null || true
    unset "PIDS[$1]"
}

# The second chapter is read while the first question is answered.
ingest_and_ask() {
    local begun=$SECONDS rest
    headline "Reading a chapter of $CORPUS (three shards; embedded on this machine)"
    shoal ingest --shards 3 "$COLLECTION" "$CORPUS/$FIRST_CHAPTER"
    shoal ingest "$COLLECTION" "$CORPUS/$SECOND_CHAPTER" >"$DATA/ingest.log" 2>&1 &
    rest=$!
    ask "$FIRST_QUESTION" --effort quick
    plan_done answer $(((SECONDS - begun) * $(nproc)))
    headline "The first answer, $SECONDS s after the start. Reading the second chapter"
    wait "$rest" || die "the ingest failed: $(tail -n 3 "$DATA/ingest.log")"
    shoal status
    ask "$SECOND_QUESTION" --effort quick
}

case ${1:-demo} in
demo)
    SHOAL_ENGLISH=ON prepare
    headline "Starting three shoald processes ($(plan_left) until the first answer)"
    start_cluster 127.0.0.1:0 tcp://127.0.0.1:0
    wait_for_model reader
    ingest_and_ask
    limit_a_tenant
    kill_process c
    ask "$LAST_QUESTION" --effort quick
    [ "$FAILED" -eq 0 ] || exit 1
    stop_all
    SHOAL_PLAN='' scripts/build.sh rest
    headline "Starting the cluster again, with the language model"
    start_cluster 127.0.0.1:0 tcp://127.0.0.1:0
    let_the_model_write
    headline "All answers came with citations. \`make run\` keeps this cluster running (port 6333)."
    ;;
run)
    prepare
    headline "Starting three shoald processes ($(plan_left) until the first answer)"
    start_cluster 127.0.0.1:6333 tcp://127.0.0.1:6334
    wait_for_model reader
    ingest_and_ask
    ask "$LAST_QUESTION" --effort quick
    headline "Running: HTTP on $HTTP, NNG on $NNG. Try, from another terminal:"
    printf '  %s\n' "build/bin/shoal ask $COLLECTION \"What is a symbolic link?\"" \
        "curl -s http://$HTTP/collections" "Ctrl-C ends it." >&2
    wait
    ;;
*)
    echo "usage: demo.sh [run]" >&2
    exit 2
    ;;
esac
