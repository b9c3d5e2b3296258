"""WebAssembly modules for tests, in the text format, so that they need no compiler."""

import ctypes

from node import BINARY


class Bytes(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("data", ctypes.c_void_p)]


def wat(text: str) -> bytes:
    """Assembles a module with the library that the node uses."""
    library = ctypes.CDLL(str(next(BINARY.parent.glob("libwasmtime-*.so"))))
    library.wasmtime_wat2wasm.restype = ctypes.c_void_p
    source, module = text.encode(), Bytes()
    if error := library.wasmtime_wat2wasm(source, ctypes.c_size_t(len(source)), ctypes.byref(module)):
        library.wasmtime_error_message(ctypes.c_void_p(error), ctypes.byref(module))
        raise ValueError(ctypes.string_at(module.data, module.size).decode())
    return ctypes.string_at(module.data, module.size)


def transform(body: str) -> str:
    """A transform that runs `body` for each record. The payload has `$size` bytes at address 64."""
    return f"""(module
      (import "redpanda_transform" "read_batch_header" (func $header (param {"i32 " * 10}) (result i32)))
      (import "redpanda_transform" "read_next_record" (func $next (param {"i32 " * 5}) (result i32)))
      (import "redpanda_transform" "write_record" (func $write (param i32 i32) (result i32)))
      (memory (export "memory") 32)
      (func (export "_start") (local $size i32)
        (loop $records
          (drop (call $header {"(i32.const 0) " * 10}))
          (local.set $size (call $next {"(i32.const 0) " * 3} (i32.const 64) (i32.const 2000000)))
          {body}
          br $records)))"""


IDENTITY = transform("(drop (call $write (i32.const 64) (local.get $size)))")
LOOPS = transform("(loop br 0)")
TRAPS = transform("unreachable")
# It requests 10 GB in steps, and fails as a language's allocator does when one is denied.
GREEDY = transform("(if (i32.lt_s (memory.grow (i32.const 640)) (i32.const 0)) (then unreachable))" * 256)
