#!/usr/bin/env bash
# Installs the Quorate that this file is part of as DIR/bin/quorate, unless DIR has it already.
#
#   install.sh DIR
#   install.sh --key    prints a key for a cache of DIR
#
# QUORATE_RELEASE   URL of the folder with the files of this version's release; without it, the source is built
# QUORATE_SHA256    checksum of the release's .tar.gz; without it, the one that is published beside that file
set -euo pipefail
shopt -s inherit_errexit

fail() {
    echo "error: $*" >&2
    exit 254
}

source=$(realpath "$(dirname "$0")/../..")
release=${QUORATE_RELEASE-}
checksum=${QUORATE_SHA256-}
version=$(sed -n '/^version = /{s/.*"\(.*\)"/\1/p;q}' "$source/Cargo.toml")
name=quorate-$version-$(uname -m)-unknown-linux-gnu
[ $# = 1 ] || fail "usage: install.sh DIR | --key"
[ -n "$release" ] || [ -z "$checksum" ] || fail "a checksum needs the URL of a release"

# Everything that the binary depends on. The source of an action comes without its repository, so without a commit.
origin() {
    if [ -n "$release" ]; then
        echo "$release $checksum"
    else
        getconf GNU_LIBC_VERSION || true
        cd "$source"
        find Cargo.toml Cargo.lock checker src workloads -name target -prune -o -type f -print0 \
            | LC_ALL=C sort -z | xargs -0 sha256sum
    fi
}

download() {
    curl --fail --silent --show-error --location --retry 3 --output "$1" --url "${release%/}/$1" \
        || fail "cannot download $1: is the release that of version $version?"
}

key=$name-$(origin | sha256sum | cut -c -16)
if [ "$1" = --key ]; then
    echo "$key"
    exit
fi

mkdir -p "$1/bin"
dir=$(realpath "$1")
if [ ! -x "$dir/bin/quorate" ] || ! grep -qsxF "$key" "$dir/key"; then
    rm -f "$dir/key"
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    # Outside the caller's repository, whose rust-toolchain.toml may name a compiler that is too old.
    cd "$work"
    if [ -n "$release" ]; then
        download "$name.tar.gz"
        if [ -z "$checksum" ]; then
            download "$name.tar.gz.sha256"
            checksum=$(cut -d ' ' -f 1 "$name.tar.gz.sha256")
        fi
        actual=$(sha256sum "$name.tar.gz" | cut -d ' ' -f 1)
        [ "$actual" = "${checksum,,}" ] || fail "the checksum of $name.tar.gz is $actual, not $checksum"
        tar --extract --no-same-owner --file "$name.tar.gz" "$name/quorate"
        install "$name/quorate" "$dir/bin"
    else
        command -v cargo > /dev/null || fail "building Quorate needs Rust: install it, or name a release"
        cargo install --locked --path "$source" --root installed --target-dir target
        install installed/bin/quorate "$dir/bin"
    fi
    echo "$key" > "$dir/key"
fi
"$dir/bin/quorate" --version
