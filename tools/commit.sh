#!/usr/bin/env bash
# commit.sh [FILE]: prints the commit that a program built from this tree is made of: its hash, HASH-dirty if the
# program's sources differ from that commit, or "unknown" outside of a clone.
#
# With FILE it writes C++ that holds this text instead, and leaves a file alone that has it already.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
sources=(CMakeLists.txt CMakePresets.json layers.txt cmake console deploy include src tools/setup)

commit=unknown
# A copy without .git may lie within another project's clone.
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
