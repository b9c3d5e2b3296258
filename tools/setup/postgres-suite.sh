#!/usr/bin/env bash
# postgres-suite.sh FOLDER: fetches PostgreSQL's regression suite from Debian's source package into FOLDER.
#
# apt reads the source lists into a directory of its own, so this needs no root and changes no system file.
set -euo pipefail
target=${1:?usage: postgres-suite.sh FOLDER}
[ ! -d "$target/sql" ] || exit 0

work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p parts lists/partial cache new

apt-get indextargets --format '$(REPO_URI) $(RELEASE)' 'Origin: Debian' 'Component: main' 'Identifier: Packages' |
    sort -u | sed 's/^/deb-src /; s/$/ main/' >sources.list
options=(-qq -o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/parts"
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o "APT::Sandbox::User=$(id -un)")
apt-get "${options[@]}" update
apt-get "${options[@]}" source --download-only postgresql-15

tar xjf postgresql-15_*.orig.tar.bz2 -C new --strip-components=4 --wildcards '*/src/test/regress/sql' \
    '*/src/test/regress/data'
rm -rf "$target"
mv new "$target"
