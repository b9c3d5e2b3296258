# progress.sh, to be sourced: `step TEXT COMMAND...` runs a command and shows its progress on standard error.
#
# A terminal shows one line per step, updated each second. Other outputs get a line every ten seconds. A step
# that takes less than half a second shows nothing. The command's own output is shown only if it fails.

step() ( # TEXT COMMAND...
    output=$(mktemp)
    trap 'rm -f "$output"' EXIT
    code=0
    # Nothing goes through the pipe. It closes when the command has ended, since only this shell holds it: a service
    # that a package starts does not. "|| exit" keeps the shell from exec'ing the command.
    { "${@:2}" >"$output" 2>&1 </dev/null || exit; } | show_progress "$1" "$output" || code=$?
    [ $code = 0 ] || grep -v '^\[[0-9]*/[0-9]*\] ' "$output" >&2 || true
    exit $code
)

show_progress() { # TEXT OUTPUT: until standard input is closed
    local started=$SECONDS interval=10 line='%s\n'
    is_open_after 0.5 || return 0
    if [ -t 2 ] && [ "${TERM:-dumb}" != dumb ]; then
        interval=1 line='\r\e[K%s'
        trap 'echo >&2' EXIT # after Ctrl-C too
    fi
    while
        printf "$line" "$1$(so_far "$2" $((SECONDS - started)))" >&2
        is_open_after $interval
    do :; done
    [ $interval = 10 ] || printf "$line" "$1$(so_far "$2" $((SECONDS - started)))" >&2
}

is_open_after() { # SECONDS: whether standard input is; `read` ends with more than 128 when the time is over
    local code=0
    read -r -t "$1" || code=$?
    ((code > 128))
}

so_far() { # OUTPUT SECONDS: ninja's progress according to its last output, or else the elapsed time
    local made=0 all=0 minutes
    # The steps that ninja announces with 0 are CMake's, before it has counted its own.
    read -r made all < <(grep -oE '^\[[1-9][0-9]*/[0-9]+\]' "$1" | tail -n 1 | tr -c '0-9\n' ' ') || true
    # The first of those looks up the commit, even if there is nothing to do.
    if ((made < 2)); then
        (($2 == 0)) || printf ', %d s' "$2"
        return
    fi
    printf ' %d of %d' "$made" "$all"
    ((made < all && $2 >= 20)) || return 0 # the first few say little about the others
    minutes=$((($2 * (all - made) / made + 59) / 60))
    printf ', about %d minute%s left' $minutes "$( ((minutes == 1)) || echo s)"
}
