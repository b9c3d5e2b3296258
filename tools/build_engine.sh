#!/usr/bin/env bash
# build_engine.sh MARKER PID: builds the SQL engine while the node started by ./run is serving, and stops if that node
# exits. ./run passes MARKER already locked; while it stays locked, the node reports that SQL is still compiling.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
marker=${1:?usage: build_engine.sh MARKER PID} node=${2:?usage: build_engine.sh MARKER PID}
log=$(dirname "$marker")/dlog-engine.log
trap 'rm -f "$marker"' EXIT

set -m # gives the build a process group, so that one signal stops all of it
nice "$root/tools/build.sh" release dlog-engine >"$log" 2>&1 &
build=$!
set +m
while kill -0 $build 2>/dev/null; do
    if ! grep -qs '^State:.[^Z]' "/proc/$node/status"; then # kill -0 would succeed for a zombie
        kill -- -$build
        exit
    fi
    sleep 0.2
done
if wait $build; then
    echo "The SQL engine is compiled: SQL is available now."
else
    echo "run: the SQL engine did not compile, so this node has no SQL. See $log, and start ./run again." >&2
fi
