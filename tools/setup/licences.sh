#!/usr/bin/env bash
# licences.sh FOLDER: fetches the licences of DuckDB and of the libraries within it into FOLDER, for ./dev package.
#
# They are in the source package that duckdb.txt names.
set -euo pipefail
setup=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
target=${1:?usage: licences.sh FOLDER}
cmp -s "$setup/duckdb.txt" "$target/duckdb.txt" && exit 0

work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

read -r file sum < <(grep '^duckdb-' "$setup/duckdb.txt")
name=${file%.tar.gz}
python3 -m venv venv
venv/bin/pip --disable-pip-version-check download -q --no-deps --no-binary duckdb "${name/-/==}"
echo "$sum  $file" | sha256sum --quiet -c >&2

mkdir new
within=$name/external/duckdb
tar xzf "$file" -C new --strip-components=3 --wildcards "$within/LICENSE" "$within/src/*/LICENSE" \
    "$within/extension/icu/*/LICENSE" "$within/third_party/*/LICENSE" "$within/third_party/*/NOTICES"
cp "$setup/duckdb.txt" new
rm -rf "$target"
mv new "$target"
