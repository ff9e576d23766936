#!/usr/bin/env bash
# Runs tests/slm/test_tile.c with the kernels for AVX-VNNI and AVX-512 on a CPU that has only AVX2.
# SIMDe emulates their intrinsics, and UBSan checks the alignment of each register's load and store.
# That says whether the kernels are right, and nothing of their speed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
deps/apt.sh apt_vnni.txt
mkdir -p build/vnni
compile() {
    cc -std=c23 -O2 -D_GNU_SOURCE -I. -Wno-psabi -ffunction-sections -fsanitize=alignment \
        -fno-sanitize-recover=all "$@"
}
# tile.c is told that the CPU has every feature.
# SIMDe writes a fused multiply-add as a product and a sum, which the compiler must fuse again.
for name in tile tile_avx_vnni tile_avx512 tile_avx512_vnni; do
    compile -mfma -ffp-contract=fast -Itests/vnni '-D__builtin_cpu_supports(feature)=1' \
        -c "slm/kernel/$name.c" -o "build/vnni/$name.o"
done
llama=$(deps/llama.sh core path)
compile -Wl,--gc-sections -I"$llama/include" tests/slm/test_tile.c tests/support/seed.c \
    build/vnni/*.o slm/kernel/tile_{plain,ssse3,avx2,weights}.c base/point/element.c \
    base/rand.c "$llama/lib/libggml-base.a" -fopenmp -lstdc++ -lcmocka -lm -o build/vnni/test_tile
exec build/vnni/test_tile
