#!/usr/bin/env bash
# build.sh PRESET [TARGET...]: configures build/PRESET when needed and builds the targets (default: all of them).
#   DLOG_BUILD=DIR        builds in DIR/PRESET
#   DLOG_QUIET=1          prints only progress and errors
#   DLOG_EDITED=separate  takes the files that were edited since the last build out of their units (cmake/units.cmake)
#   DLOG_EDITED=unite     puts all of them back
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
source "$root/tools/progress.sh"
source "$root/tools/machine.sh"
export PATH=$root/.cache/toolchain/bin:$PATH
preset=${1:?usage: build.sh PRESET [TARGET...]}
shift
dir=${DLOG_BUILD:-$root/build}/$preset

separate_edited_files() {
    local file edited=()
    [ -e "$dir/.ninja_log" ] || return 0
    while read -r file; do
        if [ "$root/$file" -nt "$dir/.ninja_log" ] && ! grep -qxF "$file" "$dir/edited.txt"; then edited+=("$file"); fi
    done < <(git -C "$root" --no-optional-locks status --porcelain --no-renames -uall -- '*.cc' | cut -c4-)
    # After a sweeping change, whole units compile faster.
    ((${#edited[@]} == 0 || ${#edited[@]} > 20)) || printf '%s\n' "${edited[@]}" >>"$dir/edited.txt"
}

print_compile_times() { # after a long build: CPU-seconds in total, and of the most expensive targets
    awk '{ sub(/^dlog_/, ""); used[$1] += $2 + $3 } END { for (name in used) print used[name], name }' \
        "$dir/compile_times.txt" | sort -rn |
        awk '{ total += $1 } NR <= 6 { top = top sprintf(" %s %d,", $2, $1) }
            END { if (total >= 60) printf "compiled in %d CPU-seconds:%s ...\n", total, top }' >&2
}

# Two runs of ninja in one directory would overwrite each other's files.
mkdir -p "$dir/generated"
exec 9>"$dir/lock"
flock -n 9 || step "waiting for another build" flock 9

case ${DLOG_EDITED:-} in
separate) separate_edited_files ;;
unite) [ ! -s "$dir/edited.txt" ] || : >"$dir/edited.txt" ;;
esac
if [ ! -e "$dir/build.ninja" ]; then
    # --fresh discards the cache of an interrupted attempt.
    step "configuring the build" cmake --fresh -S "$root" --preset "$preset" -B "$dir"
elif [ "$root/CMakePresets.json" -nt "$dir/build.ninja" ]; then
    step "configuring the build" cmake -S "$root" --preset "$preset" -B "$dir"
fi

# If system packages changed since the last build, their headers may differ. ninja does not detect that.
packages=${DPKG_ADMINDIR:-/var/lib/dpkg}/status
if [ "$packages" -nt "$dir/packages" ]; then
    touch -r "$packages" "$dir/packages.new"
    python3 "$root/tools/outdated.py" "$dir"
    mv "$dir/packages.new" "$dir/packages"
fi

: >"$dir/compile_times.txt"
if [ "${DLOG_QUIET:-0}" = 1 ]; then
    step compiling env -C "$dir" NINJA_STATUS='[%f/%t] ' ninja -j "$(compile_jobs)" "$@"
else
    ninja -C "$dir" -j "$(compile_jobs)" "$@" >&2
fi
LC_ALL=C print_compile_times
