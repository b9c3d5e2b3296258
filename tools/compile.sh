#!/usr/bin/env bash
# compile.sh COMPILER ARGUMENT...: the compiler behind its cache. CMake calls it (CMakePresets.json).
root=${BASH_SOURCE[0]%/tools/*}

# Two clones of the tree share the cache: paths below the root are made relative, and not part of the hash.
export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime,modules
# A precompiled header holds the paths of its clone: the cache goes by the sum of its text without them, which lies
# beside it.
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
        *.pch) sum=$word.sum words+=(/dev/stdout) ;;
        *.pch.d) words+=(/dev/null) ;;
        *) words+=("$word") ;;
    esac
done
# The old sum must not stand beside the new header, nor a half of the new one.
rm -f "$sum"
compile "$@"
"${words[@]}" -E -P | sed "s#$root/##g" | sha256sum >"$sum.new"
mv "$sum.new" "$sum"
