#!/usr/bin/env bash
# setup.sh LEVEL: installs dependencies on Debian 12.
#
# What each level installs is listed beside this file: apt.txt (packages), duckdb.txt (into .cache/duckdb),
# nanoarrow.sh (into .cache/nanoarrow), *requirements.txt (wheels, into .venv, .cache/ml or .cache/applications),
# *.pom.xml (jars, into .cache/jars), npm.txt (into .cache/npm), unpacked.txt (packages that are not installed, into
# .cache/unpacked). The console lists its own, in console/package-lock.json (into .cache/console), and gitea.txt,
# etcd.txt, kubernetes.txt, minio.txt, mongodb.txt, pgvector.txt and psqlodbc.txt have packages of conda-forge
# (into .cache/NAME).
# A stamp in .cache/setup holds a hash of those lists and of the machine's id: while it is unchanged a call costs a few
# milliseconds.
# Every level also runs toolchain.sh (into .cache/toolchain) and usearch.sh (into .cache/usearch).
# An interrupted call leaves no stamp, and the next one continues with the steps that are not complete.
# functions adds wasmtime.sh (into .cache/wasmtime) to build, for `./run --with functions`.
# clouds adds arrow.sh (into .cache/arrow) to build, for `./run --with clouds`.
# fulltext adds fulltext.sh (into .cache/fulltext) to build, for `./run --with fulltext`; package, full and bench
# include it.
# openssl adds openssl.sh (into .cache/openssl) to build, for `./run --with openssl`.
# dht adds its packages of apt.txt to build, for `./run --with dht`.
# package and test include functions, clouds, dht and openssl; all others include test; full includes all but bench, ml
# and kubernetes.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
setup=$root/tools/setup
level=${1:?usage: setup.sh build|functions|clouds|dht|fulltext|openssl|package|test|sanitize|full|bench|ml|kubernetes}
stamps=$root/.cache/setup
source "$root/tools/progress.sh"
export PATH=$root/.cache/toolchain/bin:$PATH

die() { printf 'setup: %s\n' "$*" >&2; exit 1; }

stamp_of() {
    local machine=(/etc/machine-id /etc/hostname)
    local lists=("$setup"/*.sh "$setup"/*.txt "$setup"/*.xml "$root/console/package-lock.json" "$root/.python-version")
    lists+=("$root"/src/sql/storage/search/fulltext/crate/{Cargo.*,src/*.rs})
    { cat "${lists[@]}" "${machine[@]}" 2>/dev/null || true; } | sha256sum
}

apt_packages() { # LEVEL...: the names in those parts of apt.txt
    local level
    for level in "$@"; do
        awk -v want="[$level]" '/^\[/ { on = ($1 == want); next }
            on { sub(/#.*/, ""); if (NF) print $1 }' "$setup/apt.txt"
    done
}

missing_packages() { # LEVEL...
    local name
    for name in $(apt_packages "$@"); do
        dpkg-query -W -f='${db:Status-Status}\n' "$name" 2>/dev/null | grep -qx installed || echo "$name"
    done
    # PostgreSQL's regression suite is that of the latest update, and crashes a server that lacks its fixes.
    [[ $* != *full* ]] ||
        apt-get --simulate install postgresql-15 2>/dev/null | awk '/^Inst postgresql-15 \[/ { print $2 }'
}

install_apt() { # LEVEL...
    local missing as_root=()
    mapfile -t missing < <(missing_packages "$@")
    ((${#missing[@]})) || return 0
    command -v apt-get >/dev/null || die "this is not Debian; install these packages manually: ${missing[*]}"
    if ((EUID != 0)); then
        command -v sudo >/dev/null ||
            die "packages are missing and only root can install them. Run as root: apt-get install ${missing[*]}"
        as_root=(sudo)
        sudo true # asks for the password now, before the progress line starts updating
    fi
    step "installing ${#missing[@]} packages" install_packages "${missing[@]}" ||
        die "apt-get could not install: ${missing[*]}"
}

install_packages() { # NAME...; the package lists may be stale or missing, so they are updated first
    apt_get update || echo "apt-get update failed; using the existing package lists"
    # These two commands complete an interrupted installation. Each can fail until the other has run.
    privileged dpkg --configure --pending || true
    apt_get -f --no-remove install || true
    apt_get install "$@" $(header_upgrades_for_tests)
}

# Prints the -dev packages that the set-up of ./test would upgrade. If that happened after the first build, ./test would
# compile the whole program again.
header_upgrades_for_tests() {
    apt_get --simulate install $(missing_packages test sanitize) |
        awk '$1 == "Inst" && $2 ~ /-dev$/ && $3 ~ /^\[/ { print $2 }'
}

# A service that a package starts must not inherit the set-up's lock.
privileged() { "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive "$@" 8>&-; }

apt_get() {
    privileged apt-get -qq -y --no-install-recommends -o DPkg::Lock::Timeout=600 \
        -o APT::Keep-Downloaded-Packages=false -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= "$@"
}

unpack_packages() { # those of unpacked.txt; installing them would start their servers, now and at every boot
    local target=$root/.cache/unpacked names package
    cmp -s "$setup/unpacked.txt" "$target/unpacked.txt" && return 0
    mapfile -t names < <(awk '{ sub(/#.*/, ""); if (NF) print $1 }' "$setup/unpacked.txt")
    rm -rf "$target" && mkdir -p "$target"
    (cd "$target" && step "fetching ${#names[@]} packages" apt-get -qq download "${names[@]}") ||
        die "apt-get could not download: ${names[*]}. If its lists are old, run as root: apt-get update"
    for package in "$target"/*.deb; do
        dpkg-deb --extract "$package" "$target" && rm "$package"
    done
    cp "$setup/unpacked.txt" "$target/unpacked.txt"
}

install_tools() { # TOOL...
    step "installing the toolchain" "$setup/toolchain.sh" "$root/.cache/toolchain" "$@" ||
        die "could not fetch one of these tools: $*. Install the version that tools/setup/toolchain.sh names."
}

make_environment() { # DIRECTORY: a virtual environment of the required Python; one of another version is replaced
    [[ $("$1/bin/pip" --version 2>/dev/null) == *"(python $(<"$root/.python-version"))" ]] ||
        python3 -m venv --clear "$1"
}

pip_install() { # FILE: the wheels that it lists
    step "installing the wheels of $1" \
        "$root/.venv/bin/pip" install -q --disable-pip-version-check --no-cache-dir -r "$setup/$1" ||
        die "pip could not install the wheels of tools/setup/$1"
}

install_apart() { # NAME OPTION...: runs `pip install` in the environment .cache/NAME
    local target=$root/.cache/$1
    make_environment "$target" || return
    "$target/bin/pip" install -q --disable-pip-version-check --no-cache-dir "${@:2}"
}

install_frameworks() { # ml-requirements.txt into .cache/ml
    install_apart ml -r "$setup/ml-requirements.txt" || return
    # MLflow finds its plug-ins through the entry points of an installed package.
    install_apart ml --no-deps --no-build-isolation --editable "$root/sdk/python"
}

fetch_model() { # ENVIRONMENT MODEL FILE...: into .cache/models. After a failure, the next set-up tries again.
    # The client's HTTP library fails with a timeout of more than 24 days, which some mirrors recommend.
    step "fetching a pretrained model" env HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_ETAG_TIMEOUT=600 \
        "$root/$1/bin/hf" download --quiet --cache-dir "$root/.cache/models" "${@:2}" && return 0
    echo "setup: cannot fetch $2 from Hugging Face, so its tests are skipped; the next call tries again" >&2
    stamp=incomplete
}

install_conda() { # NAME: NAME.txt into .cache/NAME
    local packages target=$root/.cache/$1
    cmp -s "$setup/$1.txt" "$target/$1.txt" && return 0
    mapfile -t packages < <(grep -v '^#' "$setup/$1.txt")
    rm -rf "$target"
    micromamba create --quiet --yes --prefix "$target" --override-channels --channel conda-forge "${packages[@]}" &&
        cp "$setup/$1.txt" "$target"
}

install_jars() { # copy|unpack NAME...: NAME.pom.xml's dependencies into .cache/jars/NAME
    local name target goal=$1-dependencies
    shift
    for name in "$@"; do
        target=$root/.cache/jars/$name
        cmp -s "$setup/$name.pom.xml" "$target/pom.xml" && continue
        rm -rf "$target" && mkdir -p "$target"
        step "fetching the jars of $name" \
            mvn -q -B -Dstyle.color=never -f "$setup/$name.pom.xml" "dependency:$goal" -DincludeScope=runtime \
            "-DoutputDirectory=$target" "-DmarkersDirectory=$target/unpacked" ||
            die "Maven could not fetch the jars of tools/setup/$name.pom.xml"
        cp "$setup/$name.pom.xml" "$target/pom.xml"
    done
}

compile_go() { # DIRECTORY...: fetches and compiles the dependencies of those Go modules, into Go's own caches
    local module
    for module in "$@"; do
        step "compiling the Go packages of $module" \
            go -C "$root/$module" list -buildvcs=false -deps -test -export -f '{{""}}' . ||
            die "Go could not compile the packages of $module/go.mod"
    done
}

install_npm() {
    local packages
    mapfile -t packages < <(grep -v '^#' "$setup/npm.txt")
    step "installing the packages of npm.txt" \
        npm install --silent --ignore-scripts --no-audit --prefix "$root/.cache/npm" "${packages[@]}" ||
        die "npm could not install the packages of tools/setup/npm.txt"
}

stamp=$(stamp_of)
[ "$(cat "$stamps/$level" 2>/dev/null)" = "$stamp" ] && exit 0
mkdir -p "$stamps"
exec 8>"$stamps/lock"
flock -n 8 || step "waiting for another setup" flock 8
[ "$(cat "$stamps/$level" 2>/dev/null)" = "$stamp" ] && exit 0
case $level in
build | functions | clouds | fulltext | openssl) install_apt build ;;
dht) install_apt build dht ;;
package | test) install_apt build dht "$level" ;;
ml | kubernetes) install_apt build dht test ;;
sanitize | bench) install_apt build dht test "$level" ;;
full) install_apt build dht package test sanitize full ;;
*) die "unknown level '$level'" ;;
esac
install_tools python gcc cmake node
step "fetching DuckDB" "$setup/duckdb.sh" "$root/.cache/duckdb" || die "pip or npm could not fetch DuckDB"
step "fetching nanoarrow" "$setup/nanoarrow.sh" "$root/.cache/nanoarrow" || die "pip could not fetch nanoarrow"
step "fetching USearch" "$setup/usearch.sh" "$root/.cache/usearch" || die "npm could not fetch USearch"
if [[ ! $level =~ build|clouds|dht|fulltext|openssl ]]; then
    step "fetching wasmtime" "$setup/wasmtime.sh" "$root/.cache/wasmtime" || die "pip could not fetch wasmtime"
fi
if [[ ! $level =~ build|functions|dht|fulltext|openssl ]]; then
    step "fetching Apache Arrow" "$setup/arrow.sh" "$root/.cache/arrow" || die "pip could not fetch pyarrow"
fi
if [[ $level =~ openssl|package|test|sanitize|full$|bench|ml|kubernetes ]]; then
    step "fetching OpenSSL" "$setup/openssl.sh" "$root/.cache/openssl" || die "could not fetch OpenSSL from conda-forge"
fi
if [[ $level =~ fulltext|package|full|bench ]]; then
    install_tools rust
    step "building the component fulltext" "$setup/fulltext.sh" "$root/.cache/fulltext" ||
        die "could not build the component fulltext"
fi
if [[ $level =~ package|full$ ]]; then
    step "fetching DuckDB's licences" "$setup/licences.sh" "$root/.cache/licences" || die "pip could not fetch DuckDB"
fi
[[ $level =~ build|functions|clouds|dht|fulltext|openssl|package ]] && packages=build || packages=test
step "fetching the console's packages" "$setup/console.sh" "$root/.cache/console" "$packages" ||
    die "npm could not install the packages of console/package-lock.json"
if [ $packages = test ]; then
    install_tools java maven go
    make_environment "$root/.venv"
    pip_install requirements.txt
    install_jars copy clients console-tools frameworks broker sdk
    compile_go tests/support/clients/go sdk/go
fi
case $level in
full | bench)
    pip_install full-requirements.txt
    install_jars copy flink
    unpack_packages
    ;;
esac
[ "$level" != full ] || install_jars unpack keycloak
[ "$level" != full ] || install_jars copy spark sql-frameworks debezium tck xtdb
[[ ! $level =~ full$|bench ]] || install_npm
[ "$level" != bench ] || install_jars copy models tiered-storage
[ "$level" != bench ] || pip_install bench-requirements.txt
if [ "$level" = ml ]; then
    step "installing the wheels of ml-requirements.txt" install_frameworks ||
        die "pip could not install the wheels of tools/setup/ml-requirements.txt, which need 8 GB"
    fetch_model .cache/ml sentence-transformers/all-MiniLM-L6-v2 \
        config.json model.safetensors tokenizer.json tokenizer_config.json
fi
if [ "$level" = full ]; then
    step "installing the wheels of applications-requirements.txt" \
        install_apart applications -r "$setup/applications-requirements.txt" ||
        die "pip could not install the wheels of tools/setup/applications-requirements.txt"
    # dbt-core 1.11 asks for mashumaro below 3.15, which does not run on Python 3.14.
    step "installing mashumaro for dbt" install_apart applications --no-deps mashumaro==3.17 ||
        die "pip could not install mashumaro"
    step "installing the wheels of moto-requirements.txt" install_apart moto -r "$setup/moto-requirements.txt" ||
        die "pip could not install the wheels of tools/setup/moto-requirements.txt"
    step "building onetun and Rosenpass" "$setup/wireguard-peers.sh" "$root/.cache/wireguard-peers" ||
        die "cargo could not build onetun and Rosenpass"
    step "fetching PostgreSQL's regression suite" "$setup/postgres-suite.sh" "$root/.cache/postgres-suite" ||
        die "apt-get could not fetch the source package postgresql-15"
fi
[[ ! $level =~ full$|bench ]] || fetch_model .venv Xenova/all-MiniLM-L6-v2 onnx/model.onnx tokenizer.json
case $level in
kubernetes) conda_lists=(kubernetes) ;;
full) conda_lists=(gitea minio pgvector psqlodbc vault) ;;
bench) conda_lists=(etcd mongodb pgvector) ;;
*) conda_lists=() ;;
esac
for list in "${conda_lists[@]}"; do
    if ! command -v micromamba >/dev/null; then
        echo "setup: micromamba is not installed, so the tests that need $list.txt are skipped" >&2
        stamp=incomplete
        continue
    fi
    step "installing the packages of $list.txt" install_conda "$list" ||
        die "micromamba could not install the packages of tools/setup/$list.txt"
done
echo "$stamp" >"$stamps/$level"
