#!/usr/bin/env bash
# commit.sh [FILE]: prints the commit of this source tree: its hash, HASH-dirty if the
# program's sources differ from that commit, or "unknown" outside of a clone.
#
# With FILE, writes that string as C++ instead, and leaves the file untouched if it is already current.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
sources=(CMakeLists.txt CMakePresets.json layers.txt cmake console deploy sdk/cpp src tools/setup)

commit=unknown
# A copy without .git may be inside another project's clone.
if [ -e "$root/.git" ] && hash=$(git -C "$root" rev-parse HEAD 2>/dev/null) &&
    changes=$(git -C "$root" --no-optional-locks status --porcelain --untracked-files=normal -- "${sources[@]}"); then
    commit=$hash${changes:+-dirty}
fi

if [ $# = 0 ]; then
    echo "$commit"
    exit
fi
text="extern const char kDlogCommit[] = \"$commit\";"
[ "$(cat "$1" 2>/dev/null)" = "$text" ] || echo "$text" >"$1"
