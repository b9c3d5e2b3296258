#!/usr/bin/env bash
# compile.sh COMPILER ARGUMENT...: runs the compiler through ccache. CMake calls it (CMakePresets.json).
root=${BASH_SOURCE[0]%/tools/*}

# Two clones of the tree share the cache: paths below the root are made relative, and not part of the hash.
export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime,modules
# A precompiled header contains its clone's paths. ccache therefore uses the .sum file next to it, which is a hash of
# the preprocessed text without those paths.
export CCACHE_PCH_EXTSUM=1
# Huge pages for the compiler's heap save a tenth of its time.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1

compile() { # COMMAND...: also appends "TARGET USER-SECONDS SYSTEM-SECONDS" to the file that build.sh sums up
    [[ $* =~ \ -o\ [^\ ]*CMakeFiles/([^/]+)\.dir/ ]] || true
    local TIMEFORMAT="${BASH_REMATCH[1]:-other} %U %S" LC_NUMERIC=C
    { time ccache "$@" 2>&3; } 3>&2 2>>compile_times.txt
}

if [[ " $* " != *" -emit-pch "* ]]; then
    compile "$@"
    exit
fi

set -euo pipefail
words=()
for word in "$@"; do
    case $word in
        -emit-pch) unset "words[-1]" ;; # and the -Xclang before it
        -c) words+=(-E -P) ;;
        *.pch) sum=$word.sum words+=(/dev/stdout) ;;
        *.pch.d) words+=(/dev/null) ;;
        *) words+=("$word") ;;
    esac
done
# The new header must never be paired with a stale or partially written checksum.
rm -f "$sum"
compile "$@"
"${words[@]}" | sed "s#$root/##g" | sha256sum >"$sum.new"
mv "$sum.new" "$sum"
