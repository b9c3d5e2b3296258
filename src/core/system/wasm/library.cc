#include "wasm/library.h"

#include <dlfcn.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

#include "wasm/wasmtime.h"

namespace dlog::wasm {

c::Api c::api;

namespace {

constexpr const char* kNotInstalled =
    "WebAssembly functions are an optional component, which this node lacks: start it with "
    "`./run --with functions`, or install a DLog package";

/// Empty once the library has been loaded.
std::string& load_error() {
    static std::string error = kNotInstalled;
    return error;
}

c::Handle make_engine() {
    using c::api;
    const c::Handle config = api.wasm_config_new();
    api.wasmtime_config_consume_fuel_set(config, true);
    // memory_init_cow stays on, although the sandbox has no memfd_create. Otherwise wasmtime
    // generates code for each data segment, which for a Go module takes over 500 MB to compile.
    api.wasmtime_config_parallel_compilation_set(config, false);
    // Registered frames would slow down each C++ exception in the process.
    api.wasmtime_config_native_unwind_info_set(config, false);
    // The SDKs need none of these proposals, and each would enlarge the attack surface.
    api.wasmtime_config_wasm_threads_set(config, false);
    api.wasmtime_config_wasm_memory64_set(config, false);
    api.wasmtime_config_wasm_gc_set(config, false);
    api.wasmtime_config_wasm_function_references_set(config, false);
    api.wasmtime_config_wasm_exceptions_set(config, false);
    return api.wasm_engine_new_with_config(config);
}

}  // namespace

void load_library(const std::string& directory) {
    if (load_error().empty()) return;
    std::error_code ignored;
    const std::filesystem::path place =
        directory.empty() ? std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path()
                          : std::filesystem::path(directory);
    // A relative path would load whatever the working directory has.
    if (place.empty()) return;
    const std::string path = place / kLibraryName;
    if (::access(path.c_str(), F_OK) != 0) return;
    void* const library = ::dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL);
    bool is_complete = library != nullptr;
    const auto find = [&]<class Function>(Function*& function, const char* name) {
        if (is_complete) function = reinterpret_cast<Function*>(::dlsym(library, name));
        is_complete = is_complete && function != nullptr;
    };
#define DLOG_FIND(name, ...) find(c::api.name, #name);
    DLOG_WASMTIME_FUNCTIONS(DLOG_FIND)
#undef DLOG_FIND
    load_error() = is_complete ? "" : std::string("cannot load wasmtime: ") + ::dlerror();
}

std::expected<c::Handle, std::string> c::engine() {
    if (!load_error().empty()) return std::unexpected(load_error());
    static const Handle made = make_engine();
    return made;
}

}  // namespace dlog::wasm
