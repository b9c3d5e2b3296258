#!/usr/bin/env bash
# tunnel.sh DIRECTORY: builds the optional component `tunnel` there. It first installs Go into .cache/go if the
# machine's own is missing or too old. The first build takes about 2 CPU-minutes, and a repeated one a second.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
target=${1:?usage: tunnel.sh DIRECTORY}
source "$root/tools/progress.sh"

install_go() {
    /usr/bin/python3 -m venv --clear "$root/.cache/go" &&
        "$root/.cache/go/bin/pip" install -q --disable-pip-version-check -r "$root/tools/setup/go-requirement.txt"
}

mkdir -p "$root/.cache"
exec 9>"$root/.cache/go.lock"
flock 9
export PATH=$root/.cache/go/bin:$root/.venv/bin:$PATH
minor=$(GOTOOLCHAIN=local go version 2>/dev/null | sed -E 's/.*go1\.([0-9]+).*/\1/' || true)
((${minor:-0} >= 26)) || step "installing Go" install_go
if [ -e "$target/dlog-tunnel" ]; then
    "$root/tunnel/build.sh" "$target"
else
    step "building the component tunnel" "$root/tunnel/build.sh" "$target"
fi
