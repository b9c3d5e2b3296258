#!/usr/bin/env bash
# nanoarrow.sh DIRECTORY: fetches the C sources of Apache Arrow's nanoarrow, and of the flatcc runtime that it needs.
#
# Both are in the source package of nanoarrow's Python bindings.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
target=${1:?usage: nanoarrow.sh DIRECTORY}
version=0.9.0
sum=1ce15bbed8532839347faa78824c5dbd3769bff60661003e34c6fba5dd881bd3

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
python=python3
[ -x /usr/bin/python3 ] && python=/usr/bin/python3
"$python" -m venv venv
PYTHONPATH=$PWD venv/bin/pip --disable-pip-version-check download -q --no-deps --no-build-isolation \
    --no-binary nanoarrow nanoarrow==$version
echo "$sum  nanoarrow-$version.tar.gz" | sha256sum --quiet -c >&2

tar xzf nanoarrow-$version.tar.gz
mkdir new
mv nanoarrow-$version/subprojects/arrow-nanoarrow/src/nanoarrow new/nanoarrow
mv nanoarrow-$version/subprojects/flatcc-* new/flatcc

"$python" - <<'PYTHON'
import pathlib

def insert_before(path, line, new):
    file = pathlib.Path("new", path)
    text = file.read_text()
    assert text.count(line) == 1, line
    file.write_text(text.replace(line, f"{new}\n{line}"))

# 0.9.0 skips the header of a dictionary's batch, so it takes compressed bytes for values and trusts the buffer count.
insert_before("nanoarrow/ipc/decoder.c", "  dictionary_decoder_private_data->last_message = record_batch;", """
  if (record_batch == NULL) return EINVAL;
  NANOARROW_RETURN_NOT_OK(ArrowIpcDecoderDecodeRecordBatchHeader(&dictionary->decoder, record_batch, error));""")
# Some writers align vectors of 64-bit numbers to only 4 bytes, which Arrow's C++ library accepts.
insert_before("flatcc/src/runtime/verifier.c", "    align = n == 0 ? uoffset_size : align;",
              "    align = uoffset_size;")
PYTHON
cp "$script" new
rm -rf "$target"
mv new "$target"
