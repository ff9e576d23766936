# How long it will take: what is left of all that was planned. Sourced by lib.sh.
#
# A plan is a directory with a file for each step that is still to be done, which holds the seconds
# of one core that are left of the step, and how far it is. Steps that run side by side, each in its
# own process, share a plan by SHOAL_PLAN. A step costs what it last cost this machine, or else what
# stands here. A download needs no core, so its file has seconds of the clock, with the suffix "s".

declare -rA STEP_COSTS=([apt-install]=40 [conda]=90 [native]=80 [native_quick]=22 [llama_source]=10
    [llama_vocab]=38 [llama_core]=200 [llama_extras]=280 [raft]=44 [parquet]=95 [encoding]=10
    [compound]=6 [regex]=16 [pdfium]=2 [qdrant]=2 [shoal]=400 [shoal-quick]=230 [models]=16
    [answer]=14 [vulkan]=420 [cuda]=3000 [llama_server]=400 [core]=115 [lmdb]=4 [mime]=20)

# How often a plan is told when it is written to a file or a pipe.
PLAN_INTERVAL_S=15

# cost_name <step>: a quick build has costs of its own.
cost_name() {
    if [ "$SHOAL_QUICK" = ON ] && [ -n "${STEP_COSTS[$1-quick]:-}" ]; then
        echo "$1-quick"
    else
        echo "$1"
    fi
}

step_cost() {
    local name
    name=$(cost_name "$1")
    cat "$SHOAL_CACHE/steps/$name" 2>/dev/null || echo "${STEP_COSTS[$name]:-5}"
}

# plan <step>...: what is to be done from now on.
plan() {
    local step all=0
    SHOAL_PLAN=$(mktemp -d)
    export SHOAL_PLAN
    for step in "$@"; do
        step_cost "$step" >"$SHOAL_PLAN/$step"
        all=$((all + $(step_cost "$step")))
    done
    echo "$all" >"$SHOAL_PLAN/.all"
    date +%s >"$SHOAL_PLAN/.begun"
    touch "$SHOAL_PLAN/.told"
}

# plan_go_on <step> <label> <percent, or nothing when it is unknown> <seconds since it began>
plan_go_on() {
    local cost percent=$3
    cost=$(step_cost "$1")
    if [ -z "$percent" ]; then
        percent=$((100 * $4 / (cost + 1)))
        percent=$((percent < 90 ? percent : 90))
    fi
    plan_note "$1" $((cost * (100 - percent) / 100)) "$2 $percent%"
}

# plan_note <step> <seconds of one core that are left> <how far it is>
plan_note() {
    echo "$2 $3" >"$SHOAL_PLAN/.$1"
    mv "$SHOAL_PLAN/.$1" "$SHOAL_PLAN/$1" # Another step may be reading it.
}

# plan_drop <step>: it no longer runs.
plan_drop() {
    rm -f "$SHOAL_PLAN/$1"
}

# plan_done <step> <seconds of one core that it took>
plan_done() {
    mkdir -p "$SHOAL_CACHE/steps"
    echo "$2" >"$SHOAL_CACHE/steps/$(cost_name "$1")"
    plan_drop "$1"
}

# The time that is left, by what the steps so far say of this machine's speed, and what is under
# way.
plan_left() {
    # For the first half minute of a core the costs are believed more than the clock.
    cat "$SHOAL_PLAN"/* 2>/dev/null | awk -v cores="$(nproc)" -v all="$(cat "$SHOAL_PLAN/.all")" \
        -v elapsed="$(($(date +%s) - $(cat "$SHOAL_PLAN/.begun")))" -v trust=30 '
        $1 ~ /s$/ { download = $1 + 0; $1 = 0 }
        { left += $1; $1 = ""; if ($0 != "") { at = at separator $0; separator = "," } }
        END {
            done = all > left ? all - left : 0
            left = left / cores * (elapsed * cores + trust) / (done + trust)
            left = download > left ? download : left
            time = left < 90 ? 10 * int(left / 10 + 1) " s" : int(left / 60 + 0.5) " min"
            print "about " time " left" (at == "" ? "" : ":") at
        }'
}

# Tells it, on a terminal in a line that is written anew, elsewhere now and then. When it was told
# is the time of an empty file: one with a number in it would be read half written by another step.
plan_tell() {
    if is_terminal; then
        # The terminal is told not to wrap the line, since only its last row could be written anew.
        printf '\r\033[K\033[?7l[deps] %s\033[?7h' "$(plan_left)" >&2
    elif [ $(($(date +%s) - $(stat -c %Y "$SHOAL_PLAN/.told"))) -ge "$PLAN_INTERVAL_S" ]; then
        touch "$SHOAL_PLAN/.told"
        say "$(plan_left)"
    fi
}
