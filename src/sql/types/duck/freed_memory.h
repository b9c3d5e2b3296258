/// Releases the freed memory that DuckDB's allocator caches.
#pragma once

namespace dlog::duck {

/// Returns the cached memory to the operating system. Takes milliseconds.
void release_free_memory();

}  // namespace dlog::duck
