#!/usr/bin/env bash
# Makes the certificates beside it anew: for tests, valid for a hundred years.
#
#   ca.pem, node.pem, node.key            a CA, and a process of this machine that it signed
#   stranger.pem, stranger.key            the same names, signed by another CA, which is thrown away
#   elsewhere.pem, elsewhere.key          signed by the first CA, for another machine
#   rsa.pem, rsa.key                      this machine, with an RSA key, signed by itself
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
HERE=DNS:localhost,IP:127.0.0.1,IP:::1

# ca <name>: <work>/<name>.pem and .key
ca() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 \
        -addext keyUsage=critical,keyCertSign \
        -subj "/CN=Shoal tests, $1" -keyout "$work/$1.key" -out "$work/$1.pem"
}

# signed <name> <ca> <names of its machine>
signed() {
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
        -keyout "$1.key" -out "$work/$1.csr"
    openssl x509 -req -in "$work/$1.csr" -CA "$work/$2.pem" -CAkey "$work/$2.key" -days 36500 \
        -extfile <(echo "subjectAltName=$3") -out "$1.pem"
}

ca ca
ca other
cp "$work/ca.pem" .
signed node ca "$HERE"
signed stranger other "$HERE"
signed elsewhere ca DNS:elsewhere.example
openssl req -x509 -newkey rsa:2048 -nodes -days 36500 -subj /CN=rsa \
    -addext "subjectAltName=$HERE" -keyout rsa.key -out rsa.pem
