#!/usr/bin/env bash
# build_rest.sh MARKER PID: builds the SQL engine and the dlog command while the node started by ./run is serving, and
# stops if that node exits. ./run passes MARKER already locked; while it stays locked, the node reports that SQL is
# still compiling.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
marker=${1:?usage: build_rest.sh MARKER PID} node=${2:?usage: build_rest.sh MARKER PID}
log=$(dirname "$marker")/dlog-engine.log
trap 'rm -f "$marker"' EXIT

set -m # gives the build a process group, so that one signal stops all of it
nice "$root/tools/build.sh" release dlog-engine dlog >"$log" 2>&1 &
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
    echo "The build has finished: SQL is available now, and so is the dlog command."
else
    echo "run: the SQL engine or the dlog command did not compile. The node keeps serving Kafka clients." \
        "See $log, and start ./run again." >&2
fi
