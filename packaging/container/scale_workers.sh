#!/usr/bin/env bash
# Keeps one worker of compose.yaml for every four requests that wait for a model or run on one.
# Workers are added at once, and removed after COOLDOWN_S seconds of less demand.
#
#   SHOALD_API_KEY=secret packaging/container/scale_workers.sh
set -euo pipefail

: "${URL:=http://127.0.0.1:6333}" "${PER_WORKER:=4}" "${WORKERS_MAX:=4}"
: "${COOLDOWN_S:=300}" "${EVERY_S:=5}"
COMPOSE=$(dirname "$0")/compose.yaml

demand() {
    curl -fsS --max-time 5 -H @- "$URL/metrics" <<<"api-key: ${SHOALD_API_KEY:-}" |
        awk '/^shoal_scheduler_requests_(waiting|running) / { sum += $2; found = 1 }
            END { if (!found) exit 1; print int(sum) }'
}

workers=-1
needed_at=$SECONDS
while :; do
    if requests=$(demand); then
        wanted=$(((requests + PER_WORKER - 1) / PER_WORKER))
        wanted=$((wanted < WORKERS_MAX ? wanted : WORKERS_MAX))
        if ((wanted >= workers)); then
            needed_at=$SECONDS
        fi
        if ((wanted > workers || (wanted < workers && SECONDS - needed_at >= COOLDOWN_S))); then
            docker compose -f "$COMPOSE" up --detach --no-deps --no-recreate \
                --scale "worker=$wanted" worker
            workers=$wanted
            needed_at=$SECONDS
        fi
    else
        echo "$URL has given no metrics; the workers stay as they are" >&2
    fi
    sleep "$EVERY_S"
done
