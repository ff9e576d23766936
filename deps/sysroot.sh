#!/usr/bin/env bash
# Debian's libraries for 64-bit ARM, unpacked into a directory of their own. apt works with lists
# and a state of its own, so the packages of this machine stay as they are. It needs no root.
#
#   sysroot.sh path     prints the directory
#   sysroot.sh build    makes it when it is not there
#
# var/lib/dpkg in it tells dpkg's tools which package each file is of.
# shellcheck source=deps/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

TRIPLE=aarch64-linux-gnu

wanted() {
    grep -oE '^[^# ]*-dev\b' "$DEPS_DIR/packages.txt"
    printf '%s\n' libc6-dev libstdc++6 libgomp1
}

download() {
    local work=$1 packages
    local apt=(apt-get -o APT::Architecture=arm64 -o APT::Architectures=arm64
        -o "Dir::State=$work" -o "Dir::State::status=$work/status" -o "Dir::Cache=$work"
        -o Debug::NoLocking=1)
    mkdir -p "$work/lists/partial" "$work/archives/partial"
    touch "$work/status"
    mapfile -t packages < <(wanted)
    "${apt[@]}" update
    "${apt[@]}" install -y --download-only --no-install-recommends "${packages[@]}"
}

unpack() {
    local deb=$1 root=$2 name file
    local dpkg=$root/var/lib/dpkg
    name=$(dpkg-deb -f "$deb" Package)
    [ "$(dpkg-deb -f "$deb" Multi-Arch)" != same ] || name+=:arm64
    dpkg-deb --fsys-tarfile "$deb" | tar -xv --keep-directory-symlink --no-same-owner -C "$root" |
        sed -E "/\/$/d; s,^\./(usr/)?lib/,./usr/lib/,; s,^\.,$FINAL," >"$dpkg/info/$name.list"
    dpkg-deb -e "$deb" "$dpkg/control"
    for file in shlibs symbols; do
        [ ! -f "$dpkg/control/$file" ] || mv "$dpkg/control/$file" "$dpkg/info/$name.$file"
    done
    printf '%s\nStatus: install ok installed\n\n' "$(<"$dpkg/control/control")" >>"$dpkg/status"
    rm -r "$dpkg/control"
}

# An absolute link would lead to this machine's own file.
link_within() {
    local root=$1 link
    find "$root" -type l -lname '/*' -print0 | while read -r -d '' link; do
        ln -sfnr "$root$(readlink "$link")" "$link"
    done
    # The packages' scripts would choose these among their alternatives.
    ln -sfr "$root/usr/lib/$TRIPLE"/openblas-pthread/lib{openblas.so*,blas.so.3,lapack.so.3} \
        "$root/usr/lib/$TRIPLE"
    ln -sfr "$root/usr/include/$TRIPLE"/openblas-pthread/*.h "$root/usr/include/$TRIPLE"
}

fill() {
    local work=$1 root=$2 deb
    download "$work"
    mkdir -p "$root/usr/lib" "$root/var/lib/dpkg/"{info,updates}
    ln -s usr/lib "$root/lib"
    echo 1 >"$root/var/lib/dpkg/info/format"
    for deb in "$work"/archives/*.deb; do
        unpack "$deb" "$root"
    done
    link_within "$root"
}

build_sysroot() {
    [ ! -d "$FINAL" ] || return 0
    rm -rf "$FINAL.work" "$FINAL.partial"
    run_logged "Debian's libraries for ARM" "$SHOAL_CACHE/logs/sysroot-$KEY.log" \
        fill "$FINAL.work" "$FINAL.partial"
    rm -rf "$FINAL.work"
    publish "$FINAL.partial" "$FINAL"
}

KEY=$(key_of 1 "$(wanted)" "$(cat /etc/debian_version)")
FINAL="$SHOAL_CACHE/sysroot-$KEY"
case ${1:-} in
path) echo "$FINAL" ;;
build) [ -d "$FINAL" ] || with_lock "sysroot-$KEY" build_sysroot ;;
*) die "usage: sysroot.sh path | build" ;;
esac
