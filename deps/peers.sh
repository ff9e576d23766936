#!/usr/bin/env bash
# Servers that `make bench` asks beside Shoal. They come out of Debian's packages, Python's, Go's,
# conda-forge's and Maven's into the cache; nothing of them is installed or started.
#
#   peers.sh redis          prints a directory with src/redis-server (vector sets came with 8.0)
#   peers.sh pgvector       prints a PostgreSQL (usr/lib/postgresql/*/bin) with the extension
#   peers.sh opensearch     prints an environment with OpenSearch and its k-NN plugin, where there
#                           are micromamba and Maven
#   peers.sh chroma         prints a Python environment with its server
#   peers.sh weaviate       prints a directory with weaviate-server, where there is Go
#   peers.sh llama_server   prints one with llama-server, from the sources of Shoal's llama.cpp
#   peers.sh python         prints one with bin/python, the last for which ScaNN has a wheel, where
#                           there is micromamba
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# Whose sources are recent enough; the binaries are of the release that this machine runs.
SUITE=trixie
WEAVIATE=v1.35.2
OPENSEARCH=3.5.0
KNN_SHA256=99fdf3ac9ef95974e276298b83a58532bf21ba13bd5fd96a4b59465b7e613309

# fetch_source <package> <directory>: upstream's archive, as Debian keeps it, unpacked. It comes
# from where this machine has its packages, and without changing what the machine's apt looks at.
fetch_source() {
    local apt="$2.apt" from
    from=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' |
        head -n 1)
    mkdir -p "$apt/lists/partial" "$apt/cache/archives/partial" "$2"
    echo "deb-src $from $SUITE main" >"$apt/sources.list"
    local options=(-o "Dir::Etc::SourceList=$apt/sources.list" -o Dir::Etc::SourceParts=/dev/null
        -o "Dir::State::Lists=$apt/lists" -o "Dir::Cache=$apt/cache" -o APT::Sandbox::User=root)
    apt-get "${options[@]}" update
    (cd "$apt" && apt-get "${options[@]}" source --download-only --tar-only "$1")
    tar -xf "$apt/$1"_*.orig.tar.* -C "$2" --strip-components=1
}

make_redis() {
    fetch_source redis "$PARTIAL"
    make -C "$PARTIAL" -j "${JOBS:-$(nproc)}" BUILD_TLS=no
}

# PostgreSQL finds its files by where its programs lie, so it runs from where it was unpacked.
make_pgvector() {
    local version package config
    version=$(apt-cache search --names-only '^postgresql-[0-9]+$' | grep -oE '[0-9]+' | sort -n |
        tail -n 1)
    mkdir -p "$PARTIAL.debs" "$PARTIAL"
    (cd "$PARTIAL.debs" && apt-get -o APT::Sandbox::User=root download "postgresql-$version" \
        "postgresql-client-$version" "postgresql-server-dev-$version" libpq5)
    for package in "$PARTIAL.debs"/*.deb; do
        dpkg-deb -x "$package" "$PARTIAL"
    done
    config="$PARTIAL/usr/lib/postgresql/$version/bin/pg_config"
    fetch_source pgvector "$PARTIAL.source"
    make -C "$PARTIAL.source" "PG_CONFIG=$config" with_llvm=no -j "${JOBS:-$(nproc)}"
    make -C "$PARTIAL.source" "PG_CONFIG=$config" with_llvm=no install
}

# conda-forge's OpenSearch has no plugins. It and its Java run from wherever they are moved.
make_opensearch() {
    local plugin="$PARTIAL.plugin/opensearch-knn-$OPENSEARCH.0.zip"
    micromamba create -y -p "$PARTIAL" -c conda-forge "opensearch=$OPENSEARCH" openjdk=25
    mvn -B dependency:copy "-DoutputDirectory=$PARTIAL.plugin" \
        "-Dartifact=org.opensearch.plugin:opensearch-knn:$OPENSEARCH.0:zip"
    echo "$KNN_SHA256  $plugin" | sha256sum --check
    "$SHOAL_PYTHON" -m zipfile -e "$plugin" "$PARTIAL/libexec/opensearch/plugins/opensearch-knn"
}

make_python() {
    micromamba create -y -p "$PARTIAL" -c conda-forge "python=$PEERS_PYTHON"
}

make_weaviate() {
    GOBIN="$PARTIAL" go install "github.com/weaviate/weaviate/cmd/weaviate-server@$WEAVIATE"
}

# AMX is left out: ggml's kernels for it, built by GCC 12, load a tile configuration that was not
# wholly written, and die of it at the first generated token.
make_llama_server() {
    local arch=-march=native llama=$DEPS_DIR/llama.sh
    [[ $(host_instructions) != *amx* ]] || arch+=" -mno-amx-tile -mno-amx-int8 -mno-amx-bf16"
    export MAKEFLAGS="-j${JOBS:-$(nproc)}"
    "$llama" extras build
    cp -r "$("$llama" source path)" "$PARTIAL.source"
    cmake_build "$DEPS_DIR/llama/server" "$PARTIAL.build" "$PARTIAL" "$arch" \
        "-DLLAMA_SOURCE=$PARTIAL.source" "-DLLAMA_CORE=$("$llama" core path)" \
        "-DLLAMA_EXTRAS=$("$llama" extras path)"
}

make_peer() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$PARTIAL" "$PARTIAL".*
    run_logged "$NAME, to be measured beside Shoal" "$SHOAL_CACHE/logs/$NAME-$KEY.log" "make_$NAME"
    publish "$PARTIAL" "$FINAL"
    rm -rf "$PARTIAL".*
}

NAME=${1:-}
case $NAME in
redis | pgvector) VERSION=$SUITE ;;
opensearch) VERSION=$OPENSEARCH ;;
weaviate) VERSION=$WEAVIATE ;;
python) VERSION=$PEERS_PYTHON ;;
llama_server) VERSION=$(cat "$DEPS_DIR"/{llama.txt,llama/server/CMakeLists.txt}) ;;
chroma) exec "$DEPS_DIR/venv.sh" build "$DEPS_DIR/../bench/chroma.txt" ;;
*) die "usage: peers.sh redis|pgvector|opensearch|chroma|weaviate|llama_server|python" ;;
esac
KEY=$(key_of 1 "$VERSION" "$(host_instructions)" "$(compiler_version)")
FINAL="$SHOAL_CACHE/$NAME-$KEY"
PARTIAL="$FINAL.partial"
[ -d "$FINAL" ] || with_lock "$NAME-$KEY" make_peer
echo "$FINAL"
