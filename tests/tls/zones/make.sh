#!/usr/bin/env bash
# Makes the certificates beside it anew: a CA, and processes of this machine that it has signed.
# home and cloud are in the zones of those names, plain is in none, and both names the two.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

# signed <name> <further alternative names>
signed() {
    openssl req "${key[@]}" -subj "/CN=$1" -keyout "$1.key" -out "$work/$1.csr"
    openssl x509 -req -in "$work/$1.csr" -CA ca.pem -CAkey "$work/ca.key" -days 36500 \
        -CAserial "$work/serial" -CAcreateserial -out "$1.pem" \
        -extfile <(echo "subjectAltName=DNS:localhost,IP:127.0.0.1$2")
}

openssl req -x509 "${key[@]}" -days 36500 -subj "/CN=Shoal tests, zones" \
    -keyout "$work/ca.key" -out ca.pem
signed home ,URI:urn:shoal:zone:home
signed cloud ,URI:urn:shoal:zone:cloud
signed both ,URI:urn:shoal:zone:home,URI:urn:shoal:zone:cloud
signed plain ""
