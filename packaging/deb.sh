#!/usr/bin/env bash
# Debian packages from the optimised build, in build/packages:
#
#   shoal          the programs, the C libraries with their header, and the server as a service
#   shoal-models   the default models
#   shoal-dbgsym   what debuggers need of the first
#   shoal-core     takes the place of the first: the database alone, from `make core`
#
#   deb.sh BUILD [PACKAGE]...    the first three unless some are named
#
# Below deps/arm.sh they are for ARM, and lie in BUILD/packages.
#
# Their maintainer is whoever builds them: DEBFULLNAME and DEBEMAIL, or as git knows them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
umask 022
BUILD=${1:?a build tree, such as build/release}
OUT=build/packages
STRIP=strip
if [ -n "${SHOAL_CROSS:-}" ]; then
    OUT=$BUILD/packages
    STRIP=$SHOAL_CROSS-strip
    # dpkg-shlibdeps finds the libraries in the sysroot, and their packages in its database.
    export DEB_HOST_ARCH=arm64 DPKG_ADMINDIR=$SHOAL_SYSROOT/var/lib/dpkg
fi
FILES=packaging/debian
# The names of these libraries change from one release of Debian to the next, so the package carries
# them in /usr/lib/shoal. It takes all others from the system, which keeps them up to date.
CARRIED='^lib(cmark-gfm|cmark-gfm-extensions|gumbo|hiredis|simdjson|utf8proc)\.so'
LIBRARIES=${SHOAL_SYSROOT:-}/usr/lib/${SHOAL_CROSS:-$(cc -print-multiarch)}
PATCHELF=$(deps/venv.sh build python/wheel.txt)/bin/patchelf
STAGE=$(mktemp -d)
trap 'rm -rf "$STAGE"' EXIT

NAME=${DEBFULLNAME:-$(git config user.name || echo "$USER")}
MAINTAINER="$NAME <${DEBEMAIL:-$(git config user.email || echo "$USER@$(hostname -f)")}>"
# Later builds of one release are newer packages.
VERSION=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$BUILD/CMakeCache.txt")
if commits=$(git rev-list --count HEAD 2>/dev/null); then
    VERSION="$VERSION+$commits"
fi

# put FILE DIRECTORY: below the staged package's root.
put() {
    install -D -m 644 -t "$ROOT$2" "$1"
}

# The build of an image has no git.
changelog() {
    printf 'shoal (%s) unstable; urgency=medium\n\n  * Built from %s.\n\n -- %s  %s\n' \
        "$VERSION" "$(git log -1 --format='commit %h' 2>/dev/null || echo source)" "$MAINTAINER" \
        "$(git log -1 --format=%aD 2>/dev/null || date -R)"
}

# What every package has in its directory of documentation.
put_documentation() {
    local doc="$ROOT/usr/share/doc/$1"
    mkdir -p "$doc"
    install -m 644 "$2" "$doc/copyright"
    changelog | gzip -9n >"$doc/changelog.gz"
}

# carry_libraries FILE: copies the carried libraries that FILE needs, and lets it find them.
carry_libraries() {
    local private=$ROOT/usr/lib/shoal needed name package path
    needed=$("$PATCHELF" --print-needed "$1" | sed -En "/$CARRIED/p")
    [ -n "$needed" ] || return 0
    for name in $needed; do
        [ ! -f "$private/$name" ] || continue
        put "$LIBRARIES/$name" /usr/lib/shoal
        "$PATCHELF" --set-rpath "\$ORIGIN" "$private/$name" # One may need another.
        package=$(dpkg-query -S "$(realpath "$LIBRARIES/$name")" | cut -d: -f1)
        install -D -m 644 "${SHOAL_SYSROOT:-}/usr/share/doc/$package/copyright" \
            "$ROOT/usr/share/doc/${ROOT##*/}/carried/$package"
    done
    path=$("$PATCHELF" --print-rpath "$1")
    path="${path:+$path:}\$ORIGIN/$(realpath --relative-to "${1%/*}" "$private")"
    "$PATCHELF" --set-rpath "$path" "$1"
}

# stage_programs PACKAGE COMPONENT
stage_programs() {
    local file
    cmake --install "$BUILD" --prefix "$ROOT/usr" --component "$2" >/dev/null
    find "$ROOT/usr" -type f \( -name 'libshoal*.so.*' -o -name 'shoal*' -executable \) |
        sort | while read -r file; do
        carry_libraries "$file"
    done
    put packaging/systemd/shoald.service /usr/lib/systemd/system
    put packaging/systemd/shoald.socket /usr/lib/systemd/system
    put "$FILES/shoald.conf" /etc/shoal
    # Debian's zsh looks there.
    mkdir -p "$ROOT/usr/share/zsh/vendor-completions"
    mv "$ROOT"/usr/share/zsh/site-functions/_shoal "$ROOT/usr/share/zsh/vendor-completions"
    rmdir "$ROOT/usr/share/zsh/site-functions"
    put_documentation "$1" "$FILES/copyright"
}

stage_shoal() {
    stage_programs shoal Unspecified
    "$STRIP" --strip-unneeded "$ROOT/usr/libexec/shoal/libpdfium.so"
    install -D -m 644 "$FILES/lintian-overrides" "$ROOT/usr/share/lintian/overrides/shoal"
}

stage_shoal-core() {
    stage_programs shoal-core core
    sed -i 's,doc/shoal/carried,doc/shoal-core/carried,' "$ROOT/usr/share/doc/shoal-core/copyright"
    mkdir -p "$ROOT/usr/share/lintian/overrides"
    sed -n '/national-encoding/d; s/^shoal:/shoal-core:/p' "$FILES/lintian-overrides" \
        >"$ROOT/usr/share/lintian/overrides/shoal-core"
}

stage_shoal-models() {
    local models output
    output=$(sed -n 's/^SHOAL_OUTPUT_DIR:[A-Z]*=//p' "$BUILD/CMakeCache.txt")
    deps/models.sh build "$output/bin/shoal"
    models=$(deps/models.sh path)
    put "$models/models.json" /usr/share/shoal/models
    cp --reflink=auto "$models"/*.gguf "$ROOT/usr/share/shoal/models"
    put_documentation shoal-models "$FILES/copyright-models"
    install -D -m 644 "$FILES/lintian-overrides-models" \
        "$ROOT/usr/share/lintian/overrides/shoal-models"
}

# Debuggers look below /usr/lib/debug for the path of the program.
stage_shoal-dbgsym() {
    local file path
    cmake --install "$BUILD" --prefix "$ROOT/usr" --component debug >/dev/null
    find "$ROOT" -name '*.debug' -type f | while read -r file; do
        path=${file#"$ROOT"}
        install -D -m 644 "$file" "$ROOT/usr/lib/debug${path/.debug\//}"
        rm "$file"
    done
    find "$ROOT" -type d -empty -delete
    put_documentation shoal-dbgsym "$FILES/copyright"
}

packages=("${@:2}")
[ ${#packages[@]} -gt 0 ] || packages=(shoal shoal-models shoal-dbgsym)
mkdir -p "$OUT"
for name in "${packages[@]}"; do
    ROOT="$STAGE/$name"
    mkdir "$ROOT"
    "stage_$name"
    SHOAL_PACKAGE=$name SHOAL_ROOT=$ROOT SHOAL_VERSION=$VERSION SHOAL_MAINTAINER=$MAINTAINER \
        cpack --config "$FILES/cpack.cmake" -B "$STAGE/out" >"$STAGE/log" 2>&1 || {
        cat "$STAGE/log" >&2
        exit 1
    }
    rm -rf "$OUT/${name}_"*.deb "$ROOT"
    mv "$STAGE/out/${name}_"*.deb "$OUT"
done
ls -sh "$OUT"/*.deb
