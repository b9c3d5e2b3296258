#!/usr/bin/env bash
# build.sh DIRECTORY: writes dlog-tunnel there, and dlog-tunnel.copyright with the licences of all that it links.
# GOOS and GOARCH select another platform.
set -euo pipefail
mkdir -p "${1:?usage: build.sh DIRECTORY}"
output=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")"
export CGO_ENABLED=0
go build -trimpath -buildvcs=false -ldflags='-s -w' -o "$output/dlog-tunnel$(go env GOEXE)" .

shopt -s nullglob nocaseglob
{
    echo "DLog .."
    # Some distributions of Go lack its licence file. The Go project's modules have the same text.
    go list -m -f 'Go {{.Dir}}' golang.org/x/sys
    go list -deps -f '{{with .Module}}{{if not (or .Main .Replace)}}{{.Path}}@{{.Version}} {{.Dir}}{{end}}{{end}}' . |
        sort -u
} | while read -r name directory; do
    texts=("$directory"/{licen[cs]e,copying,notice}*)
    ((${#texts[@]})) || { echo "build.sh: $name has no licence file in $directory" >&2; exit 1; }
    printf '\n==== %s\n\n' "$name"
    cat "${texts[@]}"
done >"$output/dlog-tunnel.copyright.new"
mv "$output"/dlog-tunnel.copyright{.new,}
