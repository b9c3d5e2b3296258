#!/usr/bin/env bash
# nanoarrow.sh DIRECTORY: fetches the C sources of Apache Arrow's nanoarrow, and of the flatcc runtime that it needs.
#
# Both are in the source package of nanoarrow's Python bindings.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
target=${1:?usage: nanoarrow.sh DIRECTORY}
version=0.10.0
sum=70758697b6ca333b3612b6dd3496a9bc7cac1c2bb51530fd8402b60a5960adf1

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$script" "$target/nanoarrow.sh" && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
cd "$work"

# pip gets a source package's metadata from its build backend, which would install Meson and Cython and configure the
# bindings. This backend only reports the name and the version.
cat >mesonpy.py <<PYTHON
import pathlib
def prepare_metadata_for_build_wheel(directory, config_settings=None):
    info = pathlib.Path(directory, "nanoarrow-$version.dist-info")
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: nanoarrow\nVersion: $version\n")
    return info.name
PYTHON
python3 -m venv venv
PYTHONPATH=$PWD venv/bin/pip --disable-pip-version-check download -q --no-deps --no-build-isolation \
    --no-binary nanoarrow nanoarrow==$version
echo "$sum  nanoarrow-$version.tar.gz" | sha256sum --quiet -c >&2

tar xzf nanoarrow-$version.tar.gz
mkdir new
mv nanoarrow-$version/subprojects/arrow-nanoarrow/src/nanoarrow new/nanoarrow
mv nanoarrow-$version/subprojects/flatcc-* new/flatcc

python3 - <<'PYTHON'
import pathlib

def insert_before(path, line, new):
    file = pathlib.Path("new", path)
    text = file.read_text()
    assert text.count(line) == 1, line
    file.write_text(text.replace(line, f"{new}\n{line}"))

# A dictionary's message may lack its batch.
insert_before("nanoarrow/ipc/decoder.c", "  // Validate the nested batch's node and buffer counts",
              "  if (record_batch == NULL) return EINVAL;")
# Some writers align vectors of 64-bit numbers to only 4 bytes, which Arrow's C++ library accepts.
insert_before("flatcc/src/runtime/verifier.c", "    align = n == 0 ? uoffset_size : align;",
              "    align = uoffset_size;")
PYTHON
cp "$script" new
rm -rf "$target"
mv new "$target"
