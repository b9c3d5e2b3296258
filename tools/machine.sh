# machine.sh, to be sourced: the resources of this machine, and whether they suffice for a build.

compile_job_mb=1500 # the largest translation unit needs about 1.2 GB
system=             # the root directory of /etc, /proc and /sys; tests replace it

memory_mb() { # the machine's memory, or the container's limit if that is lower
    local total file limit
    total=$(awk '/^MemTotal:/ { print int($2 / 1024) }' "$system/proc/meminfo")
    for file in "$system"/sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes}; do
        [ -r "$file" ] && read -r limit <"$file" && [[ $limit =~ ^[0-9]+$ ]] || continue
        ((limit >> 20 >= total)) || total=$((limit >> 20))
    done
    echo "$total"
}

compile_jobs() { # one for each core, as far as the memory allows
    local cores fitting
    cores=$(nproc) fitting=$(($(memory_mb) / compile_job_mb))
    echo $((fitting < 1 ? 1 : fitting < cores ? fitting : cores))
}

missing_resources() { # BUILD-DIRECTORY MEMORY-MB DISK-MB: prints one line for each unmet requirement
    local directory=$1 name memory free
    name=$(sed -n 's/^PRETTY_NAME="\(.*\)"/\1/p' "$system/etc/os-release" 2>/dev/null) || true
    [[ $name == "Debian GNU/Linux 12"* ]] ||
        echo "distribution: Debian 12 is required, and this is ${name:-$(uname -s)}. Use a debian:12 container."
    [ -r "$system/proc/meminfo" ] || return 0
    grep -qw sse4_2 "$system/proc/cpuinfo" ||
        echo "processor: x86-64 with SSE 4.2 is required, and this $(uname -m) processor lacks it."
    memory=$(memory_mb)
    ((memory >= $2)) || echo "memory: $2 MB are required, and this machine has $memory MB."

    while [ ! -d "$directory" ]; do directory=$(dirname "$directory"); done
    free=$(df -Pm "$directory" | awk 'NR == 2 { print $4 }')
    ((free >= $3)) || echo "disk: $3 MB are required in $directory, and $free MB are free."
}

disk_needed_mb() { # PATH MB: all of it at first; once PATH exists, an earlier call has already used a part of it
    if [ -e "$1" ]; then echo $(($2 / 4)); else echo "$2"; fi
}

check_machine() { # BUILD-DIRECTORY MEMORY-MB DISK-MB: exits with 1 if a requirement is not met
    [ "${DLOG_CHECK_MACHINE:-1}" != 0 ] || return 0
    local missing
    missing=$(missing_resources "$@")
    [ -n "$missing" ] || return 0
    printf 'This machine cannot build DLog:\n%s\nTo try anyway, set DLOG_CHECK_MACHINE=0.\n' \
        "$(sed 's/^/  /' <<<"$missing")" >&2
    exit 1
}
