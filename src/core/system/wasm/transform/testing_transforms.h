/// Transforms for tests and benchmarks.
#pragma once

#include <string>

#include "wasm/testing_modules.h"
#include "wasm/transform/transformer.h"

namespace dlog::transform {

/// Runs `body` for each record, whose payload has `$size` bytes at address 1024. `(call $copy)`
/// writes it to the default output, and `(call $log)` prints "hello". `$offset` is its offset.
inline Definition testing_transform(const std::string& body) {
    const std::string text = R"((module
      (import "redpanda_transform" "read_batch_header"
        (func $header (param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)))
      (import "redpanda_transform" "read_next_record"
        (func $next (param i32 i32 i32 i32 i32) (result i32)))
      (import "redpanda_transform" "write_record" (func $write (param i32 i32) (result i32)))
      (import "redpanda_transform" "write_record_with_options"
        (func $write_to (param i32 i32 i32 i32) (result i32)))
      (import "wasi_snapshot_preview1" "fd_write" (func $fd (param i32 i32 i32 i32) (result i32)))
      (memory (export "memory") 32)
      (data (i32.const 100) "\01\06two") (data (i32.const 110) "\01\06six")
      (data (i32.const 120) "\80\00\00\00\06\00\00\00hello\n")
      (global $size (mut i32) (i32.const 0))
      (func $copy (drop (call $write (i32.const 1024) (global.get $size))))
      (func $log (drop (call $fd (i32.const 1) (i32.const 120) (i32.const 1) (i32.const 0))))
      (func (export "_start") (local $offset i32) (local $n i32)
        (loop $records
          (drop (call $header (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0)
                              (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0)))
          (global.set $size (call $next (i32.const 0) (i32.const 0) (i32.const 8)
                                        (i32.const 1024) (i32.const 2000000)))
          (local.set $offset (i32.load (i32.const 8))))" +
                             body + " br $records)))";
    return {.name = "test",
            .module = Buffer::copy_of(as_bytes(wasm::testing_module(text))),
            .environment = {},
            .input = "in",
            .outputs = {"one", "two"},
            .limits = {.fuel = 20'000'000}};
}

/// The offsets start at 0, and the timestamps at 1000.
inline Input testing_input(std::int64_t count, const std::string& value = "value") {
    Input input;
    for (std::int64_t i = 0; i < count; ++i) {
        input.add({Offset(i), Timestamp{1000 + i}, as_bytes("key"), as_bytes(value), {}});
    }
    return input;
}

}  // namespace dlog::transform
