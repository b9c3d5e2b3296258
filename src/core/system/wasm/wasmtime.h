/// The part of wasmtime's C API that DLog uses. Its headers are not distributed with the library.
/// tests/features/pipelines/wasm_sdk_test.py compares these declarations with them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>

#include "wasm/instance.h"

namespace dlog::wasm::c {

/// Any object that the library owns.
using Handle = void*;

template <class T>
struct Vector {
    std::size_t size = 0;
    T* data = nullptr;
};
using Text = Vector<char>;
using Handles = Vector<Handle>;

/// `wasmtime_extern_t`
struct Extern {
    static constexpr std::uint8_t kFunction = 0;
    static constexpr std::uint8_t kMemory = 3;
    std::uint8_t kind = kFunction;
    std::uint64_t of[3] = {};
};
/// `wasmtime_instance_t`
struct InstanceId {
    std::uint64_t id[2] = {};
};
/// `wasmtime_valtype_t`. The kinds are i32, i64, f32, f64, v128 and references.
struct ValueType {
    std::uint8_t kind = 0;
    std::uint64_t reference[3] = {};
};
using Callback = Handle (*)(void* environment, Handle caller, Value* values, std::size_t count);
using Finalizer = void (*)(void*);

// clang-format off
#define DLOG_WASMTIME_FUNCTIONS(X)                                                                 \
    X(wasm_config_new, Handle())                                                                   \
    X(wasmtime_config_consume_fuel_set, void(Handle, bool))                                        \
    X(wasmtime_config_parallel_compilation_set, void(Handle, bool))                                \
    X(wasmtime_config_native_unwind_info_set, void(Handle, bool))                                  \
    X(wasmtime_config_wasm_threads_set, void(Handle, bool))                                        \
    X(wasmtime_config_wasm_memory64_set, void(Handle, bool))                                       \
    X(wasmtime_config_wasm_gc_set, void(Handle, bool))                                             \
    X(wasmtime_config_wasm_function_references_set, void(Handle, bool))                            \
    X(wasmtime_config_wasm_exceptions_set, void(Handle, bool))                                     \
    X(wasm_engine_new_with_config, Handle(Handle))                                                 \
    X(wasm_byte_vec_delete, void(Text*))                                                           \
    X(wasmtime_error_message, void(Handle, Text*))                                                 \
    X(wasmtime_error_delete, void(Handle))                                                         \
    X(wasmtime_trap_new, Handle(const char*, std::size_t))                                         \
    X(wasm_trap_message, void(Handle, Text*))                                                      \
    X(wasm_trap_delete, void(Handle))                                                              \
    X(wasmtime_wat2wasm, Handle(const char*, std::size_t, Text*))                                  \
    X(wasmtime_module_new, Handle(Handle, const std::uint8_t*, std::size_t, Handle*))              \
    X(wasmtime_module_delete, void(Handle))                                                        \
    X(wasmtime_module_imports, void(Handle, Handles*))                                             \
    X(wasm_importtype_vec_delete, void(Handles*))                                                  \
    X(wasm_importtype_module, const Text*(Handle))                                                 \
    X(wasm_importtype_name, const Text*(Handle))                                                   \
    X(wasm_importtype_type, Handle(Handle))                                                        \
    X(wasm_externtype_as_functype_const, Handle(Handle))                                           \
    X(wasm_functype_params, const Handles*(Handle))                                                \
    X(wasm_functype_results, const Handles*(Handle))                                               \
    X(wasm_functype_delete, void(Handle))                                                          \
    X(wasmtime_valtype_new, void(Handle, ValueType*))                                              \
    X(wasmtime_store_new, Handle(Handle, void*, Finalizer))                                        \
    X(wasmtime_store_delete, void(Handle))                                                         \
    X(wasmtime_store_context, Handle(Handle))                                                      \
    X(wasmtime_store_limiter,                                                                      \
      void(Handle, std::int64_t, std::int64_t, std::int64_t, std::int64_t, std::int64_t))          \
    X(wasmtime_context_set_fuel, Handle(Handle, std::uint64_t))                                    \
    X(wasmtime_context_get_fuel, Handle(Handle, std::uint64_t*))                                   \
    X(wasmtime_instance_new,                                                                       \
      Handle(Handle, Handle, const Extern*, std::size_t, InstanceId*, Handle*))                    \
    X(wasmtime_instance_export_get,                                                                \
      bool(Handle, const InstanceId*, const char*, std::size_t, Extern*))                          \
    X(wasmtime_func_new_unchecked, void(Handle, Handle, Callback, void*, Finalizer, void*))        \
    X(wasmtime_func_type, Handle(Handle, const void*))                                             \
    X(wasmtime_func_call_unchecked, Handle(Handle, const void*, Value*, std::size_t, Handle*))     \
    X(wasmtime_memory_data, std::uint8_t*(Handle, const void*))                                    \
    X(wasmtime_memory_data_size, std::size_t(Handle, const void*))
// clang-format on

struct Api {
    template <class Type>
    using Pointer = Type*;
#define DLOG_DECLARE(name, ...) Pointer<__VA_ARGS__> name = nullptr;
    DLOG_WASMTIME_FUNCTIONS(DLOG_DECLARE)
#undef DLOG_DECLARE
};

/// Valid once `engine` has succeeded.
extern Api api;

/// Returns the process's compiler, which the first call creates. Fails without the library.
[[nodiscard]] std::expected<Handle, std::string> engine();

}  // namespace dlog::wasm::c
