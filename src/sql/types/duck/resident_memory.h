/// Keeps the free memory that the allocators cache from taking the process over its limit.
#pragma once

#include <cstddef>

namespace dlog::duck {

/// Enables `note_allocation`. Call it once, before the process enters its sandbox or has threads.
void limit_resident_memory(std::size_t memory_bytes);

/// Calls `release_free_memory` if the process's resident size is near its limit, and has grown
/// since the last such call. Thread-safe, and cheap enough for each of DuckDB's allocations.
void note_allocation(std::size_t bytes);

}  // namespace dlog::duck
