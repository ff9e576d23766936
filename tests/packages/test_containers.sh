#!/usr/bin/env bash
# The image of packaging/container, and the clusters of compose.yaml and packaging/k3s, where there
# is no container engine: buildah builds the image and runs the commands of the containers in it, as
# its user, with their variables and volumes. Each has a network address of its own. Needs root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
COMPOSE=packaging/container/compose.yaml
IMAGE=packaging/container/Containerfile
K3S=packaging/k3s/shoal.yaml
HOSTS='127.0.0.1 localhost
10.63.0.1 a shoal-0.shoal-nodes
10.63.0.2 b shoal-1.shoal-nodes
10.63.0.3 c shoal-2.shoal-nodes'

fail() {
    echo "containers: $*" >&2
    tail -n 5 "$DIR"/*.log >&2
    exit 1
}

# --- outside: the image ---------------------------------------------------------------------------

store() {
    buildah --root "$DIR/store" --runroot "$DIR/run" "$@"
}

# The same Debian as that of the registry, which tests do without.
build_image() {
    deps/apt.sh apt_packages.txt
    make deb
    mmdebstrap --variant=minbase bookworm "$DIR/base.tar"
    local base
    base=$(store from scratch)
    store add -q "$base" "$DIR/base.tar" >/dev/null
    store commit -q "$base" docker.io/library/debian:12-slim >/dev/null
    store build -q --isolation chroot --pull-never -t shoal -f "$IMAGE" build/packages >/dev/null
}

if [ $# -eq 0 ]; then
    [ "$(id -u)" -eq 0 ] || { echo "containers: skipped, as this is not root"; exit 0; }
    DIR=$(mktemp -d)
    export DIR
    trap 'store rm --all >/dev/null; rm -rf "$DIR"' EXIT
    build_image
    for cluster in compose k3s; do
        unshare --net --mount --pid --fork --kill-child --mount-proc bash "$0" $cluster
    done
    exit 0
fi

# --- inside: a cluster ----------------------------------------------------------------------------

CLUSTER=$1
mount -t tmpfs tmpfs /run
mkdir /run/netns
ip link add bridge type bridge
ip link set bridge up
echo "$HOSTS" >"$DIR/hosts"
for number in 1 2 3; do
    ip netns add $number
    ip link add port$number type veth peer name eth0 netns $number
    ip link set port$number master bridge up
    ip -n $number address add 10.63.0.$number/24 dev eth0
    ip -n $number link set eth0 up
    ip -n $number link set lo up
    store from --pull-never --name "$CLUSTER-$number" shoal >/dev/null
    install -d -o 6333 -g 6333 "$DIR/$CLUSTER-data-$number"
done
mkdir "$DIR/$CLUSTER-tls"

# within NUMBER [OPTION]... -- COMMAND...
within() {
    local number=$1 options=()
    while shift && [ "$1" != -- ]; do
        options+=("$1")
    done
    ip netns exec "$number" buildah --root "$DIR/store" --runroot "$DIR/run" run \
        --isolation chroot --no-hosts -v "$DIR/hosts:/etc/hosts:ro" \
        -v "$DIR/$CLUSTER-data-$number:/var/lib/shoal" -v "$DIR/$CLUSTER-tls:/tls" \
        ${options[@]+"${options[@]}"} "$CLUSTER-$number" "$@"
}

# start NUMBER COMMAND...: one of the three has the models, to need less memory.
start() {
    local number=$1 models=()
    [ "$number" -eq 1 ] || models=(SHOALD_MODELS=off)
    within "$number" -- env ${models[@]+"${models[@]}"} "${@:2}" \
        >/dev/null 2>"$DIR/$CLUSTER-$number.log" &
    # Another run of buildah in this container would take away what this one is about to mount.
    until [ -s "$DIR/$CLUSTER-$number.log" ] || ! kill -0 $! 2>/dev/null; do
        sleep 0.1
    done
}

# client NUMBER SHOALC_URL WORD...
client() {
    within "$1" -- env "SHOALC_URL=$2" SHOALC_KEY=secret "${@:3}"
}

# Until all three are healthy, and each knows the others. URL: the one that the containers have.
check_cluster() {
    local number url=$1 deadline=$((SECONDS + 120))
    local health
    health=$(sed -n 's/^ *CMD \["sh", "-c", "\(.*\)"\]$/\1/p' "$IMAGE")
    [ -n "$health" ] || fail "$IMAGE has no health check"
    for number in 1 2 3; do
        until client $number "$url" SHOALC_KEY= SHOALD_API_KEY=secret sh -c "$health" 2>/dev/null &&
            [ "$(client $number "$url" shoal status | grep -c '^node ')" -eq 3 ]; do
            [ $SECONDS -lt $deadline ] ||
                fail "process $number of $CLUSTER is not in a cluster of three"
            sleep 0.1
        done
    done
    client 2 "$url" sh -euc 'mkdir notes
        echo "The lighthouse keeper of Skerry Point is called Maren Holt." >notes/skerry.txt
        shoal ingest notes notes' >/dev/null 2>&1 || fail "$CLUSTER takes no documents"
    client 3 "$url" shoal --timeout 1m ask notes "What is the lighthouse keeper called?" |
        grep 'Maren Holt' || fail "$CLUSTER does not answer"
    if client 3 http://10.63.0.1:6333 SHOALC_KEY= shoal status >/dev/null 2>&1 ||
        client 3 "$url" SHOALC_KEY= shoal status >/dev/null 2>&1; then
        fail "$CLUSTER answers who has no key"
    fi
    if client 3 shoal://a:6334 shoal --timeout 2s status >/dev/null 2>&1; then
        fail "$CLUSTER answers who has no certificate"
    fi
    if grep 'OPEN PORT.*nng=' "$DIR/$CLUSTER"-*.log; then
        fail "a port between the processes is open to all"
    fi
    echo "$CLUSTER: ok"
}

# Variables of compose.yaml below a line, as NAME=value.
variables() {
    awk -v begin="$1" '$0 == begin { on = 1; next } /^(  )?[a-z]/ { on = 0 }
        on && /SHOAL[CD]_[A-Z_]*: [^#]/ { sub(/: /, "="); print $1 }' "$COMPOSE"
}

# Those of a pod: "name" and "value" on lines of their own.
pod_variables() {
    awk -v pod="$1" '/- name: / { name = $3 }
        / value: / && name ~ /^SHOAL/ { gsub(/\$\(POD_NAME\)/, pod); print name "=" $2 }' "$K3S"
}

case $CLUSTER in
compose)
    certificate=$(sed -n '/^      - |$/,/^    volumes:$/p' "$COMPOSE" | sed '1d;$d')
    within 1 --user root -- sh -euc "$certificate" 2>"$DIR/certificate.log" ||
        fail "no certificate is made"
    mapfile -t shared < <(variables "x-environment: &environment")
    number=0
    for service in a b c; do
        number=$((number + 1))
        mapfile -t own < <(variables "  $service:")
        start $number "${shared[@]}" "${own[@]}" SHOALD_API_KEY=secret shoald
    done
    ;;
k3s)
    certificate=$(sed -n '/^#   openssl/,/[^\\]$/s/^#   //p' "$K3S")
    (cd "$DIR/k3s-tls" && sh -euc "$certificate" 2>"$DIR/certificate.log") ||
        fail "no certificate is made"
    chgrp 6333 "$DIR"/k3s-tls/*
    chmod 440 "$DIR"/k3s-tls/*
    for number in 1 2 3; do
        pod=shoal-$((number - 1))
        mapfile -t own < <(pod_variables $pod)
        start $number "${own[@]}" SHOALD_API_KEY=secret shoald
    done
    mapfile -t shared < <(pod_variables shoal-0)
    ;;
esac
for variable in "${shared[@]}"; do
    case $variable in SHOALC_URL=*) check_cluster "${variable#*=}" ;; esac
done
