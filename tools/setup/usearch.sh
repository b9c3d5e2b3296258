#!/usr/bin/env bash
# usearch.sh DIRECTORY: fetches USearch's header, which implements HNSW, from its authors' npm package.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
target=${1:?usage: usearch.sh DIRECTORY}
version=2.26.5
sum=d740a1730bf6c00e58442d0d63bd2fc7208921151fa9d9590c5ec1fd5ae72b05

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$script" "$target/usearch.sh" && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
cd "$work"

npm pack --silent usearch@$version >/dev/null
echo "$sum  usearch-$version.tgz" | sha256sum --quiet -c >&2

tar xzf usearch-$version.tgz package/LICENSE package/include/usearch/index.hpp
cp "$script" package
rm -rf "$target"
mv package "$target"
