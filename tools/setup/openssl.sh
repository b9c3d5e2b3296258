#!/usr/bin/env bash
# openssl.sh DIRECTORY: fetches OpenSSL 3.5, which has ML-KEM and ML-DSA, for the optional component `openssl`.
#
# Debian 12 has only 3.0, so this is conda-forge's build. Update the version and the sum with each security release.
set -euo pipefail
script=$(realpath "${BASH_SOURCE[0]}")
target=$(realpath -m "${1:?usage: openssl.sh DIRECTORY}")
package="openssl ==3.5.9 h781a0a9_0"
sum=2f46a2753a354bd3d5bcda405623f0b3b51e67ed9f3c2f13aa3bc1fa78bc19bb

mkdir -p "$(dirname "$target")"
exec 9>"$target.lock" # clones may share the cache
flock 9
cmp -s "$script" "$target/openssl.sh" && exit 0

work=$target.partial
rm -rf "$work" && mkdir "$work" # a killed call may have left it
trap 'rm -rf "$work"' EXIT
cd "$work"

python3 -m venv venv
venv/bin/pip --disable-pip-version-check install -q --only-binary :all: py-rattler==0.30.2
venv/bin/python - "$package" "$sum" <<'X'
import asyncio, os, pathlib, sys
import rattler

async def install(package, sha256):
    here = pathlib.Path.cwd()
    found = await rattler.Gateway(cache_dir=here / "index").query(["conda-forge"], ["linux-64"], [package], False)
    records = [record for part in found for record in part if record.sha256.hex() == sha256]
    if not records:
        sys.exit(f"conda-forge has no {package} with the SHA-256 sum {sha256}")
    # With this prefix, the library finds Debian's configuration and CA certificates in /usr/lib/ssl.
    await rattler.install(records[:1], here / "all", cache_dir=here / "packages", show_progress=False,
                          alternative_target_prefix="/usr/lib")

asyncio.run(install(*sys.argv[1:]))
os._exit(0)  # The library's threads still run, and can crash the interpreter's shutdown.
X

mkdir -p new/bin new/lib
cp all/bin/openssl new/bin
cp all/lib/lib{ssl,crypto}.so.3 new/lib
cp packages/openssl-*/info/licenses/LICENSE.txt "$script" new
rm -rf "$target"
mv new "$target"
