#!/usr/bin/env bash
# pending.sh PROGRAM ARGUMENT...: stands in for a program that ./run has not built yet. Its path is a link to a call of
# this script until the linker replaces it. Waits for a build in the background, then builds whatever the program still
# lacks, both with progress, and runs it.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
build=$(dirname "${1:?usage: pending.sh PROGRAM ARGUMENT...}") name=$(basename "$1")
shift
source "$root/tools/progress.sh"

is_built() { [[ -x $build/$name && ! -L $build/$name ]]; }

follow_build() { # prints the output of build_rest.sh until the program exists, or that build has ended
    local marker=$build/dlog-engine.building
    while ! is_built && [ -e "$marker" ] && ! flock --shared -n "$marker" true; do
        tail -n 1 "$build/dlog-engine.log" 2>/dev/null || true
        sleep 0.3
    done
}

step "waiting for $name: compiling" follow_build
if ! is_built; then
    echo "$name is not built yet: compiling it now" >&2
    DLOG_QUIET=1 DLOG_BUILD=$(dirname "$build") "$root/tools/build.sh" release "$name" </dev/null || true
fi
is_built || { echo "$name did not compile: run $root/run, and repeat this command" >&2 && exit 1; }
exec "$build/$name" "$@"
