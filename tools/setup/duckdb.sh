#!/usr/bin/env bash
# duckdb.sh FOLDER: fetches DuckDB into FOLDER: libduckdb.so, include/ and yyjson/. Takes half a minute.
#
# The library is in npm's package of the Node client, its headers are in the source package of the Python client.
# The versions and their sums are in duckdb.txt.
set -euo pipefail
setup=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
target=${1:?usage: duckdb.sh FOLDER}

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$setup/duckdb.txt" "$target/duckdb.txt" && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
cd "$work"

python3 -m venv venv
pip() { venv/bin/pip --disable-pip-version-check "$@"; }

fetch_headers() {
    pip download -q --no-deps --no-binary duckdb duckdb==1.5.5 >headers.log 2>&1 || { cat headers.log >&2; return 1; }
}

fetch_library() {
    npm pack --silent @duckdb/node-bindings-linux-x64@1.5.5-r.5 >/dev/null
    tar xzf duckdb-node-bindings-linux-x64-1.5.5-r.5.tgz --strip-components=1 package/libduckdb.so
}

fetch_headers &
headers=$!
fetch_library
wait "$headers"

grep -v '^#' "$setup/duckdb.txt" | while read -r file sum; do echo "$sum  $file"; done | sha256sum --quiet -c >&2
mkdir new
mv libduckdb.so new
external=duckdb-1.5.5/external/duckdb
tar xzf duckdb-1.5.5.tar.gz $external/src/include $external/third_party/yyjson/include
mv $external/src/include new/include
mv $external/third_party/yyjson/include new/yyjson
cp "$setup/duckdb.txt" new
rm -rf "$target"
mv new "$target"
