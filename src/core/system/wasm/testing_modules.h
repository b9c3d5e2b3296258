/// Assembles the modules of tests and benchmarks.
#pragma once

#include <signal.h>

#include <filesystem>
#include <map>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "wasm/instance.h"
#include "wasm/library.h"

namespace dlog::wasm {

inline std::string testing_module(std::string_view text) {
    // The library is in the build directory, and test programs are one level below it.
    load_library(std::filesystem::read_symlink("/proc/self/exe").parent_path().parent_path());
    Result<std::string> bytes = assemble(text);
    DLOG_ASSERT(bytes.has_value(), bytes.error());
    // Traps are signals, and doctest replaces wasmtime's handlers before each test.
    static std::map<int, struct sigaction> handlers;
    for (const int signal : {SIGILL, SIGSEGV, SIGFPE, SIGBUS}) {
        if (!handlers.contains(signal)) ::sigaction(signal, nullptr, &handlers[signal]);
        ::sigaction(signal, &handlers[signal], nullptr);
    }
    return *std::move(bytes);
}

/// SQL functions. `calls` returns the number of its calls, and `latter` its second text, or NULL
/// if that is empty.
inline constexpr std::string_view kTestingScalars = R"((module
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "\10\00\00\00\07\00\00\00") (data (i32.const 16) "sorry!\n\ff")
  (global $calls (mut i32) (i32.const -100))
  (func (export "_initialize") (global.set $calls (i32.const 0)))
  (func (export "dlog_buffer") (param i32) (result i32) i32.const 1024)
  (func (export "plus") (param i64 i32) (result i64)
    (i64.add (local.get 0) (i64.extend_i32_s (local.get 1))))
  (func (export "pick") (param i32 f32 f64) (result f64)
    (select (f64.promote_f32 (local.get 1)) (local.get 2) (local.get 0)))
  (func (export "truth") (param i32) (result i32) local.get 0)
  (func (export "calls") (result i32)
    (global.set $calls (i32.add (global.get $calls) (i32.const 1))) global.get $calls)
  (func (export "latter") (export "lower") (param i32 i32 i32 i32) (result i64)
    (if (i32.eqz (local.get 3)) (then (return (i64.const -1))))
    (i64.or (i64.shl (i64.extend_i32_u (local.get 2)) (i64.const 32))
            (i64.extend_i32_u (local.get 3))))
  (func (export "garbage") (result i64) i64.const 0x1700000001)
  (func (export "wild") (result i64) i64.const 0xffff00000010)
  (func (export "panic") (result i32)
    (drop (call $write (i32.const 2) (i32.const 0) (i32.const 1) (i32.const 8))) unreachable)
  (func (export "grow") (param i32) (result i32) (memory.grow (local.get 0)))
  (func (export "spin") (result i32) (loop br 0) i32.const 0)
  (func (export "wipe") (result i32)
    (loop (memory.fill (i32.const 0) (i32.const 0) (i32.const 65536)) br 0) i32.const 0)
  (func $deep (export "deep") (result i32) call $deep)))";

}  // namespace dlog::wasm
