#!/usr/bin/env bash
# arrow.sh DIRECTORY: fetches Apache Arrow's C++ libraries, headers and licence, for the optional component `clouds`.
#
# They are in the wheel of its Python bindings, and contain the SDKs of AWS, Google Cloud and Azure. cmake/arrow.cmake
# and tools/package/release.py name the libraries of this version.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
target=${1:?usage: arrow.sh DIRECTORY}
version=27.0.0
sum=074845e705ba9f56a4ddbdd602a4e94ec55bce4c2c1055ac59112dfd43e76927

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$script" "$target/arrow.sh" && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
cd "$work"

python3 -m venv venv
venv/bin/pip --disable-pip-version-check download -q --no-deps --only-binary pyarrow --python-version 3.14 \
    pyarrow==$version
wheel=pyarrow-$version-cp314-cp314-manylinux_2_28_x86_64.whl
echo "$sum  $wheel" | sha256sum --quiet -c >&2

python3 -m zipfile --extract "$wheel" .
mkdir new
mv pyarrow/include pyarrow/libarrow.so.* pyarrow/libarrow_{azure,gcs,s3}.so.* pyarrow-$version.dist-info/licenses/* new
cp "$script" new
rm -rf "$target"
mv new "$target"
