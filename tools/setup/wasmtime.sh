#!/usr/bin/env bash
# wasmtime.sh DIRECTORY: fetches wasmtime's C library and its licence, for the optional component `functions`.
#
# Both are in the wheel of its Python bindings. src/core/system/wasm/wasmtime.h declares the interface of exactly this
# version, so the library's name includes it.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
target=${1:?usage: wasmtime.sh DIRECTORY}
version=51.0.0
sum=cb4a48bae3de3c0ca99a67e05debbe4bfe48bea7f25ac71ee42fb3fd681ef93c

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$script" "$target/wasmtime.sh" && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
cd "$work"

python3 -m venv venv
venv/bin/pip --disable-pip-version-check download -q --no-deps --only-binary wasmtime wasmtime==$version
wheel=wasmtime-$version-py3-none-manylinux1_x86_64.whl
echo "$sum  $wheel" | sha256sum --quiet -c >&2

python3 -m zipfile --extract "$wheel" .
mkdir new
mv wasmtime/linux-x86_64/_libwasmtime.so "new/libwasmtime-${version%%.*}.so"
mv wasmtime-$version.dist-info/licenses/LICENSE new
cp "$script" new
rm -rf "$target"
mv new "$target"
