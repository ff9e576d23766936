#!/usr/bin/env bash
# Compiles the C of index/ for 64-bit Arm, and runs tests/arm/kernels.c with it under QEMU. That
# says whether the kernels are right, and nothing of their speed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
deps/apt.sh apt_arm.txt
mkdir -p build/arm
mapfile -t sources < <(find index -name '*.c' -not -path 'index/sparse/*')
# What the test does not call is left out, and with it FAISS and all other libraries.
aarch64-linux-gnu-gcc -std=c17 -O2 -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Werror \
    -D_GNU_SOURCE -I. -ffunction-sections -fdata-sections -Wl,--gc-sections -static \
    tests/arm/kernels.c "${sources[@]}" base/point/element.c base/point/distance.c base/rand.c -lm \
    -o build/arm/kernels
exec qemu-aarch64 build/arm/kernels
