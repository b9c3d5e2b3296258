#!/usr/bin/env bash
# wireguard-peers.sh DIRECTORY: builds onetun (BoringTun) and Rosenpass into DIRECTORY/bin, as independent peers for
# tests/features/tunnel. Debian 12 has neither. They are not optimized, which keeps the build at about 9 CPU-minutes.
set -euo pipefail
target=$(realpath -m "${1:?usage: wireguard-peers.sh DIRECTORY}")

export CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0 CLANG_PATH=/usr/bin/clang-22
cargo install --debug --locked --root "$target" --target-dir "$target.target" onetun@0.3.10 rosenpass@0.2.3
rm -rf "$target.target"
