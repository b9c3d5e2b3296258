#!/usr/bin/env bash
# fulltext.sh DIRECTORY: builds the optional component `fulltext` from src/sql/storage/search/fulltext/crate, and
# collects the licences of its crates. Cargo.lock pins their versions and checksums. The first build takes about 6
# CPU-minutes.
set -euo pipefail
target=$(realpath -m "${1:?usage: fulltext.sh DIRECTORY}")
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../../src/sql/storage/search/fulltext/crate"

mkdir -p "$target"
exec 9>"$target.lock" # clones may share the cache
flock 9
stamp=$(cat Cargo.* src/*.rs | sha256sum)
[ "$(cat "$target/stamp" 2>/dev/null)" = "$stamp" ] && exit 0

cargo build --release --locked --target-dir "$target.target"

cargo metadata --locked --format-version 1 --filter-platform x86_64-unknown-linux-gnu | python3 -c '
import json, pathlib, sys
print("The Rust standard library\nLicense: MIT OR Apache-2.0")
for crate in json.load(sys.stdin)["packages"]:
    if crate["source"]:
        print("\n---- {name} {version}\nLicense: {license}".format(**crate), *crate["authors"], sep="\n")
        for file in sorted(pathlib.Path(crate["manifest_path"]).parent.iterdir()):
            if file.is_file() and file.name.upper().startswith(("LICEN", "COPYING", "NOTICE")):
                print("\n" + file.read_text(errors="replace"))
' >"$target/LICENSES"
# A running engine has the old file mapped, so it is replaced and not overwritten.
cp "$target.target/release/libdlog_fulltext.so" "$target/partial"
mv "$target/partial" "$target/libdlog_fulltext.so"
echo "$stamp" >"$target/stamp"
