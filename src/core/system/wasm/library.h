/// Loads wasmtime, which is an optional component.
#pragma once

#include <string>

namespace dlog::wasm {

/// tools/setup/wasmtime.sh and cmake/wasmtime.cmake use this name too.
inline constexpr const char* kLibraryName = "libwasmtime-51.so";

/// Call it before the sandbox closes and before any thread uses this module. By default the library
/// is in the executable's directory. A failure is reported by `Module::compile`.
void load_library(const std::string& directory = {});

}  // namespace dlog::wasm
