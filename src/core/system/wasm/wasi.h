/// The part of WASI preview 1 that the runtimes of Rust, Go and C need. It acts on `System`.
#pragma once

#include <span>
#include <string_view>

#include "wasm/instance.h"

namespace dlog::wasm {

inline constexpr std::string_view kWasi = "wasi_snapshot_preview1";

[[nodiscard]] std::span<const HostFunction> wasi_functions();
/// Replaces any other function of WASI, and returns ENOSYS.
[[nodiscard]] const HostFunction& unsupported_wasi_function();

}  // namespace dlog::wasm
