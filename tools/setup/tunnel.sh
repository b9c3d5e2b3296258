#!/usr/bin/env bash
# tunnel.sh DIRECTORY: builds the optional component `tunnel` there. The first build takes about 2 CPU-minutes, and a
# repeated one a second.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
target=${1:?usage: tunnel.sh DIRECTORY}
source "$root/tools/progress.sh"

# Two builds would overwrite each other's files.
mkdir -p "$target"
exec 9>"$target/tunnel.lock"
flock 9

export PATH=$root/.cache/toolchain/bin:$PATH
step "installing Go" "$root/tools/setup/toolchain.sh" "$root/.cache/toolchain" go
if [ -e "$target/dlog-tunnel" ]; then
    "$root/tunnel/build.sh" "$target"
else
    step "building the component tunnel" "$root/tunnel/build.sh" "$target"
fi
