#!/usr/bin/env bash
# What a user does with an image of the Dockerfile. It runs inside, where there is no curl:
#
#   docker run --rm -i --network none --entrypoint bash shoal -s whole <tests/packages/in_image.sh
#
# The argument is `whole` or `core`.
set -euo pipefail

# expect PATTERN COMMAND...
expect() {
    local printed
    printed=$("${@:2}" </dev/null)
    echo "$printed"
    [[ $printed =~ $1 ]] || { echo "not /$1/: ${*:2}" >&2; exit 1; }
}

# http METHOD PATH BODY
http() {
    exec 3<>/dev/tcp/127.0.0.1/6333
    printf '%s %s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' \
        "$1" "$2" ${#3} "$3" >&3
    cat <&3
}

start() {
    local deadline=$((SECONDS + 120))
    shoald </dev/null &
    server=$!
    until shoal --timeout 4s status 2>/dev/null | grep -q ': ready$'; do
        kill -0 "$server"
        [ $SECONDS -lt $deadline ]
        sleep 0.2
    done
}

check_database() {
    expect ' 200 ' http PUT /collections/books '{"vectors": {"size": 2, "distance": "Dot"}}'
    expect ' 200 ' http PUT '/collections/books/points?wait=true' \
        '{"points": [{"id": 1, "vector": [0.1, 0.9]}, {"id": 2, "vector": [0.8, 0.1]}]}'
    kill "$server"
    wait "$server"
    start
    expect '"id":2' http POST /collections/books/points/query '{"query": [1, 0], "limit": 1}'
}

check_answers() {
    local question="When was version 2.0 of the Apache License published?"
    local answer='January 2004.*\[1\] .*Apache-2\.0'
    expect "$answer" shoal ask /usr/share/common-licenses "$question"
    shoal folders stop
    shoal source add licenses rclone:local:/usr/share/common-licenses --include 'Apache*' --wait
    expect "$answer" shoal --timeout 2m ask licenses "$question"
    expect '^tesseract 5' tesseract --version
    expect pdfium ls /usr/share/doc/shoal/pdfium
}

expect '^6333$' id -u
expect hiredis sh -c 'ls /usr/share/doc/shoal*/carried'
trap 'kill "$server"' EXIT
case ${1:?whole or core} in
whole)
    RCLONE_CONFIG_LOCAL_TYPE=local SHOALD_SOURCE_ROOTS=rclone:local:/usr/share/common-licenses
    export RCLONE_CONFIG_LOCAL_TYPE SHOALD_SOURCE_ROOTS
    start
    check_database
    check_answers
    ;;
core)
    start
    check_database
    expect ' 501 ' http POST /v1/embeddings '{"input": "Hello."}'
    ;;
*) exit 2 ;;
esac
echo "$1: ok"
