#!/usr/bin/env bash
# pending.sh PROGRAM ARGUMENT...: stands in for a program that the first ./run has not built yet. Its path is a link to
# a call of this script until the linker replaces it. Waits for the build with its progress, or resumes an interrupted
# one, and then runs the program.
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
is_built || DLOG_QUIET=1 DLOG_BUILD=$(dirname "$build") "$root/tools/build.sh" release "$name" </dev/null
is_built || { echo "$build/$name was not built: run $root/run" >&2 && exit 1; }
exec "$build/$name" "$@"
