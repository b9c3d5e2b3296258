#!/usr/bin/env bash
# console.sh FOLDER build|test: installs the packages of console/package-lock.json into FOLDER/node_modules. The lock
# has their sums, and none of their scripts runs. `test` adds those that check and test the page.
set -euo pipefail
page=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../console" && pwd)
target=${1:?usage: console.sh FOLDER build|test}
level=${2:?usage: console.sh FOLDER build|test}

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$page/package-lock.json" "$target/package-lock.json" && [ -e "$target/has-$level" ] && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
mkdir "$work/new"
cd "$work/new"
cp "$page/package.json" "$page/package-lock.json" .

wanted=(--include=dev)
[ "$level" = test ] || wanted=(--omit=dev)
npm ci --loglevel=error --ignore-scripts --no-audit --no-fund --cache "$work/downloads" "${wanted[@]}" >&2

touch has-build "has-$level"
rm -rf "$target"
mv "$work/new" "$target"
